package engine_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
)

// importer is a primary whose import has just begun.
func importer(t *testing.T) (*engine.Engine, *enginetest.Log, *engine.Session) {
	t.Helper()
	e, log, c := primary()
	expect(t, c, "IMPORT BEGIN", "*0")
	return e, log, c
}

// applying is the request that brings the source s to a position.
func applying(position int, commands ...string) string {
	request := fmt.Sprint("IMPORT APPLY s ", position)
	for _, c := range commands {
		request += fmt.Sprintf(" %d %s", len(strings.Fields(c)), c)
	}
	return request
}

// refusedWith expects errors that have a text in them.
func refusedWith(t *testing.T, s *engine.Session, text string, requests ...string) {
	t.Helper()
	for _, request := range requests {
		if got := do(t, s, request); got[0] != '-' || !strings.Contains(got, text) {
			t.Errorf("%.80s: %q, want an error with %q", request, got, text)
		}
	}
}

func TestImportBeginsOnlyWhereNothingIsLost(t *testing.T) {
	e, _, c := primary()
	expect(t, c, "SET mine 1", "+OK", "ACL SETUSER careful on nopass ~* +@all -flushall -del", "+OK", "IMPORT STATUS", "$-1")
	refusedWith(t, c, "NOTEMPTY", "IMPORT BEGIN")
	refusedWith(t, c, "NOIMPORT", "IMPORT RESUME", "IMPORT RESUME REPLACE", "IMPORT END", "IMPORT END FORCE")
	refusedWith(t, c, "FENCED", applying(1, "DEL mine"))
	careful := client(e)
	expect(t, careful, "AUTH careful x", "+OK")
	refusedWith(t, careful, "NOPERM", "IMPORT BEGIN REPLACE")
	expect(t, c, "DBSIZE", ":1", "IMPORT BEGIN REPLACE", "*0", "DBSIZE", ":0")
	expect(t, careful, "IMPORT RESUME", "*0")
	refusedWith(t, careful, "NOPERM", applying(1, "SET a 1", "DEL b"))
	expect(t, c, "DBSIZE", ":0")
}

// Commands and position are one unit, so that the next primary and a snapshot have both or neither.
func TestImportGoesOnAtTheNextPrimary(t *testing.T) {
	e, log, c := importer(t)
	expect(t, c, applying(7, "RPUSH l a", "SELECT 2", "XADD x MAXLEN = 5 LIMIT 9 1-1 f v"), "+OK", "EXISTS l x", ":1")
	if got, want := log.Units(0), []string{"IMPORT BEGIN", "RPUSH l a; XADD x 1-1 f v; IMPORT APPLY s 7"}; !slices.Equal(got, want) {
		t.Errorf("the log has %q, want %q", got, want)
	}
	replica := engine.New(engine.Config{})
	var file bytes.Buffer
	loaded := keyspace.New(keyspace.Config{})
	_, saveErr := rdb.Save(&file, e.Keyspace(), rdb.SaveOptions{})
	_, loadErr := rdb.Load(&file, loaded, rdb.LoadOptions{Size: int64(file.Len())})
	if err := errors.Join(log.Follow(replica), saveErr, loadErr); err != nil {
		t.Fatal(err)
	}
	for _, next := range []*engine.Engine{replica, engine.New(engine.Config{Keyspace: loaded})} {
		if next.Keyspace().Digest() != e.Keyspace().Digest() {
			t.Error("the data differs")
		}
		enginetest.Lead(next)
		c := client(next)
		refusedWith(t, c, "IMPORTING", "SET k v")
		refusedWith(t, c, "FENCED", applying(8))
		expect(t, c, "IMPORT RESUME", "*2 $1 s $1 7", applying(8), "+OK")
		if next.Keyspace().Digest() == e.Keyspace().Digest() {
			t.Error("the digest lacks the position")
		}
		expect(t, c, "IMPORT END", "+OK", "SET k v", "+OK")
	}
}

// What was sent behind a refused request must not run: it would leave a gap.
func TestImporterIsFenced(t *testing.T) {
	e, log, c := importer(t)
	expect(t, c, applying(1, "INCR n"), "+OK")
	fenced := func() {
		t.Helper()
		refusedWith(t, c, "FENCED", applying(3, "INCR n"), "IMPORT END")
		expect(t, c, "IMPORT RESUME", "*2 $1 s $1 1", "GET n", "$1 1")
	}
	expect(t, client(e), "IMPORT BEGIN", "*2 $1 s $1 1")
	fenced()
	log.Refuse(errors.New("LOGFULL"))
	refusedWith(t, c, "LOGFULL", applying(2, "INCR n"))
	log.Refuse(nil)
	fenced()
	for _, bad := range []string{"TS.ADD k 1 1", "NOSUCH k", "SET k", "SELECT 16", "SELECT x", "EVAL return 0", "IMPORT END", "ACL DELUSER u", "MULTI"} {
		refusedWith(t, c, "UNSUPPORTED", applying(2, "INCR n", bad))
		fenced()
	}
	for _, bad := range []string{"2 3 INCR n", "2 0", "2 -1 x", "2 INCR n", strings.Repeat("9", 1025)} {
		refusedWith(t, c, "ERR", "IMPORT APPLY s "+bad)
		fenced()
	}
	refusedWith(t, c, `DIVERGED ["LPUSH" "n"] in database 0 gets WRONGTYPE`, applying(2, "INCR n", "LPUSH n x", "INCR n"))
	expect(t, c, "IMPORT STATUS", "*2 $1 s $0", "IMPORT RESUME REPLACE", "*0", "DBSIZE", ":0")
	expect(t, client(e), "IMPORT END FORCE", "+OK", "SET k v", "+OK")
}

