package engine_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/scriptset"
	"github.com/redoubtdb/redoubt/node/engine"
)

const (
	rolledBack     = "; its writes were rolled back"
	execRolledBack = "-EXECABORT Transaction rolled back because of: "
)

// abortAfter runs requests in a transaction whose last script exceeds its memory.
func abortAfter(t *testing.T, s *engine.Session, requests ...string) {
	t.Helper()
	var commands [][]string
	for _, r := range requests {
		commands = append(commands, strings.Fields(r))
	}
	queue(t, s, append(commands, evalOf(`string.rep("x", 1e9)`))...)
	expect(t, s, "EXEC", execRolledBack+"not enough memory: the script exceeded its memory limit")
}

// Other clients hear nothing of an aborted unit, and still hear of the next change.
func TestRollbackIsInvisibleToOthers(t *testing.T) {
	for _, last := range []string{"PING", "FLUSHALL"} {
		e, _, s := primary()
		e.Notifier.SetEvents("KEA")
		expect(t, s, "SET k v", "+OK")
		var listeners []*listener
		for i, requests := range [][]string{
			{"SUBSCRIBE news"}, {"PSUBSCRIBE __key*"}, {"HELLO 3", "CLIENT TRACKING ON", "GET k"}, {"HELLO 3", "CLIENT TRACKING ON BCAST"},
		} {
			l := &listener{}
			batch(t, e, e.NewSession(int64(2+i), engine.Peer{}, l), requests...)
			l.told, listeners = nil, append(listeners, l)
		}
		batch(t, e, e.NewSession(9, engine.Peer{}, &listener{}), "BLPOP jobs 0")
		watcher, later := client(e), client(e)
		expect(t, watcher, "WATCH k jobs", "+OK")
		expect(t, later, "WATCH k", "+OK")

		abortAfter(t, s, "SET k dirty", "RPUSH jobs dirty", "PUBLISH news dirty", last)
		eval(t, s, `redis.call("PUBLISH", "news", "dirty") string.rep("x", 1e9)`)
		expect(t, watcher, "MULTI", "+OK", "GET k", "+QUEUED", "EXEC", "*1 $1 v")
		if i := slices.IndexFunc(listeners, func(l *listener) bool { return len(l.told) > 0 }); i >= 0 {
			t.Errorf("listener %d was sent %q", i, listeners[i].told)
		}
		expect(t, s, "SET k w", "+OK", "PUBLISH news new", ":1", "RPUSH jobs new", ":1", "LLEN jobs", ":0")
		if i := slices.IndexFunc(listeners, func(l *listener) bool { return len(l.told) == 0 }); i >= 0 {
			t.Errorf("listener %d missed the next change", i)
		}
		abortAfter(t, s, "SET k dirty")
		expect(t, later, "MULTI", "+OK", "EXEC", "*-1")
	}
}

func TestRollbackRestoresTheConnection(t *testing.T) {
	e, _, _ := primary()
	s := e.NewSession(2, engine.Peer{}, &listener{})
	ask(t, s, "SCRIPT", "LOAD", "return(1)")
	expect(t, s, "SET k v", "+OK", "WATCH k", "+OK")
	abortAfter(t, s, "DEL k", "SELECT 1", "HELLO 3", "CLIENT SETNAME dirty", "SCRIPT LOAD return(2)", "SCRIPT FLUSH")
	expect(t, s, "GET k", "$1 v", "CLIENT GETNAME", "$-1", "SET k w", "+OK", "MULTI", "+OK", "EXEC", "*0",
		"SCRIPT EXISTS "+scriptset.Sum([]byte("return(1)"))+" "+scriptset.Sum([]byte("return(2)")), "*2 :1 :0")
	if s.Over() {
		t.Error("the connection is closed")
	}
	if abortAfter(t, s, "SUBSCRIBE news"); !s.Over() {
		t.Error("a connection with an unconfirmed subscription stays open")
	}
}

func TestRuntimeErrorKeepsEarlierWrites(t *testing.T) {
	_, _, s := primary()
	eval(t, s, `redis.call("INCR", "a") error("not enough memory")`)
	queue(t, s, evalOf(`redis.call("INCR", "a") redis.call("LPOP", "a")`), []string{"INCR", "a"})
	do(t, s, "EXEC")
	expect(t, s, "GET a", "$1 3")
}

func TestLimitOnEffects(t *testing.T) {
	e, log, s := primary()
	long := strings.Repeat("x", 10_000)
	for i := range 20 {
		ask(t, s, "SADD", "set", fmt.Sprint(i, long))
		ask(t, s, "ZADD", "zset", "0", fmt.Sprint(i, long))
	}
	e.Limits.Effects.Store(100_000)
	const why = "the effects exceed max-effects-size (100000 bytes)"
	digest, entries := e.Keyspace().Digest(), len(log.Entries())
	for _, args := range [][]string{
		evalOf(`while true do pcall(redis.call, "INCR", "n") end`), evalOf(`redis.call("SET", "k", string.rep("x", 2e5))`),
		{"SORT", "set", "ALPHA", "STORE", "zset"}, {"SPOP", "set", "15"}, {"ZPOPMIN", "zset", "15"},
	} {
		if got := ask(t, s, args...); got != "-ERR "+why+rolledBack+"\r\n" {
			t.Errorf("%q: %.100q", args, got)
		}
	}
	for _, args := range [][]string{{"APPEND", "k", long}, {"ZPOPMIN", "zset"}} {
		queue(t, s, slices.Repeat([][]string{args}, 15)...)
		expect(t, s, "EXEC", execRolledBack+why)
	}
	if e.Keyspace().Digest() != digest || len(log.Entries()) != entries || log.Aborted() != nil {
		t.Errorf("the data or the log has changed; the term was aborted with %v", log.Aborted())
	}
}

