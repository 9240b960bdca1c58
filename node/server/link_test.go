package server

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/node/engine/enginetest"
	"github.com/redoubtdb/redoubt/relay/resume"
)

// Whether the lost commands were committed or not, a resumed connection sees what an uninterrupted one does.
func TestResumedCommandsRunOnce(t *testing.T) {
	for name, c := range map[string]struct{ before, lost, after string }{
		"pipeline":       {"INCR n", "GET n;INCR n;GET n;INCR n;GET n", "GET n"},
		"transaction":    {"PING", "MULTI;INCR n;SELECT 2;INCR n;PUBLISH c m;EXEC", "INCR n"},
		"script":         {"PING", `EVAL "return redis.call('incr','n')" 0`, "GET n"},
		"rolled back":    {"PING", `EVAL "redis.call('incr','n') redis.call('set','k',string.rep('x',2e6))" 0;INCR n`, "GET n;EXISTS k"},
		"pop":            {"RPUSH q a b c", "BLPOP q 0;LPOP q", "LRANGE q 0 -1"},
		"consumer group": {"XADD s 1 f a;XADD s 2 f b;XGROUP CREATE s g 0", "XREADGROUP GROUP g c COUNT 1 STREAMS s >", "XPENDING s g"},
		"session":        {"HELLO 3;SELECT 1;CLIENT SETNAME a", "INCR n;SELECT 2;INCR n;INCR n;CLIENT SETNAME b", "GET n;GET none;CLIENT GETNAME"},
		"login":          {"PING", "AUTH app pw;INCR n", "ACL WHOAMI"},
		"no replies":     {"CLIENT REPLY OFF", "INCR n;SELECT 1;INCR n", "CLIENT REPLY ON;GET n"},
		"skipped reply":  {"CLIENT REPLY SKIP", "INCR n;INCR n", "GET n"},
		"large read":     {"SETRANGE big 1100000 x;GET big", "INCR n", "GET n"},
		"unsubscribed":   {"HELLO 3;SUBSCRIBE c;PUBLISH c m;UNSUBSCRIBE", "INCR n", "GET n"},
	} {
		t.Run(name, func(t *testing.T) {
			prepared := func(s *served) *served {
				s.engine.Limits.Effects.Store(1 << 20)
				talk(t, s).Ask("ACL SETUSER app on >pw +@all ~*")
				return s
			}
			r := linkTo(prepared(leadLinks(t)))
			r.ask(c.before)
			lost, after := r.ask(c.lost), r.ask(c.after)
			for _, fault := range []string{"link", "committed", "uncommitted", "twice"} {
				t.Log(fault)
				s := prepared(leadLinks(t))
				r := linkTo(s)
				if r.ask(c.before); fault == "uncommitted" {
					n := len(s.log.Entries())
					s.log.Hold()
					r.send(c.lost)
					s.logged(n + 1)
				} else {
					r.lose(c.lost)
				}
				if fault == "twice" {
					s = prepared(s.crash())
					first := *r
					first.resumeAt(s)
					first.replies()
				}
				if fault != "link" {
					s = prepared(s.crash())
				}
				r.resumeAt(s)
				r.want(r.replies(), lost)
				r.want(r.ask(c.after), after)
			}
		})
	}
}

