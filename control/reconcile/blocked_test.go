package reconcile

import (
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
)

func TestFailedJobBlocksUntilItSucceeds(t *testing.T) {
	for _, c := range []struct {
		name    string
		job     Job
		blocked bool
	}{
		{"first attempt", Job{Running: true}, false},
		{"pause", Job{Err: "timed out", RetryAt: noon.Add(time.Second)}, true},
		{"next attempt is due", Job{Err: "timed out", RetryAt: noon}, true},
		{"next attempt runs", Job{Err: "timed out", RetryAt: noon, Running: true}, true},
		{"success", Job{Done: true}, false},
	} {
		in := Input{Now: noon, Cluster: Cluster{Name: "main", Spec: spec.NewCluster("main"), Deleting: &Deleting{}}, Shards: map[int]Shard{0: {}}, Jobs: map[string]Job{"purge": c.job}}
		if reason := Decide(in).Status.Reason; strings.Contains(reason, "timed out") != c.blocked {
			t.Errorf("%s: %q", c.name, reason)
		}
	}
}

func TestFailedCreationGivesItsReasonOnce(t *testing.T) {
	in := scene(1)
	in.Assigned, in.Nodes, in.Shards, in.Cluster.Status = nil, nil, map[int]Shard{0: {}}, spec.ClusterStatus{}
	in.Jobs = map[string]Job{"initialize/0": {Err: "the log has a gap", Permanent: true}}
	if s := Decide(in).Status; s.Status != spec.CreateFailed || strings.Count(s.Reason, "gap") != 1 {
		t.Errorf("%s: %q", s.Status, s.Reason)
	}
}
