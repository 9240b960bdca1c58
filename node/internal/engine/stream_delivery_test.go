package engine_test

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/storage/level"
)

// A duplicate is not acknowledged before its original is committed, which a failover may still discard.
func TestDuplicateWaitsForItsOriginal(t *testing.T) {
	e, log, c := primary()
	e.HeardLevel(level.StreamDelivery)
	log.Hold()
	add := strings.Fields("XADD s IDMP p i * f v")
	original, id := heldFor(t, e, c, add...)
	if seq, reply := heldFor(t, e, client(e), add...); reply != id || seq != original || original <= log.Committed() {
		t.Errorf("%q waits for entry %d; the original %q for entry %d", reply, seq, id, original)
	}
}

// An import is refused before any of its commands runs, so that it can resume after an upgrade.
func TestImportBeyondTheLevelChangesNothing(t *testing.T) {
	e, _, c := primary()
	e.HeardLevel(level.StreamDelivery - 1)
	do(t, c, "IMPORT BEGIN")
	if got := do(t, c, "IMPORT APPLY source 1 3 SET k v 8 XADD s IDMP p i 1-1 f v"); !strings.Contains(got, "needs all nodes") {
		t.Error(got)
	}
	expect(t, c, "DBSIZE", ":0")
}
