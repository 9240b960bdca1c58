package backup

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
)

var _ reconcile.MirrorInventory = (*Worker)(nil)

// Mirrored implements reconcile.MirrorInventory.
func (w *Worker) Mirrored(ctx context.Context, cluster string) (mirrored []reconcile.Snapshot, _ error) {
	store, repo, err := w.on(ctx, cluster, live)
	if err != nil {
		return nil, err
	}
	defer store.Close()
	all, err := repo.List(ctx)
	for _, s := range all {
		resource, ok := scheduledResource(cluster, s)
		if !ok {
			continue
		}
		if copied, err := mirror.IsCopy(ctx, store, s.Name); copied {
			mirrored = append(mirrored, resource)
		} else if err != nil && !errors.Is(err, s3segments.ErrNotFound) {
			return nil, err
		}
	}
	return mirrored, err
}

// scheduledResource reconstructs the resource of a cluster's scheduled snapshot. The name alone is no proof, because
// the CLI accepts it. The API does not, so a manifest that names such a resource was written on schedule.
func scheduledResource(cluster string, s snapshot.Summary) (r reconcile.Snapshot, ok bool) {
	if s.Err != nil || !spec.IsAutomaticSnapshotOf(cluster, s.Name) {
		return r, false
	}
	created, err := time.Parse(time.RFC3339Nano, strings.TrimPrefix(s.Manifest.Resource, s.Name+"@"))
	r = reconcile.Snapshot{Name: s.Name, Created: created, Status: spec.SnapshotStatus{
		Status: spec.Available, Source: spec.Automated, ClusterName: cluster, CreatedAt: s.Manifest.CreatedAt,
	}}
	return r, err == nil && Owns(r, s.Manifest)
}
