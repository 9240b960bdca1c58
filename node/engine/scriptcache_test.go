package engine_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/data/scriptset"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
	"github.com/redoubtdb/redoubt/wal"
)

func shaOf(source string) string { return scriptset.Sum([]byte(source)) }

// loggingScripts is a primary of a shard whose level has the script cache.
func loggingScripts() (*engine.Engine, *enginetest.Log, *engine.Session) {
	e, log, c := primary()
	return e, log, c
}

// successor is a client of the next primary.
func successor(t *testing.T, log *enginetest.Log) *engine.Session {
	t.Helper()
	next := engine.New(engine.Config{})
	if err := log.Follow(next); err != nil {
		t.Fatal(err)
	}
	enginetest.Lead(next)
	return client(next)
}

// idleConnection is a connection that is never sent anything.
type idleConnection struct{ engine.Client }

func (idleConnection) Gone() bool { return false }

func connection(e *engine.Engine) *engine.Session {
	return e.NewSession(2, engine.Peer{}, idleConnection{})
}

// flood sends 20 MiB of distinct scripts.
func flood(t *testing.T, s *engine.Session, name string) {
	t.Helper()
	for i := range 20 {
		eval(t, s, fmt.Sprintf("--%s %d %s", name, i, strings.Repeat("x", 1<<20)))
	}
}

func TestLaterPrimariesKnowScripts(t *testing.T) {
	e, log, c := loggingScripts()
	ask(t, c, "SCRIPT", "LOAD", "return 1")
	eval(t, c, "return 2")
	eval(t, c, "return 2")
	ask(t, c, "EVAL_RO", "return 3", "0")
	queue(t, c, evalOf("return 4"))
	ask(t, c, "EXEC")
	expect(t, c, "FLUSHALL", "+OK")
	if units := log.Units(0); len(units) != 4 {
		t.Errorf("the log has %q", units)
	}

	var file bytes.Buffer
	if _, err := rdb.Save(&file, e.Keyspace(), rdb.SaveOptions{}); err != nil {
		t.Fatal(err)
	}
	loaded := keyspace.New(keyspace.Config{})
	if _, err := rdb.Load(&file, loaded, rdb.LoadOptions{Size: int64(file.Len())}); err != nil {
		t.Fatal(err)
	}
	restarted := engine.New(engine.Config{})
	restarted.Adopt(loaded, wal.Position{})
	enginetest.Lead(restarted)
	for _, next := range []*engine.Session{successor(t, log), client(restarted)} {
		for i := 1; i <= 4; i++ {
			expect(t, next, "EVALSHA "+shaOf(fmt.Sprint("return ", i))+" 0", fmt.Sprint(":", i))
		}
	}
}

func TestScriptFlushReachesReplicas(t *testing.T) {
	_, log, c := loggingScripts()
	eval(t, c, "return 1")
	replica := engine.New(engine.Config{})
	replica.Ready()
	r := client(replica)
	for _, want := range []string{":1", "-NOSCRIPT No matching script. Please use EVAL."} {
		if err := log.Follow(replica); err != nil {
			t.Fatal(err)
		}
		expect(t, r, "READONLY", "+OK", "EVALSHA "+shaOf("return 1")+" 0", want)
		expect(t, c, "SCRIPT FLUSH", "+OK")
	}
}

// SCRIPT SHOW finds a script in either part of the cache, and logs nothing.
func TestScriptShow(t *testing.T) {
	_, log, c := primary()
	log.Refuse(errFull)
	eval(t, c, "return 1")
	log.Refuse(nil)
	expect(t, c, "SCRIPT SHOW "+shaOf("return 1"), "$8 return 1")
	if got := log.Units(0); len(got) != 0 {
		t.Errorf("the log has %q", got)
	}
	eval(t, c, "return 2")
	expect(t, successor(t, log), "SCRIPT SHOW "+shaOf("return 2"), "$8 return 2", "SCRIPT SHOW "+shaOf("return 1"), "-NOSCRIPT No matching script.")
}