// A script that loops is stopped before what it accumulates exhausts the node's memory.
func TestLoopsAreBoundedByMemory(t *testing.T) {
	for step, want := range map[string]string{
		`redis.call("PUBLISH", "news", v)`: "for the messages",
		`redis.call("RPUSH", "k", v)`:      "max-effects-size",
	} {
		e, _, s := primary()
		e.Limits.Process.Store(60 << 20)
		e.Limits.Script.Store(30 << 20)
		batch(t, e, e.NewSession(2, engine.Peer{}, &listener{}), "SUBSCRIBE news")
		if got := eval(t, s, `local v = string.rep("x", 5e5) for i = 1, 100 do `+step+` end`); !strings.Contains(got, want) {
			t.Errorf("%s: %q", step, got)
		}
		expect(t, s, "DBSIZE", ":0")
	}
}

// A command is cut short if undoing it would take too much memory.
func TestUndoLogIsBounded(t *testing.T) {
	e, _, s := primary()
	eval(t, s, `for i = 1, 20000 do redis.call("ZADD", "z", i, i) end`)
	e.Limits.Script.Store(64 << 10)
	if got := eval(t, s, `redis.pcall("ZPOPMIN", "z", 19000) return 1`); got != "-ERR not enough memory to keep the changed values for a rollback"+rolledBack {
		t.Errorf("%q", got)
	}
	expect(t, s, "ZCARD z", ":20000", "ZREMRANGEBYRANK z 1 -2", ":19998")
}

// Reading a little of a large collection must not limit how much a transaction then removes.
func TestSmallReadDoesNotBoundLaterWrites(t *testing.T) {
	const remove = "ZREMRANGEBYRANK z 1 -2"
	for queued, left := range map[string]string{
		"ZRANGE z 0 9," + remove:                        ":2",
		"INCR n,ZRANGE z 0 9," + remove + ",GET n":      ":2",
		"ZRANGE z 0 -1,ZREM z 1":                        ":20000",
		"ZRANGE z 0 9,ZREM z 1,ZRANGE z 0 -1":           ":20000",
		"ZRANGE z 0 9,ZREM z 1,ZRANGE z 0 -1," + remove: ":20000",
	} {
		e, _, s := primary()
		eval(t, s, `for i = 1, 20000 do redis.call("ZADD", "z", i, i) end`)
		e.Limits.Script.Store(64 << 10)
		e.Limits.Replies = func() engine.ReplyBounds { return engine.ReplyBounds{Largest: 64 << 10} }
		batch(t, e, e.NewSession(2, engine.Peer{}, &listener{}), strings.Split("MULTI,"+queued+",EXEC", ",")...)
		if got := do(t, s, "ZCARD z"); got != left {
			t.Errorf("%s left %s members, want %s", queued, got, left)
		}
	}
}

func TestKillAfterWrite(t *testing.T) {
	const loop = `redis.call("DEL", "k") while true do end`
	for kill, request := range map[string][]string{"SCRIPT KILL": evalOf(loop), "FUNCTION KILL": {"FCALL", "f", "0"}} {
		e, _, s := primary()
		*e.ScriptBusyAfter() = 1
		ask(t, s, "FUNCTION", "LOAD", libraryOf("a", "f", loop))
		expect(t, s, "SET k v", "+OK")
		done := make(chan string, 1)
		go func() {
			b, _ := client(e).Do(t.Context(), request...)
			done <- string(b)
		}()
		for len(done) == 0 && do(t, s, "PING") == "+PONG" {
		}
		if slow := e.Health.SlowScript.Load(); slow == nil || slow.Name != map[bool]string{true: "f", false: scriptset.Sum([]byte(loop))}[slow.Function] {
			t.Errorf("the slow script is %+v", slow)
		}
		expect(t, s, "WATCH k", "+OK", kill, "+OK")
		if got := <-done; got != "-ERR Script killed by user with SCRIPT KILL..."+rolledBack+"\r\n" || e.Health.SlowScript.Load() != nil {
			t.Errorf("%s: %q; the slow script is %+v", kill, got, e.Health.SlowScript.Load())
		}
		expect(t, s, "GET k", "$1 v", "FLUSHALL", "+OK", "MULTI", "+OK", "EXEC", "*-1")
	}
}

func TestScriptTimeLimit(t *testing.T) {
	e, _, s := primary()
	e.Limits.ScriptTime.Store(2)
	const why = "the script exceeded script-time-limit (2 ms)"
	if got := eval(t, s, `redis.call("INCR", "a") while true do pcall(function() while true do end end) end`); got != "-ERR "+why+rolledBack {
		t.Errorf("%q", got)
	}
	queue(t, s, []string{"INCR", "a"}, evalOf(`while true do end`), []string{"INCR", "b"})
	expect(t, s, "EXEC", execRolledBack+why, "DBSIZE", ":0")
}
