package api

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/spec"
)

// settleMirror checks a change of where a cluster's data is copied to, or comes from. was is nil for a new cluster.
func (a *API) settleMirror(r *request, was, c *spec.Cluster) error {
	if was == nil {
		was = new(spec.Cluster)
	}
	if c.MirrorStore == "" && was.MirrorStore != "" {
		c.MirrorStore = spec.NoMirror
	}
	if c.MirrorStore == was.MirrorStore && c.MirrorRetention == was.MirrorRetention {
		return nil
	}
	if r.token.Clusters.Limited() {
		return outside(r.token.Clusters, "a mirror reaches into another installation")
	}
	if c.MirrorStore == was.MirrorStore {
		return nil
	}
	if err := a.regions.CheckStore(c.MirrorStore); c.Mirrored() && err != nil {
		return spec.Problems{{Path: "mirror_store", Message: err.Error()}}
	}
	if !was.Mirrored() {
		return nil
	}
	return a.checkUnpaired(r.Context(), c.Name)
}

// warnOfMirrorConflict looks into the store that a primary is about to be mirrored to, or that a new standby
// follows. was is nil for a new cluster.
func (a *API) warnOfMirrorConflict(r *request, was, c *spec.Cluster) {
	if !c.Mirrored() || spec.CheckName(c.Name) != nil || was != nil && was.MirrorStore == c.MirrorStore {
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout/6)
	defer cancel()
	var warning string
	if was != nil { // checkRival covers a new cluster
		warning = a.regions.WriterInMirrorStore(ctx, c)
	}
	if was == nil && c.Standby {
		warning = a.regions.MissingSource(ctx, c)
	} else if warning == "" {
		warning = a.regions.MirrorConflict(ctx, c)
	}
	if warning != "" {
		r.warn(warning)
	}
}

// checkUnpaired refuses to take the store away from a cluster that still needs it for its pair.
func (a *API) checkUnpaired(ctx context.Context, cluster string) error {
	switch now, err := a.regions.Region(ctx, cluster); {
	case err != nil || now.Generation == 0:
		return err
	case now.Following:
		return spec.Problems{{Path: "mirror_store", Message: "cannot change in a standby, even a detached one: promote or delete it"}}
	case now.Paired: // without that store, this region would never learn of a promotion
		return spec.Problems{{Path: "mirror_store", Message: "cannot change in a primary that has a standby: see `redoubt standby detach`"}}
	}
	pair, err := a.regions.Status(ctx, &spec.Cluster{Name: cluster})
	if err == nil && !pair.Settled { // only the mirror's job resumes the shards that the pair has stopped
		return wrongPhase("cluster " + cluster + " is still being detached: " + pair.Activity)
	}
	return err
}

// checkDeletion refuses to delete a cluster whose role is changing, or has changed since the client saw it.
func (a *API) checkDeletion(ctx context.Context, cluster string, generation *uint64) ([]clientv3.Cmp, error) {
	now, err := a.regions.CurrentRegion(ctx, cluster)
	switch {
	case err != nil:
		return nil, err
	case generation != nil && *generation != now.Generation:
		return nil, staleGeneration(fmt.Sprintf("cluster %s was paired, switched over or promoted since this deletion was planned "+
			"(generation %d, now %d): check its role, and plan again", cluster, *generation, now.Generation))
	case now.Changing:
		return nil, wrongPhase("cluster " + cluster + " is changing its role: wait for that, or cancel the switchover")
	}
	return now.Unchanged, nil
}
