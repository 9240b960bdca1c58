package node

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

// sealedShard returns a primary whose only write is sealed, and whose next periodic check of the log is minutes away.
func (s simulated) sealedShard(scrubRate int64, masterKeys ...string) (n *Node, stop func()) {
	cfg := s.config("n1")
	cfg.Snapshots.ScrubRate, cfg.EncryptionKeys = scrubRate, masterKeys
	n, stop = beginNode(s.t, cfg)
	waitRole(s.t, n, RolePrimary)
	s.ask(n, "SET counter 41")
	time.Sleep(20 * time.Minute) // of virtual time
	awaitLogCheck(n)
	return n, stop
}

func vitalsOf(n *Node) *insight.Vitals { return n.reportStatus(insight.Question{Vitals: true}).Vitals }

func awaitLogCheck(n *Node) {
	for vitalsOf(n).SinceLogCheck > 2*time.Second {
		time.Sleep(time.Second)
	}
}

func (s simulated) deleteObjects(prefix string) {
	s.t.Helper()
	store := s.config("operator").Store
	var keys []string
	err := store.List(s.t.Context(), prefix, func(o s3segments.ObjectInfo) error {
		keys = append(keys, o.Key)
		return nil
	})
	if err := errors.Join(err, store.Delete(s.t.Context(), keys...)); err != nil || len(keys) == 0 {
		s.t.Fatalf("deleted %v: %v", keys, err)
	}
}

func TestOutageLastsUntilTheLogIsChecked(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		n, _ := s.sealedShard(0)
		s.deleteObjects("shards/0000/segments/")
		heal := s.world.Fabric.Add(fabric.Rule{To: mems3.Host, Effect: fabric.Refuse})
		if _, err := n.segments.List(t.Context()); err == nil {
			t.Fatal("the bucket answers")
		}
		heal()
		if _, err := n.segments.List(t.Context()); err != nil {
			t.Fatal(err)
		}

		infoSealedLog(func(name string, value any) {
			if name == "sealed_log" && value == "ok" {
				t.Error("INFO gives the all-clear before the check")
			}
		}, n, n.leading.Load())
		for ended := time.Now(); ; time.Sleep(10 * time.Millisecond) {
			v := vitalsOf(n)
			if v.MissingEntries > 0 {
				break
			}
			if v.StoreError == "" || time.Since(ended) > 5*time.Second {
				t.Fatalf("%v after the outage: %+v", time.Since(ended), v)
			}
		}
		if v := vitalsOf(n); v.StoreError != "" {
			t.Errorf("after the check: %s", v.StoreError)
		}
	})
}

func TestVitalsSayHowOldTheLogCheckIs(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		n, _ := s.sealedShard(0)
		const idle = 10 * time.Second
		time.Sleep(idle)
		if age := vitalsOf(n).SinceLogCheck; age < idle {
			t.Errorf("after %v without a check, its age is %v", idle, age)
		}
	})
}

func TestScrubRecordsTheGapThatItMakesUpFor(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		n, _ := s.sealedShard(scrub.DefaultRate)
		s.deleteObjects("shards/0000/segments/")
		if err := n.scrubbing.scrubber.Replace(t.Context()); err != nil {
			t.Fatal(err)
		}
		if gap, err := n.shard.Gap(t.Context()); err != nil || gap == nil {
			t.Errorf("the snapshot would hide the loss: %+v, %v", gap, err)
		}
	})
}

func TestHealthCheckCanAskForALogCheck(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		n, _ := s.sealedShard(0)
		s.deleteObjects("shards/0000/segments/")
		n.reportStatus(insight.Question{CheckLog: true})
		time.Sleep(2 * logCheckMin)
		if v := vitalsOf(n); v.MissingEntries == 0 {
			t.Errorf("%+v", v)
		}
	})
}