func TestResumptionInDoubtCloses(t *testing.T) {
	aged := func(s *served, _ *handRelay) {
		for range 2 {
			s.engine.Resumables.Maintain(time.Now().Add(time.Hour))
		}
	}
	for name, c := range map[string]struct {
		before, lost string
		meanwhile    func(*served, *handRelay)
		want         resume.Reason
	}{
		"expired": {"PING", "INCR n", aged, resume.Expired},
		"recovered": {"PING", "INCR n", func(s *served, _ *handRelay) {
			s.engine.Lock()
			defer s.engine.Unlock()
			s.engine.BeginMoves(1000, nil)
		}, resume.Recovered},
		"changed token": {"SELECT 1", "INCR n", func(_ *served, r *handRelay) {
			r.request.Token = bytes.Replace(r.request.Token, []byte(`"db":1`), []byte(`"db":2`), 1)
		}, resume.Denied},
		"other relay": {"PING", "INCR n", func(s *served, r *handRelay) { r.id = linkTo(s).id }, resume.Denied},
		"new password": {"ACL SETUSER app on >pw +@all ~*;AUTH app pw", "INCR n", func(s *served, _ *handRelay) {
			talk(s.t, s).Ask("ACL SETUSER app on >other +@all ~*")
		}, resume.Denied},
		"MULTI now denied": {"PING", "MULTI;GET n;EXEC", func(s *served, _ *handRelay) {
			talk(s.t, s).Ask("ACL SETUSER default -multi")
		}, resume.ReplyChanged},
		"large earlier reply": {"SETRANGE k 70000 x", "GET k;DEL k", nil, resume.TooLarge},
		"large reply":         {"SETRANGE k 600000 x", "GETDEL k", nil, resume.TooLarge},
		"deferred reply":      {"SETRANGE k 1100000 x", "GETDEL k", nil, resume.TooLarge},
		"secret reply":        {"PING", "ACL GENPASS;INCR n", nil, resume.TooLarge},
		"subscriber":          {"HELLO 3", "SUBSCRIBE c;INCR n", nil, resume.SessionState},
		"many prefixes":       {"HELLO 3", "CLIENT TRACKING ON BCAST PREFIX " + strings.Repeat("p", 16<<10) + ";INCR n", nil, resume.SessionState},
		"publish":             {"PING", "PUBLISH c m", nil, resume.Unlogged},
		"administration":      {"PING", "MULTI;CLIENT KILL ID 999;EXEC", nil, resume.Unlogged},
		"end of a stream":     {"PING", "XREAD STREAMS s $", nil, resume.Unlogged},
	} {
		t.Run(name, func(t *testing.T) {
			s := leadLinks(t)
			r := linkTo(s)
			r.ask(c.before)
			r.lose(c.lost)
			s = s.crash()
			listener := linkTo(s)
			if listener.ask("SUBSCRIBE c"); c.meanwhile != nil {
				c.meanwhile(s, r)
			}
			r.resumeAt(s)
			r.want(r.replies(), "closed: "+string(c.want))
			r.want(r.delivered, "")
			r.want(listener.ask("PING"), "*2 $4 pong $0")
		})
	}
}

// The next primary has loaded a later snapshot.
func TestResumedWatchFailsWithoutHistory(t *testing.T) {
	s := leadLinks(t)
	r := linkTo(s)
	r.ask("WATCH n")
	r.send("MULTI;INCR n")
	r.resumeAt(s.crash())
	r.want(r.ask("EXEC;PUBLISH c m"), "+OK +QUEUED *-1 :0")
}

func TestScriptThatOnlyPublishesIsRecorded(t *testing.T) {
	s := leadLinks(t)
	r := linkTo(s)
	const script = `EVAL "return redis.call('publish','c','m')" 0`
	r.ask(script)
	r.lose(script)
	r.resumeAt(s.crash())
	r.want(r.replies(), ":0")
}

func TestResumedBlockingPop(t *testing.T) {
	s := leadLinks(t)
	r := linkTo(s)
	r.send("BLPOP q 0")
	s.blocked(1)
	r.resumeAt(s) // the old link must not take an element
	talk(t, s).Ask("RPUSH q a")
	r.want(r.replies(), "*2 $1 q $1 a")

	s.blocked(0)
	r.send("BLPOP q 0")
	s.blocked(1)
	talk(t, s).Ask("RPUSH q b c")
	s = s.crash()
	r.resumeAt(s)
	r.want(r.ask("LLEN q"), "*2 $1 q $1 b :1")

	r.send("BLPOP none 3600")
	r.request.Waited = time.Hour
	r.resumeAt(s)
	r.want(r.replies(), "*-1")
}

func TestStoredReplyWaitsForItsCommit(t *testing.T) {
	s := leadLinks(t)
	r := linkTo(s)
	s.log.Hold()
	r.send("INCR n")
	s.awaitHeld(1)
	r.connect(s, &r.request)
	s.awaitHeld(2)
	s.log.Release()
	r.want(r.replies(), ":1")
}

