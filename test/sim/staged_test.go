package sim

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// scenes arrange the events in which one guard matters. Each is listed under the variant that removes its
// guard, and returns the damage that it saw.
var scenes = map[broken.Variant]func(*scene) error{
	broken.EarlyReply:         uncommittedWrite,
	broken.DirtyRead:          readOfUncommittedWrite,
	broken.KeptDirty:          termEndsBeforeTheCommit,
	broken.KeptBySeq:          overtakenWhileKept,
	broken.UnreadTail:         crashAfterTheLastWrite,
	broken.OldLogTrusted:      replicaHasTheLastCopy,
	broken.JoinedRequest:      writeBetweenFreshReads,
	broken.PlainAppend:        appendOfADeadPrimary,
	broken.AnyPredecessor:     replacedPredecessor,
	broken.GapRetried:         lostPredecessor,
	broken.LateAnswerBelieved: retryAfterTrim,
	broken.UncountedFlights:   flightsFillTheHead,
	broken.UnawaitedMemory:    busyQueue,
}

// stagedElsewhere names the test, in a package's broken_test.go, of each variant that needs no scene: it shows
// without a whole node, or has scenarios of its own.
var stagedElsewhere = map[broken.Variant]struct{ pkg, test string }{
	broken.UnorderedAppend:  {"etcdfence", "TestBrokenAppendGuardsFailTheModel"},
	broken.LeaseFromAnswer:  {"etcdfence", "TestBrokenLeaseFromAnswer"},
	broken.LeaseIgnored:     {"etcdfence", "TestBrokenLeaseIgnored"},
	broken.LeaseEndTrusted:  {"etcdfence", "TestBrokenLeaseEndTrusted"},
	broken.UnboundedHead:    {"etcdfence", "TestBrokenUnboundedHead"},
	broken.UnfairGate:       {"test/sim", "TestBrokenWaitsAreFound"},
	broken.AbandonedRuns:    {"test/sim", "TestBrokenWaitsAreFound"},
	broken.HeldPopTimesOut:  {"test/sim", "TestBrokenWaitsAreFound"},
	broken.RelativeExpiry:   {"data/command", "TestBrokenRelativeExpiry"},
	broken.TrimFirst:        {"s3segments", "TestBrokenTrimFirst"},
	broken.ShortSnapshot:    {"snapshot", "TestBrokenShortSnapshot"},
	broken.SplitTransaction: {"wal", "TestBrokenSplitTransaction"},
	broken.NewerFormat:      {"wal", "TestBrokenNewerFormat"},
}

// With all guards in place, no scene sees damage. TestBrokenVariantsAreFound is the converse.
func TestGuardScenarios(t *testing.T) {
	for guard, scenario := range scenes {
		t.Run(string(guard), func(t *testing.T) {
			if err := stage(t, scenario); err != nil {
				t.Error(err)
			}
		})
	}
}

// CI runs no random search for variants, so each needs a test that finds it every time.
func TestEveryVariantIsStaged(t *testing.T) {
	for _, v := range broken.All() {
		if v.Variant.Sharded() || v.Regional() {
			continue // the enumerations in packages migration and pairing fail for any of these that they miss
		}
		if _, resumes := resumeScenarios()[v.Variant]; resumes || scenes[v.Variant] != nil {
			continue
		}
		at, listed := stagedElsewhere[v.Variant]
		if !listed {
			t.Errorf("%s has no staged scenario: add one to scenes", v.Variant)
			continue
		}
		text, err := os.ReadFile(filepath.Join(testenv.Root(t), at.pkg, "broken_test.go"))
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(text), "\nfunc "+at.test+"(") {
			t.Errorf("%s: package %s has no %s", v.Variant, at.pkg, at.test)
		}
	}
}
