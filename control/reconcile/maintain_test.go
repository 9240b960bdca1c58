package reconcile

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/jobs"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// guarded runs a test in place of the shards' snapshots.
type guarded struct {
	maintained
	mayCleanUp func(context.Context) bool
	test       func(mayCleanUp func() bool)
}

func (g guarded) Guarded(may func(context.Context) bool) ShardedSnapshotter {
	g.mayCleanUp = may
	return g
}

func (g guarded) Maintain(ctx context.Context, _ string, _ func(Log, time.Duration) bool, _ func(string)) error {
	g.test(func() bool { return g.mayCleanUp == nil || g.mayCleanUp(ctx) })
	return nil
}

func TestRestoreDuringAShardsSnapshotPostponesTheCleanUp(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w, restored := newWorld(t), false
		var answers []bool
		d := New(Config{Store: w, Shards: begun{worldShards{w}, &restored}, Snapshotter: guarded{test: func(mayCleanUp func() bool) {
			answers = append(answers, mayCleanUp())
			second := shop()
			second.Name, second.RestoreFrom = "second", "shop"
			w.ask(second, "restore")
			answers = append(answers, mayCleanUp())
			restored = true
			answers = append(answers, mayCleanUp())
		}}})
		d.jobs = jobs.NewRunner(t.Context(), 1)
		d.maintain(&Cluster{Name: "shop"}, day, nil)
		if d.jobs.Wait(); !slices.Equal(answers, []bool{true, false, true}) {
			t.Errorf("before, during and after the restore: %v", answers)
		}
	})
}
