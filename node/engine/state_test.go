package engine

import (
	"reflect"
	"testing"
)

// What becomes of a field of a session when its connection moves to another node.
const (
	carried    = "Leave carries it and Continue restores it"
	closes     = "Leave refuses the session while it is set"
	unobserved = "the client cannot depend on it"
)

// A new field of Session or state fails this test until Leave handles it and it is listed here.
func TestSessionStateIsClassified(t *testing.T) {
	classes := map[string]string{
		"id": carried, "db": carried, "proto": carried, "name": carried, "libName": carried, "libVer": carried,
		"account": carried, "authenticated": carried, "readonly": carried, "noTouch": carried, "fresh": carried,
		"reply": carried, "noEvict": carried, "tx": carried, "requeued": carried, "watching": carried, "watchBroken": carried,
		"interrupted": carried, "subscribed": carried, "detached": carried, "pins": carried,
		"loginUntil": carried, "relayLogin": carried, "followsRedirects": carried, "tracking": carried,

		"ending": closes, "monitors": closes, "redirectTarget": closes, "blocked": closes, "waited": closes,

		// Set by the node that serves the connection.
		"e": unobserved, "client": unobserved, "peer": unobserved, "affinity": unobserved,
		"shardWrite": unobserved, // only on sessions without a connection
		"internal":   unobserved, // only on the sessions of Redoubt's own jobs and searches
		"admitted":   unobserved, // follows from the carried login
		"resumable":  unobserved, // each link has its own
		"wrote":      unobserved, // WAIT also waits for the next primary's opening entry
		// Diagnostics and accounting.
		"created": unobserved, "lastActive": unobserved, "lastCommand": unobserved,
		"waitMemory": unobserved, "listenMemory": unobserved, "watchMemory": unobserved, "memory": unobserved, "largeReplies": unobserved,
		// About one command, which has either finished or runs again.
		"ticket": unobserved, "loud": unobserved, "postponed": unobserved, "slowed": unobserved, "aside": unobserved, "heldUntil": unobserved,
		"tokenCheck": unobserved, "place": unobserved, "overrun": unobserved,
	}
	for _, f := range reflect.VisibleFields(reflect.TypeFor[Session]()) {
		if !f.Anonymous && classes[f.Name] == "" {
			t.Errorf("Session.%s is not classified: decide in Leave whether it is carried or closes the connection", f.Name)
		}
		delete(classes, f.Name)
	}
	for name := range classes {
		t.Errorf("Session has no field %s", name)
	}
}

// State that Leave does not carry closes the connection.
func TestUncarriedStateCloses(t *testing.T) {
	s := New(Config{}).NewSession(1, Peer{}, nil)
	if _, err := s.Leave(""); err != nil {
		t.Fatal(err)
	}
	s.reply = replySkipNext // never set between two commands
	if _, err := s.Leave(""); err == nil {
		t.Error("the session moves")
	}
}
