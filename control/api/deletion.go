package api

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
)

// settleProtection refuses to turn deletion protection on while an older control plane runs. was is nil for a new cluster.
func (a *API) settleProtection(ctx context.Context, was, c *spec.Cluster) error {
	if !c.Protected() {
		c.DeletionProtection = nil // so that a client can send the spec back to an older control plane
		return nil
	}
	if was != nil && was.Protected() {
		return nil
	}
	old, err := reconcile.TooOldToProtect(ctx, a.etcd)
	if err != nil || len(old) == 0 {
		return err
	}
	return wrongPhase("some control planes are too old for deletion_protection: first upgrade " + strings.Join(old, ", "))
}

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
	case d.DefaultFinalSnapshot && a.access.FinalSnapshots:
		c, err := a.store.Clusters.Get(r.Context(), name)
		if err != nil {
			return err
		}
		region, err := a.regions.Region(r.Context(), name)
		if err != nil {
			return err
		}
		if o.Temporary = true; needsFinalSnapshot(c, region) {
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

// needsFinalSnapshot is false for a drill, and for clusters whose data outlives their deletion. The current role counts:
// Spec.Standby stays set after a promotion.
func needsFinalSnapshot(c *wire.Resource[spec.Cluster], region reconcile.Region) bool {
	var status spec.ClusterStatus
	_ = json.Unmarshal(c.Status, &status) // a new cluster has none
	standby := region.Following && !region.Changing || c.Spec.Standby && region.Generation == 0 && status.ObservedVersion == 0
	return !standby && !c.Spec.Drill && status.DataOrigin != spec.DataFound
}
