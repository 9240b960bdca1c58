package reconcile

import (
	"context"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/test/bubble"
)

func TestTemporarySnapshotExpiry(t *testing.T) {
	now := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	unset := func(in *SnapshotInput) { in.Snapshot.Status.ExpiresAt = time.Time{} }
	for name, c := range map[string]struct {
		change  func(*SnapshotInput)
		at      time.Time
		expires bool
	}{
		"due":                      {func(*SnapshotInput) {}, now, true},
		"its name is in use again": {func(in *SnapshotInput) { in.Cluster = &Cluster{} }, now, true},
		"not yet due":              {func(in *SnapshotInput) { in.Now = now.Add(-time.Second) }, now, false},
		"being restored":           {func(in *SnapshotInput) { in.Restoring = true }, now, false},
		"no longer temporary":      {func(in *SnapshotInput) { in.Snapshot.Temporary = false }, time.Time{}, false},
		"after a long deletion":    {unset, now.Add(24 * time.Hour), false},
		"during the deletion": {func(in *SnapshotInput) {
			unset(in)
			in.Cluster = &Cluster{Deleting: &Deleting{FinalSnapshotName: "last"}}
		}, time.Time{}, false},
	} {
		status := spec.SnapshotStatus{Status: spec.Available, CreatedAt: now.AddDate(0, 0, -7), ExpiresAt: now}
		in := SnapshotInput{Now: now, Snapshot: Snapshot{Name: "last", Temporary: true, Status: status}}
		c.change(&in)
		if d := DecideSnapshot(in); d.Expire != c.expires || !d.Status.ExpiresAt.Equal(c.at) {
			t.Errorf("%s: %+v", name, d)
		}
	}
}

// deleteWithTemporarySnapshot creates shop, and then requests its deletion as the API does.
func (w *world) deleteWithTemporarySnapshot() {
	w.ask(shop(), "create")
	w.pass("creation", 200, w.settled("shop"))
	w.mu.Lock()
	defer w.mu.Unlock()
	w.clusters["shop"].Deleting = &Deleting{FinalSnapshotName: "last"}
	w.snapshots["last"] = &Snapshot{Name: "last", Temporary: true, Status: spec.SnapshotStatus{Status: spec.Creating, Source: spec.Manual, ClusterName: "shop"}}
	w.tell("clusters/shop")
	w.tell("snapshots/last")
}

func TestTemporarySnapshotIsRemovedAfterADay(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		w := driveWithBucket(t).world
		w.deleteWithTemporarySnapshot()
		w.pass("deletion", 300, func() bool { return len(w.clusters) == 0 })
		time.Sleep(24*time.Hour - time.Minute)
		w.pass("the snapshot is kept", 1, func() bool { return w.snapshots["last"] != nil })
		w.pass("its expiry", 180, func() bool { return w.snapshots["last"] == nil && len(w.removed) == 1 })
	})
}

// hangingSnapshotter never completes a snapshot, and is slow to stop.
type hangingSnapshotter struct{ worldSnapshotter }

func (h hangingSnapshotter) Create(ctx context.Context, _, _ string, _ func(string)) (spec.SnapshotStatus, error) {
	<-ctx.Done()
	time.Sleep(10 * time.Second)
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.purged) > 0 {
		h.t.Errorf("the data was purged while the snapshot's job was running")
	}
	return spec.SnapshotStatus{}, ctx.Err()
}

func TestTemporarySnapshotIsCanceled(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t)
		_, stop := w.driveWith(hangingSnapshotter{worldSnapshotter{w}})
		defer func() { _ = stop() }()
		w.deleteWithTemporarySnapshot()
		w.pass("the snapshot begins", 100, func() bool { return w.snapshots["last"].Status.ClusterConfiguration != nil })
		w.mu.Lock()
		w.clusters["shop"].Deleting, w.snapshots["last"].Deleting = &Deleting{}, true
		w.tell("clusters/shop")
		w.tell("snapshots/last")
		w.mu.Unlock()
		w.pass("deletion", 100, func() bool { return len(w.clusters) == 0 && len(w.snapshots) == 0 })
	})
}

func TestDeletionOfAProtectedClusterFails(t *testing.T) {
	in := scene(1, func(in *Input) {
		in.Cluster.Spec.DeletionProtection = new(true)
		in.Operations = []Operation{
			{ID: "by an older API", Kind: "delete", State: OpPending, Version: in.Cluster.Version},
			{ID: "after a later update", Kind: "delete", State: OpPending, Version: in.Cluster.Version + 1},
		}
	})
	if got := Decide(in).Operations; len(got) != 1 || got[0].ID != "by an older API" || got[0].State != OpFailed {
		t.Errorf("changed operations: %+v", got)
	}
}
