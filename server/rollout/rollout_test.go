package rollout

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/wal/level"
)

func TestNextUpgrade(t *testing.T) {
	const old, version = "v1.0.0", "v1.1.0"
	for scene, want := range map[string]string{
		"old old":             "upgrade 0",
		"old old,sick":        "upgrade 0",
		"new old old":         "upgrade 1",
		"new,changed old":     "cluster 0 is healthy",
		"new,sick old":        "cluster 0 is healthy",
		"old new,sick":        "cluster 1 is healthy",
		"old,sick old":        "cluster 0 is healthy",
		"old,sick,pinned old": "upgrade 1",
		"old,uncreated old":   "upgrade 1",
		"old,deleting old":    "upgrade 1",
		"old old,back,pinned": "cluster 1 was rolled back",
		"old old,returning":   "cluster 1 was rolled back",
		"old,held":            "`redoubt upgrade finalize --cluster 0`",
		"old,held old":        "upgrade 1",
		"old,held,pinned":     "<nil>",
		"old,back":            "cluster 0 was rolled back",
		"new,sick old,pinned": "<nil>",
	} {
		var clusters []wire.Resource[spec.Cluster]
		for i, traits := range strings.Fields(scene) {
			c := wire.Resource[spec.Cluster]{Version: 1, Spec: spec.Cluster{Name: fmt.Sprint(i), EngineVersion: old}}
			s := spec.ClusterStatus{Status: spec.Available, ObservedVersion: 1, Upgrade: spec.UpgradeStatus{FinalizedLevel: level.Oldest}}
			for trait := range strings.SplitSeq(traits, ",") {
				switch trait {
				case "new":
					c.Spec.EngineVersion = version
				case "changed":
					c.Version++
				case "pinned":
					c.Spec.UpgradePolicy = spec.UpgradePinned
				case "deleting":
					c.Deleting = &wire.Deletion{}
				case "sick":
					s.PendingChanges = []string{"shard 0 has no primary"}
				case "uncreated":
					s.ObservedVersion = 0
				case "returning":
					s.EngineVersion = version
				case "held":
					s.Upgrade.FinalizedLevel = 0
				case "back":
					s.Upgrade.RolledBackFrom = version
				}
			}
			c.Status, _ = json.Marshal(s)
			clusters = append(clusters, c)
		}
		next, err := nextUpgrade(clusters, version)
		got := fmt.Sprint(err)
		if next != nil {
			got = "upgrade " + next.Spec.Name
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", scene, got, want)
		}
	}
}
