package server

import (
	"io"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/relay/resume"
)

// lastReplies reads to the end of the connection, and returns all new replies, confirmed or not, and the reason.
func (r *handRelay) lastReplies() string {
	r.t.Helper()
	for r.end == "" {
		r.receive()
	}
	return strings.ReplaceAll(r.delivered+r.unconfirmed, "\r\n", " ") + string(r.end)
}

// sendUnheard adds commands that went to a silent primary.
func (r *handRelay) sendUnheard(commands string) {
	r.requests = append(r.requests, strings.ReplaceAll(commands+";", ";", "\r\n")...)
}

func TestRepliesPrecedeARefusal(t *testing.T) {
	const publishes = `EVAL "return redis.call('publish','c','x')" 0` // only its first run logs the script
	for name, c := range map[string]struct{ setup, commands, want string }{
		"publish":        {"RPUSH q a b", "INCR n;LPOP q;PUBLISH c x", ":1 $1 a unlogged"},
		"read first":     {"PING", "GET n;INCR n;PUBLISH c x", "$-1 :1 unlogged"},
		"administration": {"PING", "INCR n;CLIENT KILL ID 999", ":1 unlogged"},
		"stream":         {"PING", "INCR n;XREAD BLOCK 0 STREAMS s $", ":1 unlogged"},
		"transactions":   {"PING", "MULTI;INCR n;EXEC;MULTI;PUBLISH c x;EXEC", "+OK +QUEUED *1 :1 +OK +QUEUED unlogged"},
		"scripts":        {publishes, `EVAL "return redis.call('incr','n')" 0;` + publishes, ":1 unlogged"},
		"blocked":        {"PING", "BLPOP q 0.001;INCR n;PUBLISH c x", "*-1 :1 unlogged"},
		"MULTI denied":   {"ACL SETUSER default -multi", "INCR n;MULTI", ":1 reply_changed"},
		"output limit":   {"SETRANGE k 100000 x", "INCR n;MGET k k k", ":1 ended"},
		"deferred reply": {"SETRANGE k 1100000 x", "INCR n;GET k", ":1 ended"},
		"QUIT":           {"PING", "INCR n;QUIT", ":1 +OK ended"},
	} {
		t.Run(name, func(t *testing.T) {
			s := leadLinks(t)
			s.settings.Output.Store(&OutputLimits{ClassNormal: {Hard: 200000}})
			r, other := linkTo(s), talk(t, s)
			other.Ask(c.setup)
			r.sendUnheard(c.commands + ";INCR n")
			r.resumeAt(s)
			r.want(r.lastReplies(), c.want)
			r.want(other.Ask("INCRBY n 0"), ":1")
		})
	}
}

func TestRepliesBeforeARefusalWaitForTheirCommit(t *testing.T) {
	for _, then := range []string{"commit", "broken link", "end of term"} {
		t.Run(then, func(t *testing.T) {
			s := leadLinks(t)
			r := linkTo(s)
			s.log.Hold()
			r.sendUnheard("INCR n;PUBLISH c x")
			r.resumeAt(s)
			s.awaitHeld(1)
			switch then {
			case "commit":
				s.log.Release()
			case "broken link":
				lost := *r
				s.log.Release()
				lost.lastReplies()
				r.resumeAt(s)
			case "end of term":
				next := s.crash()
				s.log.StepDown()
				sent, _ := io.ReadAll(r.nc)
				r.want(string(r.input)+string(sent), "")
				r.resumeAt(next)
			}
			r.want(r.lastReplies(), ":1 unlogged")
		})
	}
}

func TestStoredRepliesPrecedeARefusal(t *testing.T) {
	for password, want := range map[string]string{"pw": ":1 >3 $9 subscribe $1 c :1 :2 " + string(resume.SessionState), "changed": string(resume.Denied)} {
		s := leadLinks(t)
		r := linkTo(s)
		r.ask("ACL SETUSER app on >pw +@all ~* &*;HELLO 3 AUTH app pw")
		r.lose("INCR n;SUBSCRIBE c;INCR n")
		s = s.crash()
		talk(t, s).Ask("ACL SETUSER app on +@all ~* >" + password)
		r.resumeAt(s)
		r.want(r.lastReplies(), want)
	}
}

func TestStoredRepliesBeforeARefusalWaitForTheirCommit(t *testing.T) {
	s := leadLinks(t)
	r := linkTo(s)
	r.ask("HELLO 3")
	s.log.Hold()
	r.send("SUBSCRIBE c;INCR n")
	s.awaitHeld(1)
	r.connect(s, &r.request)
	s.awaitHeld(2)
	s.log.Release()
	r.want(r.lastReplies(), ">3 $9 subscribe $1 c :1 :1 session_state")
}