// Replies that tell whether a script is cached wait until that is committed.
func TestScriptCacheRepliesWait(t *testing.T) {
	e, log, c := loggingScripts()
	log.Hold()
	e.Lock()
	defer e.Unlock()
	e.Begin(time.Now())
	sha := shaOf("return 1")
	for _, step := range []struct {
		request string
		seq     uint64
	}{
		{"SCRIPT|LOAD|return 1", 1}, {"SCRIPT|LOAD|return 1", 1}, {"SCRIPT|EXISTS|" + sha, 1}, {"EVALSHA|" + sha + "|0", 1},
		{"SCRIPT|SHOW|" + sha, 1},
		{"SCRIPT|FLUSH", 2}, {"SCRIPT|FLUSH", 2}, {"SCRIPT|EXISTS|" + sha, 2}, {"EVALSHA|" + sha + "|0", 2},
		{"SCRIPT|SHOW|" + sha, 2},
	} {
		ran, err := e.Run(c, &resp.Writer{}, bytes.Split([]byte(step.request), []byte("|")))
		if err != nil || ran.Seq != step.seq {
			t.Errorf("%s waits for entry %d, want %d: %v", step.request, ran.Seq, step.seq, err)
		}
	}
}

// Scripts load and read while the log is full, and are logged at their next use.
func TestScriptsThatCannotBeLogged(t *testing.T) {
	_, log, c := primary()
	sha := shaOf("return 1")
	log.Refuse(errFull)
	eval(t, c, "return 1")
	expect(t, c, "EVALSHA "+sha+" 0", ":1")
	if got := ask(t, c, "SCRIPT", "LOAD", "return 2"); !strings.Contains(got, shaOf("return 2")) || len(log.Units(0)) != 0 {
		t.Errorf("%q, and the log has %q", got, log.Units(0))
	}
	log.Refuse(nil)
	expect(t, c, "EVALSHA "+sha+" 0", ":1")
	expect(t, successor(t, log), "EVALSHA "+sha+" 0", ":1")
}

// The cache stays bounded on every node, and keeps the scripts of open connections.
func TestPinnedScriptsAreNotEvicted(t *testing.T) {
	e, log, c := loggingScripts()
	open, closed := connection(e), connection(e)
	eval(t, open, "return 1")
	eval(t, closed, "return 2")
	closed.End()
	flood(t, c, "other")
	exists := "SCRIPT EXISTS " + shaOf("return 1") + " " + shaOf("return 2")
	expect(t, successor(t, log), exists, "*2 :1 :0")
	expect(t, c, exists, "*2 :1 :0")

	flood(t, open, "own")
	expect(t, open, exists, "*2 :1 :0")
	if v := e.View().Scripts; v.Source > 16<<20 || int(v.Evicted)+v.Known != 42 {
		t.Errorf("%+v", v)
	}
	if e.ResetStats(); e.View().Scripts.Evicted != 0 {
		t.Error("the count of evicted scripts is not reset")
	}
}

// A transaction does not run without a script that its connection has sent.
func TestTransactionWithoutItsScript(t *testing.T) {
	const credit = `return redis.call("INCR", "b")`
	for name, send := range map[string]func(*enginetest.Log, *engine.Session){
		"refused EXEC": func(log *enginetest.Log, s *engine.Session) {
			queue(t, s, []string{"DECR", "a"}, evalOf(credit))
			log.Refuse(errFull)
			ask(t, s, "EXEC")
			log.Refuse(nil)
		},
		"failed watch": func(_ *enginetest.Log, s *engine.Session) {
			expect(t, s, "WATCH w", "+OK", "SET w 1", "+OK")
			queue(t, s, evalOf(credit))
			expect(t, s, "EXEC", "*-1")
		},
		"evicted": func(_ *enginetest.Log, s *engine.Session) {
			for i := range 8 { // all that one connection may pin
				eval(t, s, fmt.Sprint("--", i, strings.Repeat("x", 1<<20))[:1<<20])
			}
			ask(t, s, "SCRIPT", "LOAD", credit)
			flood(t, s, "own")
		},
	} {
		e, log, c := loggingScripts()
		s := connection(e)
		send(log, s)
		queue(t, s, evalOf("return 1"), []string{"EVALSHA", shaOf("return 1"), "0"})
		expect(t, s, "EXEC", "*2 :1 :1")
		queue(t, s, []string{"DECR", "a"}, []string{"EVALSHA", shaOf(credit), "0"})
		if got := ask(t, s, "EXEC"); got != "" || !s.Over() {
			t.Errorf("%s: EXEC answers %q", name, got)
		}
		expect(t, c, "EXISTS a", ":0")
	}
}
