package engine_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// restorer is a primary with the restore r of 100 steps, which has just begun.
func restorer(t *testing.T) (*engine.Engine, *enginetest.Log, *engine.Session) {
	t.Helper()
	e, log, c := primary()
	expect(t, c, "LIVERESTORE BEGIN r 100 plan", "+OK")
	return e, log, c
}

// dumpOf is the dump of key k after some commands.
func dumpOf(t *testing.T, commands ...string) string {
	t.Helper()
	e, _, c := primary()
	for _, request := range commands {
		do(t, c, request)
	}
	ref, _ := e.Keyspace().DB(0).Lookup([]byte("k"))
	dump, err := rdb.AppendDump(nil, ref, 0)
	if err != nil {
		t.Fatal(err)
	}
	return string(dump)
}

var outcomeNames = strings.NewReplacer(":0", "created", ":1", "overwritten", ":2", "deleted", ":3", "skipped", ":4", "expired", ":5", "denied")

// steps applies steps in database 0, each given as "ACTION key" or "ACTION key expiry", and checks the reply.
func steps(t *testing.T, c *engine.Session, first int, dump, want string, list ...string) {
	t.Helper()
	args := []string{"LIVERESTORE", "APPLY", "r", fmt.Sprint(first)}
	for _, step := range list {
		words := append(strings.Fields(step), "0")
		args = append(args, words[0], "0", words[1], words[2], dump)
	}
	reply, err := c.Do(t.Context(), args...)
	fields := strings.Fields(string(reply))
	got := fields[0]
	if got[0] == '*' {
		got = outcomeNames.Replace(strings.Join(fields[1:], " "))
	}
	if err != nil || got != want {
		t.Errorf("%q: %q, %v, want %s", list, reply, err, want)
	}
}

func watchSteps(t *testing.T, c *engine.Session, keys string) {
	t.Helper()
	if got := do(t, c, "LIVERESTORE WATCH 0 "+strings.Join(strings.Fields(keys), " 0 ")); !strings.HasPrefix(got, "*2") {
		t.Fatal(got)
	}
}

func TestRestoreSkipsKeysWrittenSinceWatch(t *testing.T) {
	e, _, c := restorer(t)
	other, old := client(e), dumpOf(t, "SET k old")
	expect(t, other, "MSET deleted 1 changed 1 kept 1 extra 1 busy 1 there 1", "+OK")
	watchSteps(t, c, "free consumed deleted changed kept extra busy there")
	expect(t, other, "RPUSH consumed job", ":1", "LPOP consumed", "$3 job", "DEL deleted", ":1", "INCR changed", ":2", "INCR busy", ":2")
	steps(t, c, 0, old, "created skipped skipped skipped overwritten deleted skipped skipped skipped",
		"CREATE free", "CREATE consumed", "REPLACE deleted", "REPLACE changed", "REPLACE kept", "DELETE extra", "DELETE busy", "CREATE there", "SKIP any")
	expect(t, other, "MGET free consumed deleted changed kept extra busy there", "*8 $3 old $-1 $-1 $1 2 $3 old $-1 $1 2 $1 1")

	steps(t, c, 9, old, "-TRYAGAIN", "CREATE unwatched")
	watchSteps(t, c, "a")
	steps(t, c, 8, old, "-TRYAGAIN", "CREATE a")
	steps(t, c, 10, old, "-TRYAGAIN", "CREATE a")
	for _, request := range []string{"SWAPDB 0 1", "FLUSHALL"} {
		watchSteps(t, c, "a")
		expect(t, other, request, "+OK")
		steps(t, c, 9, old, "-TRYAGAIN", "CREATE a")
	}
}

func TestRestoreAndExpiry(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		e, _, c := restorer(t)
		other, old, soon := client(e), dumpOf(t, "SET k old"), time.Now().Add(time.Second).UnixMilli()
		lapsing := dumpOf(t, "HSET k f v", "HPEXPIRE k 1000 FIELDS 1 f")
		expect(t, other, "SET a 1 PX 10", "+OK", "SET b 1", "+OK", "HSET h f 1 g 2", ":2", "HPEXPIRE h 10 FIELDS 1 f", "*1 :1")
		watchSteps(t, c, "a b h")
		time.Sleep(2 * time.Second)
		expect(t, other, "GET a", "$-1", "HGET h f", "$-1")
		steps(t, c, 0, old, "created expired overwritten", "REPLACE a", fmt.Sprint("REPLACE b ", soon), "REPLACE h")
		watchSteps(t, c, "b")
		steps(t, c, 3, lapsing, "expired", "REPLACE b")
		expect(t, other, "MGET a b h", "*3 $3 old $1 1 $3 old")
	})
}

