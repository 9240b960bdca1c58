package reconcile

import (
	"context"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/control/spec"
)

// startJob begins what a cluster's decision asks for.
func (d *Driver) startJob(c *Cluster, a StartJob) {
	name := c.Name
	d.run(name, a, func(ctx context.Context, progress func(string)) (any, error) {
		switch a.Kind {
		case InitializeShard:
			return nil, d.createShards(ctx, c, a, progress)
		case PurgeCluster:
			if err := errors.Join(d.unneeded(ctx, name), d.abandon(ctx, c)); err != nil {
				return nil, err
			}
			return nil, d.purge(ctx, name, c.encryption(), progress)
		}
		return nil, fmt.Errorf("%w: no such job: %s", ErrPermanent, a.Kind)
	})
}

func (d *Driver) run(cluster string, a StartJob, do func(context.Context, func(string)) (any, error)) {
	changed := func() { d.queue.add(keyCluster + cluster) }
	if a.Snapshot != "" && a.Kind != InitializeShard {
		changed = func() { d.queue.add(keySnapshots + a.Snapshot); d.queue.add(keyCluster + cluster) }
	}
	d.jobs.start(cluster, a.Key, func(ctx context.Context, progress func(string)) (any, error) {
		r, err := do(ctx, progress)
		d.ended(ctx, cluster, a, err)
		return r, err
	}, changed)
}

// ended counts a job, and logs its failure.
func (d *Driver) ended(ctx context.Context, cluster string, a StartJob, err error) {
	d.metrics.jobs.WithLabelValues(string(a.Kind), result(err)).Inc()
	if err != nil && ctx.Err() == nil {
		d.log.Error("failed", "cluster", cluster, "job", a.String(), "err", err)
	}
}

// createShards begins all shards of a new cluster.
func (d *Driver) createShards(ctx context.Context, c *Cluster, a StartJob, progress func(string)) error {
	if c.Spec.RestoreFrom != "" {
		return d.restore(ctx, c, a.Shard, progress)
	}
	e := c.encryption()
	files, err := d.beginWith(ctx, a, &e)
	if err != nil {
		return err
	}
	s := d.skipping(ctx, c, d.snapshotter(e))
	if sharded, ok := s.(ShardedSnapshotter); ok {
		return sharded.InitializeCluster(ctx, c.Name, c.Spec.NumShards, files, progress)
	} else if c.Spec.NumShards > 1 {
		return errOneShard
	}
	return s.Initialize(ctx, c.Name, a.Shard, files, progress)
}

// beginWith are the files that a cluster begins with; none for an empty one. It sets e.Source.
func (d *Driver) beginWith(ctx context.Context, a StartJob, e *Encryption) ([]string, error) {
	if a.Snapshot == "" {
		return a.URIs, nil
	}
	all, err := d.cfg.Store.Snapshots(ctx)
	if err != nil {
		return nil, err
	}
	for _, s := range all {
		if s.Name != a.Snapshot {
			continue
		}
		switch st := s.Status; {
		case s.Deleting || st.Status == spec.Failed:
			return nil, fmt.Errorf("%w: snapshot %s is %s", ErrPermanent, a.Snapshot, st.Status)
		case st.Status != spec.Available:
			return nil, fmt.Errorf("snapshot %s is %s", a.Snapshot, st.Status)
		case len(st.URIs) == 0:
			return nil, fmt.Errorf("%w: snapshot %s has no files", ErrPermanent, a.Snapshot)
		default:
			if was := st.ClusterConfiguration; was != nil && was.EncryptSnapshots {
				e.Source = st.EncryptionKeys
			}
			return st.URIs, nil
		}
	}
	return nil, fmt.Errorf("%w: there is no snapshot %s", ErrPermanent, a.Snapshot)
}

// purge deletes a cluster's data. Snapshots that somebody asked for move.
func (d *Driver) purge(ctx context.Context, cluster string, e Encryption, progress func(string)) error {
	all, err := d.cfg.Store.Snapshots(ctx)
	if err != nil {
		return err
	}
	kept := map[string]spec.SnapshotStatus{}
	var names []string
	for _, s := range all {
		if s.Status.ClusterName == cluster && s.Status.Source == spec.Manual && s.Status.Status == spec.Available && !s.Deleting {
			kept[s.Name] = s.Status
			names = append(names, s.Name)
		}
	}
	moved, err := d.snapshotter(e).Purge(ctx, cluster, names, progress)
	if err != nil {
		return err
	}
	for name, uris := range moved {
		st := kept[name]
		st.URIs = uris
		if err := d.cfg.Store.SetSnapshotStatus(ctx, name, st); err != nil {
			return err
		}
	}
	return nil
}
