package health

import (
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
)

var _ = register([]deriveCase{
	{"no enabled user", "warning NoLogin shop", func(f *fixture) { f.cluster.LockedACL = true }},
	{"standby without users of its own", "", func(f *fixture) {
		f.cluster.LockedACL, f.cluster.Status.Region = true, &spec.RegionStatus{Role: spec.RoleStandby}
	}},
	{"drill without users of its own", "", func(f *fixture) { f.cluster.LockedACL, f.cluster.Spec.Drill = true, true }},
	{"inherited user", "", func(f *fixture) {
		f.cluster.LockedACL, f.cluster.Status.Region = true, &spec.RegionStatus{Inherited: []string{"users/a"}}
	}},
	{"inherited removal", "warning NoLogin shop", func(f *fixture) {
		f.cluster.LockedACL, f.cluster.Status.Region = true, &spec.RegionStatus{Inherited: []string{"parameters/hz", "users/a"}, RemovedUsers: []string{"a"}}
	}},
})

func TestLastRuleDecidesWhetherAUserIsOn(t *testing.T) {
	for rules, want := range map[string]bool{"on ~* +@all": true, "off ON": true, "": false, "~on +@all": false, "on +get off": false, "on reset": false} {
		if enables(rules) != want {
			t.Errorf("%q: want %t", rules, want)
		}
	}
}