// Keys and progress are one unit, so the next primary and a snapshot have both or neither.
func TestRestoreContinuesAtTheNextPrimary(t *testing.T) {
	e, log, c := restorer(t)
	job := dumpOf(t, "RPUSH k job")
	watchSteps(t, c, "jobs")
	steps(t, c, 0, job, "created", "CREATE jobs")
	if units := log.Units(2); len(units) != 1 || !strings.HasPrefix(units[0], "RESTORE jobs 0 ") || !strings.HasSuffix(units[0], `; STATE.RESTOREPROGRESS {"counts":[1,0,0,0,0,0]}`) {
		t.Errorf("the log has %q", units)
	}
	expect(t, c, "LPOP jobs", "$3 job", "FLUSHALL", "+OK")
	replica, loaded := engine.New(engine.Config{}), keyspace.New(keyspace.Config{})
	var file bytes.Buffer
	_, saveErr := rdb.Save(&file, e.Keyspace(), rdb.SaveOptions{})
	_, loadErr := rdb.Load(&file, loaded, rdb.LoadOptions{Size: int64(file.Len())})
	if err := errors.Join(log.Follow(replica), saveErr, loadErr); err != nil {
		t.Fatal(err)
	}
	for _, next := range []*engine.Engine{replica, engine.New(engine.Config{Keyspace: loaded})} {
		next.Ready()
		c := client(next)
		refusedWith(t, c, "READONLY", "LIVERESTORE STATUS", "LIVERESTORE CANCEL r")
		enginetest.Lead(next)
		refusedWith(t, c, "RESTORING", "LIVERESTORE BEGIN other 1 plan")
		expect(t, c, "LIVERESTORE BEGIN r 100 plan", "+OK")
		watchSteps(t, c, "jobs")
		steps(t, c, 0, job, "-TRYAGAIN", "CREATE jobs")
		expect(t, c, "EXISTS jobs", ":0", "LIVERESTORE CANCEL r", "+OK")
		steps(t, c, 1, job, "-NORESTORE", "CREATE jobs")
		expect(t, c, "LIVERESTORE BEGIN other 1 plan", "+OK")
	}
}

func TestRestoreStopsAtMaxMemory(t *testing.T) {
	e, _, c := restorer(t)
	big := dumpOf(t, "SETRANGE k 400000 x")
	expect(t, c, "SET victim 1", "+OK")
	evictBy(e, "allkeys-random")
	e.Limits.Memory.Store(1200_000)
	watchSteps(t, c, "a b c")
	steps(t, c, 0, big, "created created", "CREATE a", "CREATE b", "CREATE c")
	watchSteps(t, c, "c")
	steps(t, c, 2, big, "-OOM", "CREATE c")
	refusedWith(t, c, "OOM", "LIVERESTORE STAGE r 0 c FIRST SET "+strings.Repeat("x", 400_000))
	watchSteps(t, c, "a")
	steps(t, c, 2, big, "overwritten", "REPLACE a")
	expect(t, c, "SET x 1", "+OK", "DBSIZE", ":4")
}

func TestRestoreRespectsACLs(t *testing.T) {
	e, _, admin := restorer(t)
	old, c := dumpOf(t, "SET k old"), client(e)
	expect(t, admin, "ACL SETUSER app on nopass ~app:* +@all -del", "+OK", "SET app:x 1", "+OK")
	expect(t, c, "AUTH app x", "+OK")
	refusedWith(t, c, "NOPERM", "LIVERESTORE CANCEL r", "LIVERESTORE APPLY r 0 SKIP 0 k 0 x", "LIVERESTORE STAGE r 0 app:a FIRST SET v")
	expect(t, admin, "LIVERESTORE CANCEL r", "+OK", "LIVERESTORE BEGIN s 1 plan", "+OK", "LIVERESTORE CANCEL s", "+OK")
	expect(t, c, "LIVERESTORE BEGIN r 100 plan", "+OK")
	watchSteps(t, c, "app:a secret app:x")
	steps(t, c, 0, old, "created denied denied", "CREATE app:a", "CREATE secret", "DELETE app:x")
	refusedWith(t, c, "DENIEDKEY", "LIVERESTORE STAGE r 0 secret FIRST SET v")
	refusedWith(t, c, "cannot build", "LIVERESTORE STAGE r 0 app:a FIRST RENAME secret", "LIVERESTORE STAGE r 0 app:a FIRST MOVE 1", "LIVERESTORE STAGE r 0 app:a FIRST GET")
	expect(t, admin, "DBSIZE", ":2", "ACL SETUSER app -@admin", "+OK")
	refusedWith(t, c, "NOPERM", "LIVERESTORE STATUS", "LIVERESTORE CANCEL r")
}

