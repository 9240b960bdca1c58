package reconcile

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// bucket is an Inventory. The world's lock guards its fields.
type bucket struct {
	worldSnapshotter
	prior          bool
	outage, locate error
}

func (b *bucket) For(...Snapshot) Snapshotter { return b }

func (b *bucket) HasData(context.Context, string) (bool, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.prior || b.shards[0].initialized, b.outage
}

func (b *bucket) Locate(_ context.Context, s Snapshot) ([]string, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return s.Status.URIs, b.locate
}

func (b *bucket) change(do func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	do()
	b.tell("clusters/shop")
}

func driveWithBucket(t *testing.T) *bucket {
	b := &bucket{worldSnapshotter: worldSnapshotter{newWorld(t)}}
	_, stop := b.driveWith(b)
	t.Cleanup(func() { _ = stop() })
	return b
}

func TestFailedCreationNeverDeletesPriorData(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ prior, fails, recovers, legacy, purged bool }{
		"new":                          {purged: true},
		"new, failed":                  {fails: true, purged: true},
		"adopted":                      {prior: true, purged: true},
		"failed":                       {prior: true, fails: true},
		"failed, then available":       {prior: true, fails: true, recovers: true},
		"failed in an earlier version": {prior: true, fails: true, legacy: true},
		"running in an earlier one":    {prior: true, legacy: true, purged: true},
	} {
		bubble.Test(t, func(t *testing.T) {
			b, asked := driveWithBucket(t), shop()
			b.change(func() { b.prior, b.outage = c.prior, errors.New("S3 is down") })
			if c.fails {
				asked.SnapshotURIs = []string{"s3://broken.rdb"}
			}
			b.ask(asked, "create")
			b.pass("the outage", 10, func() bool { return strings.Contains(b.clusters["shop"].Status.Reason, "S3 is down") })
			b.change(func() { b.outage = nil })
			b.pass("creation", 200, func() bool { return b.ops[0].State == OpDone || b.ops[0].State == OpFailed })
			if c.recovers {
				b.change(func() { b.shards[0].initialized = true })
				b.pass("recovery", 200, b.settled("shop"))
			}
			synctest.Wait()
			b.change(func() {
				if b.clusters["shop"].Deleting = (&Deleting{}); c.legacy {
					b.clusters["shop"].Status.DataOrigin = ""
				}
			})
			b.pass("deletion", 300, func() bool { return len(b.clusters) == 0 })
			if purged := len(b.purged) > 0; purged != c.purged {
				t.Errorf("%s: purged is %v", name, purged)
			}
		})
	}
}

func TestLostFinalSnapshotKeepsTheDataUntilItsFilesReturn(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		b := driveWithBucket(t)
		is := func(phase spec.Phase) func() bool {
			return func() bool { return b.snapshots["last"] != nil && b.snapshots["last"].Status.Status == phase }
		}
		b.ask(shop(), "create")
		b.pass("creation", 200, b.settled("shop"))
		b.change(func() { b.locate, b.clusters["shop"].Deleting = ErrSnapshotLost, &Deleting{FinalSnapshotName: "last"} })
		b.pass("the loss", 100, is(spec.Failed))
		if len(b.purged) > 0 {
			t.Fatal("the data was deleted without a final snapshot")
		}
		b.change(func() { b.locate = nil })
		b.pass("deletion", 400, func() bool { return len(b.clusters) == 0 })

		b.change(func() { b.locate = errors.New("S3 is down") })
		seconds := 0
		b.pass("an outage, which is no loss", 400, func() bool { seconds++; return seconds == 400 && is(spec.Available)() })
		b.change(func() { b.locate = ErrSnapshotLost })
		b.pass("the periodic check", 301, is(spec.Failed))
		if want := keySnapshots + "last Snapshot: snapshot last has failed: " + ErrSnapshotLost.Error(); !slices.Contains(b.events, want) {
			t.Errorf("no event %q in %q", want, b.events)
		}
	})
}
