package api

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
)

// settleDeletion completes the options of a cluster's deletion.
func (a *API) settleDeletion(r *request, name string, d wire.DeleteCluster, o *store.DeleteOptions) error {
	o.FinalSnapshotName, o.SkipFinalSnapshot = d.FinalSnapshotName, d.SkipFinalSnapshot
	switch {
	case d.SkipFinalSnapshot && (d.FinalSnapshotName != "" || d.DefaultFinalSnapshot):
		return spec.Problems{{Path: "skip_final_snapshot", Message: "cannot be combined with final_snapshot_name or default_final_snapshot"}}
	case d.FinalSnapshotName != "":
		if err := a.checkSnapshotName(r, "final_snapshot_name", name, d.FinalSnapshotName); err != nil {
			return err
		}
	case !d.SkipFinalSnapshot && !a.access.NoFinalSnapshots:
		c, err := a.store.Clusters.Get(r.Context(), name)
		if err != nil {
			return err
		}
		region, err := a.regions.Region(r.Context(), name)
		if err != nil {
			return err
		}
		o.Temporary = true
		if needsFinalSnapshot(c, region) {
			o.FinalSnapshotName = spec.FinalSnapshotName(name, strings.ToLower(rand.Text()[:8]))
		} else { // a standby that is promoted meanwhile must not be deleted without one
			d.Generation = cmp.Or(d.Generation, &region.Generation)
		}
	}
	if now, err := a.regions.Region(r.Context(), name); err == nil && now.Paired && !now.Following {
		r.warn("cluster " + name + " is the primary of a pair, and its standby stays read-only. To undo this deletion, run `redoubt promote` in the other region. " +
			"A cluster that you restore here instead is no part of the pair, so never do both")
	}
	o.Check = new(store.Precondition(func(ctx context.Context) ([]clientv3.Cmp, error) { return a.checkDeletion(ctx, name, d.Generation) }))
	return nil
}

// needsFinalSnapshot is false for a drill, for a cluster that never became available, and for clusters whose data
// outlives their deletion. The current role counts: Spec.Standby stays set after a promotion.
func needsFinalSnapshot(c *wire.Resource[spec.Cluster], region reconcile.Region) bool {
	status := reportedStatus(c)
	// A cluster that still waits for a replica is not available yet, but accepts writes at its endpoint.
	served := status.ObservedVersion > 0 || status.ClusterEndpoint.Port != 0
	standby := (region.Following && !region.Changing) || (c.Spec.Standby && region.Generation == 0 && status.ObservedVersion == 0)
	return served && !standby && !c.Spec.Drill && status.DataOrigin != spec.DataFound
}

// mentionFinalSnapshot adds the newest temporary snapshot of a cluster that does not exist to that error.
func (a *API) mentionFinalSnapshot(ctx context.Context, cluster string, missing error) error {
	all, err := a.store.Snapshots.All(ctx)
	if err != nil {
		return missing
	}
	var newest *wire.Resource[spec.Snapshot]
	for i, s := range all {
		kept := s.Spec.Temporary && s.Spec.ClusterName == cluster && s.Deleting == nil
		if kept && (newest == nil || s.Created.After(newest.Created)) {
			newest = &all[i]
		}
	}
	if newest == nil {
		return missing
	}
	return fmt.Errorf("%w; it was deleted, and its final snapshot is %s", missing, newest.Spec.Name)
}
