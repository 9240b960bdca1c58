package rollout

import (
	"cmp"
	"encoding/json"
	"fmt"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/wal/level"
)

// nextUpgrade returns the cluster to upgrade to a version now, in the order given. The error says why the remaining
// clusters wait: the next one or an upgraded one is unhealthy, one was rolled back, or all that remain are held at too
// low a level. Both are nil if all are done.
func nextUpgrade(clusters []wire.Resource[spec.Cluster], version string) (next *wire.Resource[spec.Cluster], stopped error) {
	var held error
	for _, c := range clusters {
		status, outdated := StatusOf(c), supersedes(version, c.Spec.EngineVersion)
		switch {
		case c.Deleting != nil:
			continue
		case outdated && (status.Upgrade.RolledBackFrom == version || status.EngineVersion == version):
			return nil, fmt.Errorf("upgrades to %s have stopped, because cluster %s was rolled back: to resume them, run `redoubt cluster update %[2]s --engine-version %[1]s`", version, c.Spec.Name)
		case c.Spec.UpgradePolicy == spec.UpgradePinned, status.ObservedVersion == 0: // a failed creation stops no others
			continue
		case outdated && status.Upgrade.FinalizedLevel < level.Oldest: // its upgraded nodes would exit
			held = cmp.Or(held, fmt.Errorf("cluster %s is not upgraded, because it is held below format level %d: %s", c.Spec.Name, level.Oldest, level.AdviceBelowOldest(c.Spec.Name)))
			continue
		case outdated && next == nil:
			next = &c
		case c.Spec.EngineVersion != version:
			continue
		}
		available := status.Status == spec.Available || status.Status == spec.Snapshotting
		if !available || status.ObservedVersion != c.Version || len(status.PendingChanges) > 0 {
			stopped = cmp.Or(stopped, fmt.Errorf("upgrades to %s wait until cluster %s is healthy and has no pending changes, or is pinned", version, c.Spec.Name))
		}
	}
	switch {
	case next == nil:
		return nil, held
	case stopped != nil:
		return nil, stopped
	}
	return next, nil
}

// StatusOf decodes a cluster's status.
func StatusOf(c wire.Resource[spec.Cluster]) (status spec.ClusterStatus) {
	_ = json.Unmarshal(c.Status, &status) // a new cluster has none
	return status
}
