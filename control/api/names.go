package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
)

// Names is a Data that knows which names are in use in object storage, with or without a resource.
type Names interface {
	// ClusterConflict explains why a new cluster cannot have a name; "": it can.
	ClusterConflict(ctx context.Context, name string) (string, error)
	// SnapshotConflict is the same for a new snapshot of a cluster.
	SnapshotConflict(ctx context.Context, cluster, name string) (string, error)
}

// checkClusterName refuses a new primary over data that has not been recovered, or next to the primary in another
// region, before a resource exists.
func (a *API) checkClusterName(r *request, c *spec.Cluster) error {
	if spec.CheckName(c.Name) != nil {
		return nil // the store reports it, and also a resource that exists
	}
	if _, err := a.store.Clusters.Get(r.Context(), c.Name); !errors.Is(err, store.ErrNotFound) {
		return err
	}
	// A rival explains the data in this region's bucket too: it is that primary's mirror.
	if problems, err := a.checkRival(r, c); err != nil || len(problems) > 0 {
		return cmp.Or(err, problems.Err())
	}
	return a.findConflict(r, "name", func(ctx context.Context, n Names) (string, error) { return n.ClusterConflict(ctx, c.Name) }).Err()
}

// checkRival looks for the name of a new primary in its mirror store.
func (a *API) checkRival(r *request, c *spec.Cluster) (spec.Problems, error) {
	if !c.Mirrored() {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout/3)
	defer cancel()
	rival, err := a.regions.FindRival(ctx, c)
	if rival.Refusal != "" {
		return spec.Problems{{Path: "standby", Message: rival.Refusal}}, nil
	}
	if rival.Warning != "" {
		r.warn(rival.Warning)
	}
	return nil, err
}

// checkSnapshotName refuses the name of a snapshot that has no resource, or a failed one. For a final snapshot, that
// happens before the cluster's nodes are stopped.
func (a *API) checkSnapshotName(r *request, field, cluster, name string) error {
	if spec.CheckName(cluster) != nil || spec.CheckName(name) != nil {
		return nil
	}
	if old, err := a.store.Snapshots.Get(r.Context(), name); !errors.Is(err, store.ErrNotFound) {
		var status spec.SnapshotStatus
		if err != nil || json.Unmarshal(old.Status, &status) != nil || status.Status != spec.Failed {
			return err
		}
	}
	return a.findConflict(r, field, func(ctx context.Context, n Names) (string, error) { return n.SnapshotConflict(ctx, cluster, name) }).Err()
}

// findConflict accepts a request while object storage is unavailable, because the reconciler checks again.
func (a *API) findConflict(r *request, field string, find func(context.Context, Names) (string, error)) spec.Problems {
	names, ok := a.data.(Names)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout/4)
	defer cancel()
	conflict, err := find(ctx, names)
	if err != nil {
		a.log.Warn("cannot check a name against object storage", "request", r.id, "err", err)
	}
	if conflict == "" {
		return nil
	}
	return spec.Problems{{Path: field, Message: conflict}}
}

func (a *API) snapshots() *endpoint[spec.Snapshot, spec.Snapshot, spec.Snapshot] {
	e := plain(a, wire.Snapshots, a.store.Snapshots, func(s *spec.Snapshot) *string { return &s.Name })
	e.build = func(r *request, was, s *spec.Snapshot) (spec.Snapshot, error) {
		if was != nil {
			return *s, nil
		}
		if s.Temporary {
			return *s, spec.Problems{{Path: "temporary", Message: "is only set by the deletion of a cluster"}}
		}
		return *s, a.checkSnapshotName(r, "name", s.ClusterName, s.Name)
	}
	return e
}