func TestStandbyLeavesALossToItsMirror(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		n, _ := s.sealedShard(scrub.DefaultRate)
		if err := n.region.modes().End(t.Context(), 1, "other"); err != nil {
			t.Fatal(err)
		}
		awaitTrue(t, "a read-only term", func() bool {
			p := n.leading.Load()
			return p != nil && p.standby
		})
		s.deleteObjects("shards/0000/segments/")
		n.reportStatus(insight.Question{CheckLog: true})
		time.Sleep(15 * time.Second)

		gap, err := n.shard.Gap(t.Context())
		if v := vitalsOf(n); err != nil || gap != nil || v.MissingEntries == 0 {
			t.Errorf("%d entries are missing, and the gap is %+v, %v", v.MissingEntries, gap, err)
		}
	})
}

func TestEmptiedBucketIsRefilledFromMemory(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		n, stop := s.sealedShard(scrub.DefaultRate)
		s.deleteObjects("shards/")
		time.Sleep(ownerCheckEvery + 15*time.Second)
		if v := vitalsOf(n); v.MissingEntries > 0 || !n.leading.Load().measure().Gap {
			t.Fatalf("the loss was not both noticed and made up for: %+v", v)
		}
		stop()

		n = s.start(nil)
		if got := s.ask(n, "INCR counter"); !strings.HasPrefix(got, ":42") {
			t.Errorf("after the restart: %q", got)
		}
		awaitTrue(t, "the new primary to report the gap", func() bool { return n.leading.Load().measure().Gap })
		gap, err := n.shard.Gap(t.Context())
		if err != nil || gap == nil || gap.First != 1 {
			t.Fatalf("%+v, %v", gap, err)
		}
		if err := n.shard.AcknowledgeGap(t.Context(), etcdfence.Gap{First: 1}); !errors.Is(err, etcdfence.ErrGapChanged) {
			t.Fatalf("the acknowledgement of a smaller gap: %v", err)
		}
		if err := n.shard.AcknowledgeGap(t.Context(), *gap); err != nil {
			t.Fatal(err)
		}
		time.Sleep(logCheckMax + 2*logCheckMin)
		if n.leading.Load().measure().Gap {
			t.Error("the gap is still reported")
		}
	})
}

func TestDataKeyIsBackBeforeTheMemoryIsSaved(t *testing.T) {
	master := keytest.File(t)
	simulate(t, func(t *testing.T, s simulated) {
		n, _ := s.sealedShard(scrub.DefaultRate, master)
		s.deleteObjects("shards/")
		awaitTrue(t, "the request for a snapshot", func() bool {
			n.reportStatus(insight.Question{CheckLog: true})
			record, err := n.shard.Repair(t.Context())
			return err == nil && record.Request.Action == etcdfence.PublishSnapshot
		})
		if _, err := n.store.Get(t.Context(), bucketkeys.DataKey(0, 1)); err != nil {
			t.Errorf("the data key: %v", err)
		}
	})
}

func TestLossLastsUntilTheDataKeyIsBack(t *testing.T) {
	master, key := keytest.File(t), bucketkeys.DataKey(0, 1)
	simulate(t, func(t *testing.T, s simulated) {
		n, _ := s.sealedShard(scrub.DefaultRate, master)
		s.deleteObjects("shards/")
		// The primary never overwrites an object, so this keeps it from storing the key.
		if err := n.store.Put(t.Context(), key, []byte("in the way"), s3segments.PutOptions{}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(ownerCheckEvery + 2*logCheckMax)
		if loss, err := openChecker(n).Look(t.Context(), n.leading.Load().sealedSeq()); loss != nil || err != nil {
			t.Fatalf("the memory was not saved: %v, %v", loss, err)
		}
		if vitalsOf(n).MissingEntries == 0 {
			t.Error("the loss has ended without the data key")
		}

		s.deleteObjects(key)
		time.Sleep(logCheckMax + logCheckMin)
		if _, err := n.store.Get(t.Context(), key); err != nil || vitalsOf(n).MissingEntries > 0 {
			t.Errorf("%+v, the data key: %v", vitalsOf(n), err)
		}
	})
}