func TestImporterIsFencedWhenItsNodeLeadsAgain(t *testing.T) {
	e, log, c := importer(t)
	log.StepDown()
	enginetest.Lead(e)
	refusedWith(t, c, "FENCED", applying(1), "IMPORT END")
}

// An importer lags: the source may have prolonged a key that has expired by this clock.
func TestOnlyTheSourceChangesAnImport(t *testing.T) {
	e, _, c := importer(t)
	other := client(e)
	expect(t, c, applying(1, "SET a 1 PXAT 5", "SET b 1", "PEXPIREAT b 5", "SETEX c 10000 1", "SET d 1", "PEXPIREAT d -1"), "+OK")
	expect(t, other, "EXISTS a b c d", ":1", "SCAN 0", "*2 $1 0 *1 $1 c", "DBSIZE", ":4")
	refusedWith(t, other, "IMPORTING", "DEL c", "FLUSHALL", "BLPOP l 0", "EVAL redis.call('del','c') 0", "FUNCTION FLUSH")
	evictBy(e, "allkeys-random")
	e.Limits.Memory.Store(1)
	refusedWith(t, c, "OOM", applying(2, "SET e 1"))
	e.Limits.Memory.Store(0)
	expect(t, c, "IMPORT RESUME", "*2 $1 s $1 1")

	e.Lock()
	batch := e.Begin(time.Now())
	for _, request := range []string{applying(2), "GET a"} {
		enginetest.Run(t, e, c, strings.Fields(request)...)
	}
	batch.End(c)
	e.Unlock()
	expect(t, c, applying(3, "INCR a", "PERSIST a"), "+OK", "IMPORT END", "+OK")
	expect(t, other, "MGET a b d", "*3 $1 2 $-1 $-1", "DBSIZE", ":2")
}

// patient is a client that can wait for a key.
type patient struct{ engine.Client }

func (patient) Sleep(time.Time) {}
func (patient) Wake()           {}
func (patient) Gone() bool      { return false }

func TestWhoWaitedBeforeAnImportTakesNothing(t *testing.T) {
	e, _, c := primary()
	expect(t, e.NewSession(2, engine.Peer{}, patient{}), "BLPOP jobs 0", "")
	expect(t, c, "IMPORT BEGIN", "*0", applying(1, "RPUSH jobs a"), "+OK", "LLEN jobs", ":1")
	if n := e.Publish().Blocked; n != 0 {
		t.Errorf("%d clients wait", n)
	}
}

// Whether an import is under way shows in replies that name no import, and a failover may take it back.
func TestImportStateIsCommittedBeforeItShows(t *testing.T) {
	e, log, c := primary()
	for _, step := range []struct {
		change  string
		replies map[string]string
	}{
		{"IMPORT BEGIN", map[string]string{"SET k v": "-IMPORTING", "FUNCTION FLUSH": "-IMPORTING", "EVAL redis.call('del','k') 0": "-IMPORTING", "IMPORT STATUS": "*0", "IMPORT END": "-FENCED"}},
		{"IMPORT END", map[string]string{"DEL k": ":0", "FUNCTION FLUSH": "+OK", "IMPORT STATUS": "$-1", "IMPORT RESUME": "-NOIMPORT"}},
	} {
		log.Hold()
		change, _ := heldFor(t, e, c, strings.Fields(step.change)...)
		for request, want := range step.replies {
			if seq, reply := heldFor(t, e, client(e), strings.Fields(request)...); seq < change || change <= log.Committed() || !strings.HasPrefix(reply, want) {
				t.Errorf("%s after %s: %q waits for entry %d, want %q after entry %d", request, step.change, reply, seq, want, change)
			}
		}
		log.Release()
	}
}

// An import blocks or reopens writes to every key, so it needs read and write access to all of them.
func TestImportNeedsAllKeys(t *testing.T) {
	e, _, admin := primary()
	login := func(rules string) *engine.Session {
		c := client(e)
		expect(t, admin, "ACL SETUSER u reset on nopass "+rules, "+OK")
		expect(t, c, "AUTH u x", "+OK")
		return c
	}
	for _, rules := range []string{"~app:* +@write", "+@all", "%R~* +@all", "%W~* +@all", "~app:* +@all (~*)"} {
		refusedWith(t, login(rules), "NOPERM", "IMPORT BEGIN", "IMPORT BEGIN REPLACE")
		expect(t, admin, "IMPORT STATUS", "$-1", "IMPORT BEGIN", "*0")
		refusedWith(t, login(rules), "NOPERM", "IMPORT RESUME", "IMPORT END FORCE", applying(1))
		expect(t, admin, "IMPORT END", "+OK") // it is still the importer
	}
	if got := do(t, admin, "ACL LOG 1"); !strings.Contains(got, "reason $3 key $7 context $8 toplevel $6 object $1 *") {
		t.Errorf("ACL LOG: %s", got)
	}
	for _, rules := range []string{"~* +@write", "%RW~* +@all", "allkeys +import"} {
		expect(t, login(rules), "IMPORT BEGIN", "*0", applying(1), "+OK", "IMPORT END", "+OK")
	}
	c := login("~* +@all")
	expect(t, c, "IMPORT BEGIN", "*0")
	expect(t, admin, "ACL SETUSER u resetkeys ~app:*", "+OK")
	refusedWith(t, c, "NOPERM", applying(1))
	expect(t, admin, "ACL SETUSER u ~*", "+OK")
	refusedWith(t, c, "FENCED", applying(2))
}
