package node

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/ops/snapshotter"
	"github.com/redoubtdb/redoubt/snapshot"
)

func TestSnapshotBySegmentCount(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		const limit = 8
		cfg := s.config("n1")
		cfg.Snapshots = SnapshotConfig{Program: "unused", LogPercentage: DefaultLogPercentage, MinLog: DefaultMinLog, Segments: limit, Keep: 2}
		n, err := New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		var earliest atomic.Int64
		earliest.Store(limit)
		repo := snapshot.Open(n.store, cfg.Cluster, snapshot.Options{Logger: n.log})
		n.snapshotter.FreeMemory = func() int64 { return 1 << 30 }
		n.snapshotter.RunChild = func(ctx context.Context, _ *etcdfence.Snapshotter, _ int64, _ snapshotter.Dump) error {
			d, err := repo.Distance(ctx, 0)
			if err != nil {
				return err
			}
			earliest.Store(min(earliest.Load(), int64(d.Segments)))
			_, err = repo.Create(ctx, snapshot.CreateOptions{
				Name: snapshot.AutomaticName(0, time.Now()), TempDir: t.TempDir(), Shards: []snapshot.Source{{Slots: "0-16383", Head: n.shard}},
			})
			return err
		}
		runUntilStop(t, n)
		waitRole(t, n, RolePrimary)
		c := talk(t, n)
		// write seals so many segments, and returns how many are then after the newest snapshot.
		write := func(segments int) int {
			for range segments {
				c.Get("INCR k")
				time.Sleep(n.cfg.SegmentAge + time.Second)
			}
			d, err := repo.Distance(t.Context(), 0)
			if err != nil {
				t.Fatal(err)
			}
			return d.Segments
		}
		late := int(snapshotter.RecheckAfter/n.cfg.SegmentAge) + 1
		for range 3 * limit {
			if got := write(1); got > limit+late {
				t.Fatalf("%d segments after the newest snapshot", got)
			}
		}
		made := n.snapshotter.Completed()
		if made < 2 || earliest.Load() < limit {
			t.Errorf("%d snapshots, one of them after %d segments", made, earliest.Load())
		}
		c.Expect([2]string{"CONFIG SET auto-aof-rewrite-percentage 0", "+OK"})
		if got := write(2 * limit); got < 2*limit {
			t.Errorf("%d segments after the newest snapshot, though automatic snapshots are disabled", got)
		}
	})
}
