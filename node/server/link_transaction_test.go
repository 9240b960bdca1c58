package server

import (
	"errors"
	"strings"
	"testing"
)

func TestResumedWatchFailsOnlyAfterAChange(t *testing.T) {
	const kept, failed = "*0", "*-1"
	for name, c := range map[string]struct{ watch, other, want string }{
		"other key":      {"SET k 1;WATCH k none", "SET x 1;GET k", kept},
		"other database": {"WATCH k", "SELECT 1;SET k 1;FLUSHDB", kept},
		"earlier watch":  {"WATCH k;UNWATCH;WATCH x", "SET k 1", kept},
		"rolled back":    {"WATCH k", `EVAL "redis.call('set','k',string.rep('x',2e6))" 0;SET x 1`, kept},
		"changed":        {"WATCH x k", "SET k 1", failed},
		"changed back":   {"WATCH k", "SET k 1;DEL k", failed},
		"binary key":     {`WATCH "\xff"`, `SET "\xff" 1`, failed},
		"second WATCH":   {"WATCH x;SELECT 1;WATCH k", "SELECT 1;SET k 1", failed},
		"own write":      {"WATCH k;SET k 1;WATCH x", "PING", failed},
		"new expiry":     {"SET k 1;WATCH k", "EXPIRE k 1000", failed},
		"renamed onto":   {"SET x 1;WATCH k", "RENAME x k", failed},
		"moved in":       {"WATCH k", "SELECT 1;SET k 1;MOVE k 0", failed},
		"flushed":        {"SET k 1;WATCH k", "FLUSHALL", failed},
		"swapped":        {"SET k 1;WATCH k", "SWAPDB 1 0", failed},
		"too many keys":  {"WATCH" + manyKeys(129), "PING", failed},
		"too long a key": {"WATCH " + strings.Repeat("k", 9000), "PING", failed},
	} {
		for _, when := range []string{"same primary", "before the crash", "before a new token", "before the resumption", "after the resumption"} {
			t.Run(name+"/"+when, func(t *testing.T) {
				s := leadLinks(t)
				at := func(moment string) bool {
					if moment == when {
						s.engine.Limits.Effects.Store(1 << 20)
						linkTo(s).ask(c.other)
					}
					return moment == when
				}
				r := linkTo(s)
				r.ask(c.watch)
				if at("before a new token") {
					r.ask("CLIENT SETNAME app")
				}
				if at("before the crash"); !at("same primary") {
					s = s.promoteReplica()
				}
				at("before the resumption")
				r.resumeAt(s)
				at("after the resumption")
				r.want(r.ask("MULTI;EXEC"), "+OK "+c.want)
			})
		}
	}
}

// The next primary reuses the seqs of entries that were never committed.
func TestWatchOutlastsUncommittedEntries(t *testing.T) {
	for write, want := range map[string]string{"SET k 1": "+OK *-1", "SET x 1": "+OK *0"} {
		s := leadLinks(t)
		r, other := linkTo(s), linkTo(s)
		s.log.Hold()
		other.send("SET y 1;SET y 2;SET y 3")
		s.logged(3)
		r.ask("WATCH k")
		s = s.promoteReplica()
		linkTo(s).ask(write + ";SET y 1;SET y 2")
		r.resumeAt(s)
		r.want(r.ask("MULTI;EXEC"), want)
	}
}

func TestWatchIgnoresAnUncommittedWriteBeforeIt(t *testing.T) {
	for write, want := range map[string]string{"SET k 2": "+OK *-1", "SET x 2": "+OK *0"} {
		s := leadLinks(t)
		r := linkTo(s)
		s.log.Hold()
		r.send("SET k 1;WATCH k;SET y 1")
		s.logged(2)
		s.log.Release()
		r.want(r.replies(), "+OK +OK +OK")
		linkTo(s).ask(write)
		r.resumeAt(s.promoteReplica())
		r.want(r.ask("MULTI;EXEC"), want)
	}
}

func TestRecordCarriesAWatch(t *testing.T) {
	for write, want := range map[string]string{"SET k 1": "*-1", "SET x 1": "*0"} {
		s := leadLinks(t)
		r := linkTo(s)
		r.lose("WATCH k;INCR n")
		talk(t, s).Ask(write)
		r.resumeAt(s.promoteReplica())
		r.want(r.ask("MULTI;EXEC"), "+OK :1 +OK "+want)
	}
}

func TestQueuedCommandsKeepTheirRepliesAtAFullLogHead(t *testing.T) {
	full := errors.New("LOGFULL")
	s := leadLinks(t)
	queued, refused := linkTo(s), linkTo(s)
	queued.sendUnheard("MULTI;INCR n")
	s.log.Refuse(full)
	refused.want(refused.ask("MULTI;INCR n;GET n"), "+OK -LOGFULL +QUEUED")

	s = s.promoteReplica()
	refused.resumeAt(s)
	refused.want(refused.ask("INCR n;EXEC;EXISTS n"), "+QUEUED -EXECABORT Transaction discarded because of previous errors. :0")
	s.log.Refuse(full)
	queued.resumeAt(s)
	queued.want(queued.ask("EXEC;EXISTS n"), "+OK +QUEUED -EXECABORT Transaction discarded because of: LOGFULL :0")
}
