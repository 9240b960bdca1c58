package server

import (
	"bufio"
	"io"
	"testing"

	"github.com/redoubtdb/redoubt/node/engine"
)

const (
	invalidatesAll = ">2 $10 invalidate _"
	invalidatesK   = ">2 $10 invalidate *1 $1 k"
)

func TestTrackingIsResumed(t *testing.T) {
	for mode, before := range map[string]string{"": "PING", "OPTIN": "CLIENT CACHING YES", "OPTOUT NOLOOP": "PING", "BCAST PREFIX k PREFIX j": "PING"} {
		for _, crashes := range []bool{true, false} {
			t.Log(mode, crashes)
			s := leadLinks(t)
			r := linkTo(s)
			r.ask("HELLO 3;CLIENT TRACKING ON " + mode)
			options := r.ask("CLIENT TRACKINGINFO")
			if r.ask(before); crashes {
				s = s.crash()
			}
			r.resumeAt(s)
			s.awaitTrue("the old link to end", func() bool { return s.Clients() == 1 })
			r.want(r.ask("GET k"), invalidatesAll+" _")
			talk(t, s).Ask("SET k 1")
			r.receive() // an idle connection gets a confirmation too
			r.want(r.replies()+string(r.pin), invalidatesK)
			r.want(r.ask("CLIENT TRACKINGINFO"), options)
		}
	}
}

func TestInvalidationsKeepTheirPlaceAmongStoredReplies(t *testing.T) {
	s := leadLinks(t)
	r := linkTo(s)
	r.ask("HELLO 3;CLIENT TRACKING ON;GET k")
	talk(t, s).Ask("SET k 1")
	lost := r.lose("GET k;INCR k;GET k;INCR n")
	r.want(lost, invalidatesK+" $1 1 :2 "+invalidatesK+" $1 2 :1")
	for range 2 {
		s = s.crash()
		r.resumeAt(s)
		r.want(r.replies(), lost+" "+invalidatesAll)
		lost = r.lose("INCR n")
	}
	r.want(lost, ":3")
}

// rueidis reads in transactions. With their first replies delivered, there would be no place for the invalidation.
func TestPipelinedTransactionIsAnsweredAtOnce(t *testing.T) {
	s := leadLinks(t)
	r := linkTo(s)
	s.log.Hold()
	r.send("PING;MULTI;INCR n;EXEC")
	r.receive()
	s.awaitHeld(1)
	s.log.Lose()
	s.log.StepDown()
	sent, _ := io.ReadAll(r.nc)
	r.want(string(r.input)+string(sent), "")
}

func TestRedirectedTrackingIsNotResumed(t *testing.T) {
	s := leadLinks(t)
	r := linkTo(s)
	r.ask("CLIENT TRACKING ON REDIRECT " + talk(t, s).ID)
	r.want(string(r.pin), "session_state")
}

// An invalidation confirms all finished requests, so none may follow a batch whose last reply was dropped.
func TestNoPushFollowsADroppedReply(t *testing.T) {
	server, client := pair(t)
	g := &engine.Commits{}
	gen, o := g.Begin(0), newOutput(server, new(tally))
	defer o.close()
	o.owe()
	o.push([]byte("earlier push\n"), 0, g, gen)
	o.mute()
	o.push([]byte("later push\n"), 0, g, gen)
	replies(t, o, g, gen, "kept", 0)
	replies(t, o, g, gen, "end", 0)
	expect(t, bufio.NewReader(client), "kept", "end")
}
