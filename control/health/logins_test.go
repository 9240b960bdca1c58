package health

import (
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/etcd/userrules"
)

var _ = register([]deriveCase{
	{"no enabled user", "warning NoLogin shop", func(f *fixture) { f.cluster.LockedACL = true }},
	{"standby without users of its own", "", func(f *fixture) {
		f.cluster.LockedACL, f.cluster.Status.Region = true, &spec.RegionStatus{Role: spec.RoleStandby}
	}},
	{"drill without users of its own", "", func(f *fixture) { f.cluster.LockedACL, f.cluster.Spec.Drill = true, true }},
	{"inherited user", "", inherit(true, "users/a", userrules.Users{"default": "off", "a": "on #00"})},
	{"inherited open access", "", inherit(true, "users/default", userrules.Users{"default": "on nopass"})},
	{"inherited default user", "warning NoLogin shop", inherit(true, "users/default", userrules.Users{"default": userrules.ForAlias("a")})},
	{"inherited user that is off", "warning NoLogin shop", inherit(true, "users/a", userrules.Users{"default": "off", "a": "off #00"})},
	{"inherited removal of the ACL's only user", "warning NoLogin shop", inherit(false, "users/a", userrules.Users{"default": "off"})},
	{"inherited parameter", "warning NoLogin shop", inherit(true, "parameters/hz", nil)},
})

func inherit(lockedACL bool, key string, inEffect userrules.Users) func(*fixture) {
	return func(f *fixture) {
		f.cluster.LockedACL, f.cluster.Users = lockedACL, inEffect
		f.cluster.Status.Region = &spec.RegionStatus{Inherited: []string{key}}
	}
}

func TestDoctorFindsNodesTooOldForTheDefaultUser(t *testing.T) {
	for engine, want := range map[string]bool{"1.0.0": true, "2.0.0": false} {
		f := healthy()
		f.Fleet.Hosts = map[string]spec.Host{"a": {DefaultUserEngines: []string{"2.0.0"}}}
		f.cluster.Status.Shards = []spec.ShardStatus{{Nodes: []spec.NodeStatus{{Engine: "2.0.0"}, {Engine: engine}}}}
		f.cluster.Examination = &Examination{Users: userrules.Users{"default": userrules.ForAlias("shop"), "shop": "#00 on"}}
		if slices.ContainsFunc(Explain(f.Facts), func(c Check) bool { return c.Code == condition.DefaultUserUnusable }) != want {
			t.Errorf("engine %s: want %t", engine, want)
		}
	}
}
