package engine_test

import (
	"testing"

	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/node/auth/users"
)

// Cluster clients connect to a restarting node as soon as it listens, and do not retry a failed login.
func TestClusterLoginWaitsForTheUsers(t *testing.T) {
	n := loadingNode(t)
	app, err := acl.Grammar{Table: n.e.Table()}.ParseRules("app", "on >pw +@all")
	if err != nil {
		t.Fatal(err)
	}
	n.e.Lock()
	err = n.e.Users.Configure(users.Config{Managed: true})
	n.e.Unlock()
	if err != nil {
		t.Fatal(err)
	}
	right, wrong := commandtest.Whisper(t, n.ln.ClusterAddr()), commandtest.Whisper(t, n.ln.ClusterAddr())
	says(t, right, "PING", "-"+string(users.ErrUnknown))
	right.Send("AUTH app pw")
	wrong.Send("HELLO 3 AUTH app other")
	n.awaitHeld(2)

	n.e.Lock()
	n.e.ReplaceUsers(map[string]*acl.User{"app": app})
	held := n.e.Router.Held()
	n.e.Unlock()
	if held > 0 {
		t.Fatalf("%d logins are still held", held)
	}
	replies(t, right, "+OK")
	replies(t, wrong, "-WRONGPASS invalid username-password pair or user is disabled.")
}
