package engine_test

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
	"github.com/redoubtdb/redoubt/test/bubble"
)

func stopWrites(t *testing.T, c *engine.Session, id string) {
	t.Helper()
	if got := do(t, c, "EXPORT STOP "+id+" 5000"); !strings.Contains(got, `"id":"`+id) {
		t.Fatalf("EXPORT STOP: %q", got)
	}
}

func TestExportStopExpiresAtTheNextPrimaryUnlessCommitted(t *testing.T) {
	for _, committed := range []bool{false, true} {
		bubble.Test(t, func(t *testing.T) {
			_, log, c := primary()
			expect(t, c, "SET brief v PX 1000", "+OK")
			if stopWrites(t, c, "a"); committed {
				expect(t, c, "EXPORT COMMIT a host:1 history", "+OK")
			}
			next := engine.New(engine.Config{})
			if err := log.Follow(next); err != nil {
				t.Fatal(err)
			}
			nextLog := enginetest.Lead(next)
			var expiry sync.WaitGroup
			expiry.Go(func() { next.ExpireLoop(t.Context()) })
			t.Cleanup(expiry.Wait)
			c = client(next)

			time.Sleep(4 * time.Second)
			refusedWith(t, c, "EXPORTING", "SET k v")
			time.Sleep(2 * time.Second)
			want := "IMPORT END, DEL brief"
			if committed {
				want = ""
			}
			if got := strings.Join(nextLog.Units(0), ", "); got != want {
				t.Errorf("the log has %q, want %q", got, want)
			}
			if committed {
				refusedWith(t, c, "EXPORTING", "SET k v")
			} else {
				refusedWith(t, c, "NOEXPORT", "EXPORT COMMIT a host:1 history")
				expect(t, c, "SET k v", "+OK")
			}
		})
	}
}

func TestWhatEndsAnExportStop(t *testing.T) {
	e, _, c := primary()
	expect(t, c, "SET k v", "+OK", "EXPORT STATUS", "$-1", "EXPORT RESUME", ":0")
	refusedWith(t, c, "syntax", "EXPORT STOP a 0", "EXPORT STOP a 9223372036854775807", "EXPORT RESUME ID", "EXPORT RESUME NOW")

	queued := client(e)
	expect(t, queued, "MULTI", "+OK", "DEL k", "+QUEUED")
	stopWrites(t, c, "a")
	refusedWith(t, queued, "EXPORTING", "EXEC")
	refusedWith(t, c, "EXPORTING", "DEL k", "EVAL redis.call('del','k') 0", "IMPORT BEGIN REPLACE", "IMPORT BEGIN KEEP", "LIVERESTORE BEGIN r 1 plan")
	refusedWith(t, c, "NOIMPORT", "IMPORT RESUME", "IMPORT RESUME REPLACE", "IMPORT APPLY s 1 1 FLUSHALL",
		"IMPORT READ 0 DUMP k", "IMPORT END", "IMPORT END FORCE")
	expect(t, c, "IMPORT STATUS", "$-1", "EXISTS k", ":1", "EXPORT RESUME", ":1", "SET k v", "+OK")

	stopWrites(t, c, "a")
	stopWrites(t, c, "b")
	refusedWith(t, c, "NOEXPORT", "EXPORT COMMIT a host:1 history", "EXPORT RESUME ID a")
	expect(t, c, "EXPORT COMMIT b host:1 history", "+OK", "EXPORT RESUME ID b", ":1")

	stopWrites(t, c, "c")
	expect(t, c, "EXPORT COMMIT c host:1 history", "+OK")
	stopWrites(t, c, "d")
	refusedWith(t, c, "PROMOTED", "EXPORT RESUME", "EXPORT RESUME ID d", "EXPORT COMMIT d host:2 history")
	tenant := client(e)
	expect(t, tenant, "ACL SETUSER tenant on nopass ~a* +@all", "+OK", "AUTH tenant x", "+OK")
	refusedWith(t, tenant, "NOPERM", "EXPORT RESUME FORCE", "EXPORT STOP e 1")
	expect(t, c, "EXPORT RESUME FORCE", ":1", "SET k v", "+OK")

	expect(t, c, "IMPORT BEGIN KEEP", "*0", "EXPORT RESUME FORCE", ":0")
	refusedWith(t, c, "syntax", "IMPORT APPLY export: 1")
	refusedWith(t, c, "an import is running", "EXPORT STOP a 1")
	refusedWith(t, c, "IMPORTING", "SET k v")
}
