package describe

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/snapshot"
)

// A node keeps accepting writes after its memory was saved, so that snapshot proves nothing about later ones.
func TestRecoveryFromSavedMemoryMayHaveLostWrites(t *testing.T) {
	got := describeRecovery(&snapshot.Recovered{Snapshot: "saved", Digest: "ab", FromNode: true}, false)
	if strings.Contains(got, "every write") || !strings.Contains(got, "If writes were acknowledged after that entry, they are lost.") {
		t.Error(got)
	}
}
