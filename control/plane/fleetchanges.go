package plane

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdwatch"
)

var _ reconcile.ClusterWatcher = nodes{}

// WatchClusters implements reconcile.ClusterWatcher.
func (n nodes) WatchClusters(ctx context.Context, changed func(cluster string)) error {
	var last fleet.Overview
	var audited time.Time
	return n.fleet.Watch(ctx, func(next fleet.Overview) {
		// Each of the fleet's watches reports its own audit. One pass over all clusters in each period is enough.
		if reflect.DeepEqual(last, next) {
			if time.Since(audited) < etcdwatch.DefaultAudit*9/10 {
				return
			}
			audited = time.Now()
		}
		for _, cluster := range changedClusters(last, next) {
			changed(cluster)
		}
		last = next
	})
}

// changedClusters returns the clusters whose assignments, node statuses or endpoints differ. It returns "" for all if
// the hosts differ, or nothing does: a watch that has started again may have missed a change and its reversal.
func changedClusters(before, after fleet.Overview) []string {
	changed := map[string]bool{}
	for _, o := range []fleet.Overview{before, after} {
		for host, assigned := range o.Assigned {
			for node, a := range assigned {
				if differs(before.Assigned[host], after.Assigned[host], node) || differs(before.Statuses[host], after.Statuses[host], node) {
					changed[a.Cluster] = true
				}
			}
		}
		for cluster := range o.Endpoints {
			if differs(before.Endpoints, after.Endpoints, cluster) {
				changed[cluster] = true
			}
		}
	}
	if len(changed) == 0 || !reflect.DeepEqual(before.Hosts, after.Hosts) {
		return []string{""}
	}
	return slices.Sorted(maps.Keys(changed))
}

func differs[T any](a, b map[string]T, key string) bool { return !reflect.DeepEqual(a[key], b[key]) }