func TestStagedValueAppearsWhole(t *testing.T) {
	e, _, c := restorer(t)
	other := client(e)
	stage := func() {
		t.Helper()
		watchSteps(t, c, "l")
		expect(t, c, "LIVERESTORE STAGE r 0 l FIRST RPUSH a", "+OK", "LIVERESTORE STAGE r 0 l NEXT RPUSH b", "+OK")
	}
	stage()
	expect(t, other, "EXISTS l", ":0", "LPOP redoubt-restore:r", "$1 a")
	refusedWith(t, c, "TRYAGAIN", "LIVERESTORE STAGE r 0 l NEXT RPUSH c")
	steps(t, c, 0, "", "-TRYAGAIN", "CREATE l")
	stage()
	expect(t, other, "SET l mine", "+OK", "DEL l", ":1")
	steps(t, c, 0, "", "skipped", "CREATE l")
	expect(t, other, "DBSIZE", ":0")
	stage()
	steps(t, c, 1, "", "created", "CREATE l 9000000000000")
	expect(t, other, "LRANGE l 0 -1", "*2 $1 a $1 b", "PEXPIRETIME l", ":9000000000000", "DBSIZE", ":1")
	stage()
	expect(t, other, "SWAPDB 0 5", "+OK", "LIVERESTORE CANCEL r", "+OK", "SELECT 5", "+OK", "KEYS *", "*1 $1 l")
}

func TestRestoredKeysWakeClientsAndBreakTransactions(t *testing.T) {
	e, log, c := restorer(t)
	watcher := client(e)
	expect(t, e.NewSession(2, engine.Peer{}, patient{}), "BLPOP jobs 0", "")
	expect(t, watcher, "WATCH jobs", "+OK", "MULTI", "+OK", "SET x 1", "+QUEUED")
	watchSteps(t, c, "jobs")
	steps(t, c, 0, dumpOf(t, "RPUSH k job"), "created", "CREATE jobs")
	if units := log.Units(3); len(units) != 1 || units[0] != "LPOP jobs" {
		t.Errorf("after the restore, the log has %q", units)
	}
	expect(t, watcher, "EXEC", "*-1")
}

func TestRestoreRefusals(t *testing.T) {
	_, log, c := primary()
	refusedWith(t, c, "ERR", "LIVERESTORE BEGIN r 0 plan", "LIVERESTORE BEGIN r* 1 plan", "LIVERESTORE WATCH 16 k", "LIVERESTORE WATCH 0")
	expect(t, c, "LIVERESTORE BEGIN r 1 plan", "+OK")
	watchSteps(t, c, "k")
	for _, bad := range []string{"x CREATE 0 k 0 d", "0 PUT 0 k 0 d", "0 CREATE 16 k 0 d", "0 CREATE 0 k -1 d", "0 SKIP 0 k 0 d SKIP 0 k 0 d", "0 SKIP 0 k 0 d x", "0 CREATE 0 k 0 d"} {
		refusedWith(t, c, "ERR", "LIVERESTORE APPLY r "+bad)
	}
	if units := log.Units(2); len(units) > 0 {
		t.Errorf("the log has %q", units)
	}
	expect(t, c, "IMPORT BEGIN", "*0")
	refusedWith(t, c, "UNSUPPORTED", applying(1, "LIVERESTORE CANCEL r"))
	refusedWith(t, c, "IMPORTING", "LIVERESTORE STATUS", "LIVERESTORE APPLY r 0 SKIP 0 k 0 d")
}

// The client reads the log up to the entry in the reply, which must be there and stay there.
func TestRestoreWatchWaitsForTheCommit(t *testing.T) {
	e, log, c := restorer(t)
	log.Hold()
	written, _ := heldFor(t, e, client(e), "SET", "other", "1")
	for _, request := range []string{"LIVERESTORE WATCH 0 k", "LIVERESTORE STATUS"} {
		if seq, reply := heldFor(t, e, c, strings.Fields(request)...); seq != written || !strings.Contains(reply, fmt.Sprint(":", written)) {
			t.Errorf("%s: %q waits for entry %d, want %d", request, reply, seq, written)
		}
	}
}
