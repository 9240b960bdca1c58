package reconcile

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/spec"
)

// startJob begins what a cluster's decision asks for.
func (d *Driver) startJob(c *Cluster, a StartJob) {
	switch a.Kind {
	case Reshard:
		d.startResharding(c, a)
		return
	case Mirror:
		d.startMirror(c, a)
		return
	}
	name := c.Name
	d.run(name, a, func(ctx context.Context, progress func(string)) (any, error) {
		switch a.Kind {
		case InitializeShard:
			return nil, d.createShards(ctx, c, a, progress)
		case FinishMirror:
			finisher, ok := d.cfg.Regions.(MirrorFinisher)
			if !ok {
				return nil, errNoRegions
			}
			return nil, finisher.FinishMirror(ctx, &c.Spec)
		case checkStorage:
			if checker, ok := d.cfg.Snapshotter.(StorageChecker); ok {
				return nil, checker.CheckStorage(ctx, name, a.Shard)
			}
		case PurgeStandby:
			if err := d.unneeded(ctx, name); err != nil {
				return nil, err
			}
			return nil, d.purgeStandby(ctx, &c.Spec)
		case PurgeCluster:
			if err := errors.Join(d.unneeded(ctx, name), d.abandon(ctx, c)); err != nil {
				return nil, err
			}
			return nil, d.purge(ctx, c, progress)
		}
		return nil, fmt.Errorf("%w: no such job: %s", ErrPermanent, a.Kind)
	})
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
		if err := d.checkSnapshot(ctx, &s); err != nil {
			return nil, err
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

// purge deletes a cluster's data. Manual snapshots move. One that is lost stops the deletion only if it is the final one.
func (d *Driver) purge(ctx context.Context, c *Cluster, progress func(string)) error {
	all, err := d.cfg.Store.Snapshots(ctx)
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(s Snapshot) bool { return s.Status.ClusterName != c.Name })
	var keep []string
	for i := range all {
		s := &all[i]
		if s.Status.Source != spec.Manual || s.Deleting {
			continue
		}
		if err := d.checkSnapshot(ctx, s); err != nil {
			return err
		}
		if s.Name == c.Deleting.FinalSnapshotName && s.Status.Status != spec.Available {
			return fmt.Errorf("final snapshot %s is %s: %s", s.Name, s.Status.Status, s.Status.Reason)
		}
		if len(s.Status.URIs) > 0 {
			keep = append(keep, s.Name)
		}
	}
	moved, err := d.snapshotterFor(c.encryption(), all...).Purge(ctx, c.Name, keep, progress)
	if err != nil {
		return err
	}
	for _, s := range all {
		if s.Status.URIs = moved[s.Name]; len(s.Status.URIs) > 0 {
			if err := d.cfg.Store.SetSnapshotStatus(ctx, s.Name, s.Status); err != nil {
				return err
			}
		}
	}
	if others := moved[Unmanaged]; len(others) > 0 {
		text := "snapshots without a resource were moved to " + strings.Join(abridge(others, mostReasons), ", ")
		return d.cfg.Store.AddEvent(ctx, keyCluster+c.Name, Event{Reason: "SnapshotsKept", Message: text})
	}
	return nil
}
