package reshard

import (
	"errors"
	"slices"
	"testing"
)

func TestPlanRemovesDrainingShardsFirst(t *testing.T) {
	for _, tc := range []struct {
		goal        Goal
		add, remove []int
	}{
		{Goal{Shards: 2}, nil, []int{0, 2}},
		{Goal{Shards: 4}, nil, nil},
		{Goal{Shards: 5}, []int{4}, nil},
		{Goal{Drain: true}, []int{4, 5}, []int{0, 2}},
		{Goal{Drain: true, Shards: 3}, []int{4}, []int{0, 2}},
		{Goal{Drain: true, Shards: 1}, nil, []int{0, 2, 3}},
	} {
		c := evenCluster(4, 1)
		c.Shards[0].Draining, c.Shards[2].Draining = true, true
		if job, _ := apply(t, c, tc.goal); !slices.Equal(job.Add, tc.add) || !slices.Equal(job.Remove, tc.remove) {
			t.Errorf("%+v adds %v and removes %v, want %v and %v", tc.goal, job.Add, job.Remove, tc.add, tc.remove)
		}
	}
	if _, err := Plan(evenCluster(2, 1), Goal{Drain: true}); !errors.Is(err, ErrRefused) {
		t.Errorf("with nothing to drain: %v", err)
	}
}
