package reconcile

import (
	"context"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/jobs"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// withSettledShop runs a test with a driver that makes only the passes that the test asks for.
func withSettledShop(t *testing.T, test func(*testing.T, *world, *Driver)) {
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t)
		first, stop := w.drive()
		w.ask(shop(), "create")
		w.pass("creation", 200, w.settled("shop"))
		_ = stop() // returns the cancellation
		d := New(first.cfg)
		defer d.queue.close()
		d.jobs = jobs.NewRunner(t.Context(), 1)
		t.Cleanup(d.jobs.Wait)
		mustPass(t, d, keyCluster+"shop")
		test(t, w, d)
	})
}

func mustPass(t *testing.T, d *Driver, key string) {
	t.Helper()
	if _, err := d.pass(t.Context(), key); err != nil {
		t.Fatal(err)
	}
}

// The shared reads are of another history, as after a restore of etcd that nothing has reported.
func TestSharedReadsCauseNoAction(t *testing.T) {
	withSettledShop(t, func(t *testing.T, w *world, d *Driver) {
		kept := Snapshot{Name: "kept", Status: spec.SnapshotStatus{ClusterName: "shop", Status: spec.Available, Source: spec.Manual, CreatedAt: time.Now()}}
		w.snapshots[kept.Name] = new(kept)
		d.shared.outdate()
		mustPass(t, d, keyCluster+"shop")
		d.shared.outdate()
		writes, events := w.writes, len(w.events)
		kept.Deleting = true
		for _, c := range []struct {
			name, key string
			falsify   func()
		}{
			{"no nodes", keyCluster + "shop", func() { d.shared.view.Load().value.Assigned = nil }},
			{"no hosts", keyCluster + "shop", func() { d.shared.view.Load().value.Hosts = nil }},
			{"a deletion", keySnapshots + kept.Name, func() { d.shared.snapshots.Load().value = []Snapshot{kept} }},
		} {
			mustPass(t, d, keyCluster+"shop")
			c.falsify()
			if mustPass(t, d, c.key); w.writes != writes || len(w.events) != events {
				t.Fatalf("%s: %d writes, and the events %q", c.name, w.writes-writes, w.events[events:])
			}
		}
	})
}

type countedFleet struct {
	Fleet
	reads int
}

func (f *countedFleet) View(ctx context.Context) (View, error) {
	f.reads++
	return f.Fleet.View(ctx)
}

func TestReadIsSharedUntilAChangeOrItsExpiry(t *testing.T) {
	withSettledShop(t, func(t *testing.T, _ *world, d *Driver) {
		hosts := &countedFleet{Fleet: d.cfg.Fleet}
		d.cfg.Fleet = hosts
		for i, outdate := range []func(){d.all, func() { d.changed("operations/1") }, func() { time.Sleep(shareFor) }} {
			outdate()
			for range 3 {
				mustPass(t, d, keyCluster+"shop")
			}
			if hosts.reads != i+1 {
				t.Fatalf("%d reads after step %d", hosts.reads, i)
			}
		}
	})
}
