package reconcile

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
)

// orphans drops the assignments that deleted clusters have left on unavailable hosts, once their nodes have stopped.
func (d *Driver) orphans(ctx context.Context) (time.Duration, error) {
	if err := d.placing.take(ctx); err != nil {
		return 0, err
	}
	defer d.placing.release()
	// The fleet first: a cluster that is made after it was looked at has nothing there.
	view, err := d.cfg.Fleet.View(ctx)
	if err != nil {
		return 0, err
	}
	names, err := d.cfg.Store.Clusters(ctx)
	if err != nil {
		return 0, err
	}
	for _, a := range view.Assigned {
		if a.Goal != fleet.Stop && !slices.Contains(names, a.Cluster) {
			d.log.Error("etcd has lost a cluster that was not deleted, so its node keeps running: create the cluster again to adopt its data",
				"cluster", a.Cluster, "node", a.Node, "host", a.Host)
		}
	}
	for _, a := range orphanActions(view.Assigned, names) {
		err := d.cfg.Fleet.Unassign(ctx, a.Host, a.Node)
		d.metrics.action(a, err)
		if err != nil {
			return 0, fmt.Errorf("%v: %w", a, err)
		}
	}
	return 0, nil
}

// orphanActions forgets the stopped nodes of clusters that are not among those named. It stops none: a deletion tells
// every node to stop before it removes the cluster, so a missing cluster alone means that etcd has lost data.
func orphanActions(assigned []Assigned, clusters []string) (out []Unassign) {
	for _, a := range assigned {
		if m := (member{Assigned: a}); m.stopped() && !slices.Contains(clusters, a.Cluster) {
			out = append(out, Unassign{Host: a.Host, Node: a.Node})
		}
	}
	return out
}
