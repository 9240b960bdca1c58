package reconcile

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/jobs"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
)

// threeShards records which of its shards are due. Each has a snapshot at entry 10.
type threeShards struct{ maintained }

func (m threeShards) Maintain(_ context.Context, _ string, due func(Log, time.Duration) bool, _ func(string)) error {
	for shard := range 3 {
		*m.due = append(*m.due, due(Log{Known: true, Shard: shard, SnapshotSeq: 10}, time.Minute))
	}
	return nil
}

func TestSlowReplayOfAShardIsMaintainedAtOnce(t *testing.T) {
	t.Parallel()
	var due []bool
	w := newWorld(t)
	d := New(Config{Store: w, Fleet: worldFleet{w}, Shards: worldShards{w}, Snapshotter: threeShards{maintained{worldSnapshotter{w}, &due}}})
	d.jobs = jobs.NewRunner(t.Context(), 2)
	reports := []etcdfence.NodeInfo{{Shard: 0}, {Shard: 1, SlowReplayFrom: 11}, {Shard: 1, SlowReplayFrom: 1}, {Shard: 2, SlowReplayFrom: 10}}
	for _, nodes := range [][]etcdfence.NodeInfo{nil, reports, reports} {
		d.logOf(t.Context(), &Cluster{Name: "shop", Status: spec.ClusterStatus{ObservedVersion: 1}}, nil, day, slowReplaysOf(nodes), nil)
		d.jobs.Wait()
	}
	if !slices.Equal(due, []bool{false, false, false, false, true, false}) {
		t.Errorf("due: %v", due)
	}
}
