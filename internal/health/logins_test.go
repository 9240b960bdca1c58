package health

import (
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/etcd/userrules"
	"github.com/redoubtdb/redoubt/internal/telemetry/condition"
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