func TestKilledConnectionIsNotResumed(t *testing.T) {
	s := leadLinks(t)
	r := linkTo(s)
	id := r.ask("CLIENT ID")
	r.nc.Close()
	s.awaitNoClients()
	r.resumeAt(s)
	r.want(r.ask("CLIENT ID"), id)
	talk(t, s).Ask("CLIENT KILL ID " + id[1:])
	r.resumeAt(s)
	r.want(r.replies(), "closed: ended")
}

func TestLinkOfAnEarlierTermRunsNothing(t *testing.T) {
	s := leadLinks(t)
	r := linkTo(s)
	s.log.StepDown()
	s.log = enginetest.Lead(s.engine)
	r.send("INCR n")
	s.awaitNoClients()
	if units := s.log.Units(0); len(units) > 0 {
		t.Errorf("logged %q", units)
	}
}

func TestBlockedConnectionOutlastsRecords(t *testing.T) {
	s := leadLinks(t)
	r := linkTo(s)
	r.ask("INCR n")
	r.send("BLPOP q 0")
	s.blocked(1)
	for range 3 {
		s.engine.Resumables.Maintain(time.Now().Add(time.Hour))
		r.receive()
	}
	if units := s.log.Units(2); len(units) != 2 {
		t.Errorf("an idle shard logs %q, want two generations", units)
	}
	s = s.crash()
	r.resumeAt(s)
	talk(t, s).Ask("RPUSH q a")
	r.want(r.replies(), "*2 $1 q $1 a")
}

func TestMessagesCountAsOutput(t *testing.T) {
	s := leadLinks(t)
	r := linkTo(s)
	r.ask("SUBSCRIBE c")
	r.want(string(r.pin), string(resume.SessionState))
	talk(t, s).Ask("PUBLISH c m")
	r.ask("UNSUBSCRIBE")
	r.want(string(r.pin), "")
	r.lose("INCR n")
	r.resumeAt(s.crash())
	r.want(r.replies(), ":1")
}

func TestRecordOfASetIsSmall(t *testing.T) {
	s := leadLinks(t)
	set := "SET k " + strings.Repeat("v", 200)
	talk(t, s).Ask(set)
	r := linkTo(s)
	r.want(s.log.Units(0)[0], set)
	r.ask("SELECT 1;GET k")
	r.ask(strings.Repeat(set+";", 99) + set)
	for _, unit := range s.log.Units(2) {
		// The database, the number of words and their two lengths take one byte more than the separators here.
		if more := len(unit) + 1 - len(set); more > 32 {
			t.Fatalf("%d more bytes: %q", more, unit)
		}
	}
}

func TestReplyIsNotLoggedWithoutRoom(t *testing.T) {
	s := leadLinks(t)
	r := linkTo(s)
	r.ask("SETRANGE k 5000 x")
	r.lose("GET k")
	linkTo(s).ask("SETRANGE k 0 y") // so the reply must be copied, because a reference would not do
	s.log.RefuseBeyond(4000, errors.New("full"))
	r.lose("DEL k")
	r.resumeAt(s.crash())
	r.want(r.replies(), "closed: too_large")
}

// After a stall of the primary's machine, a link notices the end of the lease before the node steps down.
func TestLostLinkIsNotRefusedBeforeTheStepDown(t *testing.T) {
	s := leadLinks(t)
	r := linkTo(s)
	r.ask("INCR n")
	s.log.Lose()
	r.send("GET n")
	s.awaitNoClients()

	r.connect(s, &r.request)
	if got, _ := io.ReadAll(r.nc); len(got) > 0 {
		t.Fatalf("the deposed primary has answered %q, so the relay will not try the next one", got)
	}
	r.resumeAt(s.crash())
	r.want(r.replies(), "$1 1")
}

// The relay does not count "ended", so only a connection that was closed on purpose may get it.
func TestForgottenLinkIsRefusedAsAFailure(t *testing.T) {
	s := leadLinks(t)
	r := linkTo(s)
	r.ask("PING")
	r.nc.Close()
	s.awaitNoClients()
	s.engine.Resumables.Maintain(time.Now().Add(time.Hour))
	r.resumeAt(s)
	r.want(r.replies(), "closed: expired")
}
