package upgradecmd

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
)

func TestRollbackTarget(t *testing.T) {
	for _, c := range []struct {
		asked   string
		upgrade spec.UpgradeStatus
		want    string
	}{
		{"2.0.0", spec.UpgradeStatus{}, ""},
		{"2.0.0", spec.UpgradeStatus{PreviousEngineVersion: "1.0.0"}, "1.0.0"},
		{"3.0.0", spec.UpgradeStatus{PreviousEngineVersion: "1.0.0"}, ""},
		{"2.0.0", spec.UpgradeStatus{PreviousEngineVersion: "1.0.0", RollbackObstacle: "a stand-in"}, ""},
		{"2.0.0", spec.UpgradeStatus{RolledBackFrom: "3.0.0"}, "2.0.0"},
	} {
		if got, err := rollbackTarget(c.asked, spec.ClusterStatus{EngineVersion: "2.0.0", Upgrade: c.upgrade}); got != c.want || (err != nil) != (got == "") {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}

func TestRollbackWarnsOfSidecarsInClusterMode(t *testing.T) {
	sharded, standalone := sidecarWarning(spec.Cluster{ClusterMode: spec.ModeEnabled}, "1.0.0"), sidecarWarning(spec.Cluster{}, "1.0.0")
	if !strings.Contains(sharded, "refuse sidecars") || standalone != "" {
		t.Errorf("got %q and %q", sharded, standalone)
	}
}
