package reconcile

import (
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
)

func TestJobsOfMirroredClusters(t *testing.T) {
	running := map[string]Job{mirrorKeys + "west/": {Running: true}}
	for name, c := range map[string]struct {
		standby, following, deleting bool
		observed                     int64
		jobs                         map[string]Job
		want                         string
	}{
		"a new standby is never initialized": {standby: true, following: true, want: "StartMirror"},
		"a deletion waits for the mirror":    {deleting: true, jobs: running, want: "StopJob"},
		"a former standby deletes its data":  {standby: true, deleting: true, observed: 1, jobs: map[string]Job{"finish-mirror": {Done: true}}, want: "DeleteData"},
		"a refused standby deletes nothing":  {standby: true, following: true, deleting: true, want: "ClusterDeleted"},
		"a former primary keeps the mirror":  {following: true, deleting: true, want: "DeleteStandby"},
	} {
		in := Input{Cluster: Cluster{Name: "main", Spec: spec.NewCluster("main")}, Shards: map[int]Shard{0: {}}, Jobs: c.jobs}
		in.Cluster.Spec.MirrorStore, in.Cluster.Spec.Standby, in.Region.Following = "west", c.standby, c.following
		if in.Cluster.Status.ObservedVersion = c.observed; c.deleting {
			in.Cluster.Deleting = &Deleting{}
		}
		var got []string
		for _, a := range Decide(in).Actions {
			got = append(got, a.reason())
		}
		if !slices.Equal(got, []string{c.want}) {
			t.Errorf("%s: %q, want %s", name, got, c.want)
		}
	}
}

func TestDeletionFinishesTheMirrorFirst(t *testing.T) {
	for _, c := range []struct {
		job              Job
		recorded, warned bool
		want             string
	}{
		{want: "FinishMirror"},
		{job: Job{Err: "down", Tries: 1}, want: "FinishMirror"},
		{job: Job{Running: true, Tries: maxFinishTries}},
		{job: Job{Done: true, Tries: maxFinishTries}, want: "DeleteData"},
		{job: Job{Err: "down", Tries: maxFinishTries}, want: "DeleteData", warned: true},
		{recorded: true, want: "DeleteData"},
	} {
		in := Input{Cluster: Cluster{Name: "main", Spec: spec.NewCluster("main"), Deleting: &Deleting{}}, Shards: map[int]Shard{0: {}}}
		in.Cluster.Spec.MirrorStore, in.Jobs = "west", map[string]Job{string(FinishMirror): c.job}
		in.Cluster.Status.ObservedVersion, in.Cluster.Status.MirrorFinished = 1, c.recorded
		d, got := Decide(in), ""
		for _, a := range d.Actions {
			got += a.reason()
		}
		warned := slices.ContainsFunc(d.Events, func(e Event) bool { return e.Reason == "MirrorIncomplete" })
		if got != c.want || warned != c.warned || d.Status.MirrorFinished != (got == "DeleteData") {
			t.Errorf("%+v: %q, warned %t, finished %t", c, got, warned, d.Status.MirrorFinished)
		}
	}
}

func TestStandbyWithoutASourceHasAJobUntilItIsPromoted(t *testing.T) {
	for _, following := range []bool{true, false} {
		in := Input{Cluster: Cluster{Name: "main", Spec: spec.NewCluster("main")}, Shards: map[int]Shard{0: {}}}
		in.Cluster.Spec.MirrorStore, in.Cluster.Spec.Standby, in.Region.Following = spec.NoMirror, true, following
		in.Cluster.Status.ObservedVersion = 1
		if got := slices.ContainsFunc(Decide(in).Actions, func(a Action) bool { return a.reason() == "StartMirror" }); got != following {
			t.Errorf("following is %v, and the job starts: %v", following, got)
		}
	}
}
