package reconcile

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/jobs"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/bubble"
)

func TestDecideRetention(t *testing.T) {
	with := func(retention time.Duration, grown int64, spare string, hours ...time.Duration) Input {
		return scene(0, func(in *Input) {
			in.Cluster.Created = noon.Add(-9 * day)
			in.Retention, in.Log, in.Past.Spare = retention, Log{Known: true, Bytes: grown}, strings.Fields(spare)
			for i, h := range hours {
				in.Snapshots = append(in.Snapshots, Snapshot{Name: string(rune('a' + i)),
					Status: spec.SnapshotStatus{Status: spec.Available, Source: spec.System, CreatedAt: noon.Add(-h * time.Hour)}})
			}
		})
	}
	sharded := func(in Input) Input {
		in.Log = Log{Sharded: true}
		return in
	}
	for name, c := range map[string]struct {
		in   Input
		want []string
	}{
		"the first":                             {with(day, 1, ""), []string{"system snapshot"}},
		"one a day":                             {with(day, 1, "", 24), []string{"system snapshot"}},
		"no more":                               {with(day, 1, "", 23), nil},
		"none of an idle cluster":               {with(day, 0, "", 99), nil},
		"none without a retention":              {with(0, 1, "", 99), nil},
		"only spare ones go":                    {with(day, 1, "b c d", 30, 3, 2, 1), []string{"delete snapshot b"}},
		"a sharded cluster keeps only its base": {sharded(with(0, 1, "b", 99, 2, 1)), []string{"delete snapshot b"}},
		"none goes while that is unknown":       {with(day, 1, "", 30, 3, 2, 1), nil},
	} {
		t.Run(name, func(t *testing.T) { compare(t, Decide(c.in), c.want, "-") })
	}
}

// begun are shards that all have begun, or none.
type begun struct {
	worldShards
	yes *bool
}

func (b begun) State(context.Context, string, int) (etcdfence.State, error) {
	return etcdfence.State{Initialized: *b.yes}, nil
}

func TestSourceOutlivesItsRestore(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		w, restored := newWorld(t), false
		d := New(Config{Store: w, Fleet: worldFleet{w}, Shards: begun{worldShards{w}, &restored}, Snapshotter: worldSnapshotter{w}})
		d.jobs = jobs.NewRunner(t.Context(), 2)
		second := shop()
		second.Name, second.RestoreFrom = "second", "shop"
		w.ask(shop(), "create")
		w.ask(second, "restore")
		old := Snapshot{Name: "old", Status: spec.SnapshotStatus{ClusterName: "shop"}}
		for want := range 2 {
			d.startJob(w.clusters["shop"], StartJob{Key: "purge", Kind: PurgeCluster})
			_, err := d.carryOutSnapshot(t.Context(), SnapshotInput{Snapshot: old}, SnapshotDecision{Status: old.Status, Start: &StartJob{Key: "remove", Kind: RemoveSnapshot}})
			d.jobs.Wait()
			if err != nil || len(w.purged) != want || len(w.removed) != want {
				t.Errorf("restored: %t; purged %q, removed %q, %v", restored, w.purged, w.removed, err)
			}
			restored = true
		}
	})
}

// maintained is a sharded cluster that records whether a short log is due at the ages of an hour and a day.
type maintained struct {
	worldSnapshotter
	due *[]bool
}

func (maintained) Log(context.Context, string) (Log, error) { return Log{Sharded: true}, nil }

func (maintained) InitializeCluster(context.Context, string, int, []string, func(string)) error {
	return errOneShard
}

func (maintained) InitializeClusterFrom(context.Context, string, int, Origin, func(string)) error {
	return errOneShard
}

func (m maintained) Maintain(_ context.Context, _ string, due func(Log, time.Duration) bool, _ func(string)) error {
	*m.due = append(*m.due, due(Log{Bytes: 1}, time.Hour), due(Log{Bytes: 1}, day))
	return nil
}

func TestShardsAreMaintainedRegularly(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		var due []bool
		w := newWorld(t)
		d := New(Config{Store: w, Fleet: worldFleet{w}, Shards: worldShards{w}, Snapshotter: maintained{worldSnapshotter{w}, &due}})
		d.jobs = jobs.NewRunner(t.Context(), 2)
		for range 3 {
			d.logOf(t.Context(), &Cluster{Name: "shop", Status: spec.ClusterStatus{ObservedVersion: 1}}, nil, day, nil, nil)
			time.Sleep(logEvery / 2)
		}
		if d.jobs.Wait(); !slices.Equal(due, []bool{false, true, false, true}) {
			t.Errorf("due: %v", due)
		}
	})
}
