package node

import "testing"

func TestOnlyTheFirstIndexBuildDelaysReadiness(t *testing.T) {
	var b firstBuild
	for i, step := range []struct {
		role           Role
		building, want bool
	}{
		{RoleLoading, false, false},
		{RoleReplica, true, true},
		{RolePrimary, true, false},
		{RoleReplica, false, false},
		{RoleReplica, true, false}, // FT.CREATE
		{RoleLoading, true, false},
		{RoleReplica, true, true},
	} {
		if got := b.pending(step.role, step.building); got != step.want {
			t.Errorf("step %d, %+v: got %v", i, step, got)
		}
	}
}
