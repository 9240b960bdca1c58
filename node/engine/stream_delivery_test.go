package engine_test

import (
	"strings"
	"testing"
)

// A duplicate is not acknowledged before its original is committed, which a failover may still discard.
func TestDuplicateWaitsForItsOriginal(t *testing.T) {
	e, log, c := primary()
	log.Hold()
	add := strings.Fields("XADD s IDMP p i * f v")
	original, id := heldFor(t, e, c, add...)
	if seq, reply := heldFor(t, e, client(e), add...); reply != id || seq != original || original <= log.Committed() {
		t.Errorf("%q waits for entry %d; the original %q for entry %d", reply, seq, id, original)
	}
}
