package reconcile

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/test/bubble"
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
		"after a long deletion":    {unset, now.AddDate(0, 0, 7), false},
		"set by an older leader":   {func(in *SnapshotInput) { in.Snapshot.Status.CreatedAt = now.AddDate(0, 0, -1) }, now.AddDate(0, 0, 6), false},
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

func TestTemporarySnapshotIsRemovedAfterAWeek(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.resync = time.Minute // a week is long
		_, stop := w.driveWith(&bucket{worldSnapshotter: worldSnapshotter{w}})
		defer func() { _ = stop() }()
		w.deleteWithTemporarySnapshot()
		w.pass("deletion", 300, func() bool { return len(w.clusters) == 0 })
		time.Sleep(7*24*time.Hour - time.Minute)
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

// sealingSnapshotter notes a request to encrypt a snapshot as the log is.
type sealingSnapshotter struct {
	worldSnapshotter
	asked *Encryption
}

func (s sealingSnapshotter) Encrypted(e Encryption) Snapshotter {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e.SnapshotIfLog {
		*s.asked = e
	}
	return s
}

func TestFinalSnapshotKeepsEncryptionAndParameters(t *testing.T) {
	t.Parallel()
	for _, temporary := range []bool{true, false} {
		bubble.Test(t, func(t *testing.T) {
			w, asked := newWorld(t), new(Encryption)
			w.groups["json"] = map[string]string{"module-dialect": "valkey", "timeout": "1"}
			_, stop := w.driveWith(sealingSnapshotter{worldSnapshotter{w}, asked})
			defer func() { _ = stop() }()
			w.deleteWithTemporarySnapshot()
			w.mu.Lock()
			c := &w.clusters["shop"].Spec
			c.KMSKeyARN, c.ParameterGroupName, c.Parameters = "file:/key", "json", map[string]string{"timeout": "5"}
			w.snapshots["last"].Temporary = temporary
			w.mu.Unlock()
			w.pass("deletion", 300, func() bool { return len(w.clusters) == 0 })

			w.mu.Lock()
			defer w.mu.Unlock()
			st := w.snapshots["last"].Status
			if asked.SnapshotIfLog != temporary || st.ClusterConfiguration.EncryptSnapshots != temporary {
				t.Errorf("temporary %v: created with %+v, and recorded as %+v", temporary, asked, st.ClusterConfiguration)
			}
			if got := fmt.Sprint(st.Parameters); got != "map[module-dialect:valkey timeout:5]" {
				t.Errorf("the recorded parameters: %s", got)
			}
		})
	}
}
