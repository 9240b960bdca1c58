package reconcile

import (
	"context"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
)

// snapshot looks at one snapshot, decides and acts.
func (d *Driver) snapshot(ctx context.Context, name string) (time.Duration, error) {
	return withLists(d, func(l *lists) (time.Duration, error) { return d.attemptSnapshot(ctx, name, l) })
}

func (d *Driver) attemptSnapshot(ctx context.Context, name string, l *lists) (time.Duration, error) {
	all, err := l.snapshots(ctx)
	if err != nil {
		return 0, err
	}
	in := SnapshotInput{Now: time.Now()}
	if !d.believesClock() {
		return hurry, nil // it would misdate a new snapshot, or expire a final one early
	}
	for _, s := range all {
		if s.Name == name {
			in.Snapshot = s
		}
	}
	if in.Snapshot.Name == "" {
		if l.shared {
			return 0, errSharedRead
		}
		return 0, nil
	}
	cluster := in.Snapshot.Status.ClusterName
	if in.Cluster, err = d.cfg.Store.Cluster(ctx, cluster); err != nil {
		return 0, err
	}
	if in.Operations, err = l.operations(ctx, keySnapshots+name); err != nil {
		return 0, err
	}
	if s := &in.Snapshot; s.expiryDue(in.Now) && !s.Status.ExpiresAt.IsZero() {
		if in.Restoring, err = restoring(ctx, d.cfg.Store, name); err != nil {
			return 0, err
		}
	}
	jobs := d.jobs.Statuses(cluster)
	in.Making, in.Removing = jobOf(jobs[makeKey(name)]), jobOf(jobs[removeKey(name)])
	in.Made, _ = jobs[makeKey(name)].Result.(spec.SnapshotStatus)
	made := DecideSnapshot(in)
	if l.shared && !made.onlyWaits(in.Snapshot) {
		return 0, errSharedRead
	}
	return d.carryOutSnapshot(ctx, in, made)
}

func (d *Driver) carryOutSnapshot(ctx context.Context, in SnapshotInput, made SnapshotDecision) (time.Duration, error) {
	name, cluster := in.Snapshot.Name, in.Snapshot.Status.ClusterName
	if err := d.setSnapshotStatus(ctx, in.Snapshot, made.Status); err != nil {
		return 0, err
	}
	for _, o := range made.Operations {
		if err := d.cfg.Store.SetOperation(ctx, o); err != nil {
			return 0, err
		}
	}
	if made.Expire && d.mayExpire() {
		return 0, d.cfg.Store.DeleteSnapshot(ctx, name)
	}
	if made.Cancel {
		d.jobs.Stop(cluster, makeKey(name))
	}
	if made.Remove {
		if err := d.cfg.Store.RemoveSnapshot(ctx, name); err != nil {
			return 0, err
		}
	}
	if st := made.Status.Status; made.Remove || st == spec.Available || st == spec.Failed {
		d.jobs.Forget(cluster, makeKey(name))
		d.jobs.Forget(cluster, removeKey(name))
	}
	if a := made.Start; a != nil {
		d.run(cluster, *a, func(ctx context.Context, progress func(string)) (any, error) {
			e := in.Cluster.encryption()
			if a.Kind == RemoveSnapshot {
				if err := d.unneeded(ctx, cluster); err != nil {
					return nil, err
				}
				return nil, d.snapshotterFor(e, in.Snapshot).Remove(ctx, cluster, name)
			}
			parameters, err := d.parametersInEffect(ctx, in.Cluster)
			if err != nil {
				return nil, err
			}
			e.SnapshotIfLog = made.Status.ClusterConfiguration.EncryptSnapshots
			st, err := d.snapshotterFor(e, in.Snapshot).Create(ctx, cluster, name, progress)
			st.EncryptionKeys, st.Parameters = e.Keys, parameters
			if err == nil && made.Status.Source != spec.Manual {
				d.collect(ctx, in.Cluster)
			}
			return st, err
		})
		return hurry, nil
	}
	if in.Making.Running || in.Removing.Running {
		return hurry, nil
	}
	return made.Again, nil
}

// parametersInEffect returns a cluster's own parameters over those of its group. Only the published settings have
// what it has from another region, or as a drill.
func (d *Driver) parametersInEffect(ctx context.Context, c *Cluster) (map[string]string, error) {
	inherits := c.Spec.Drill || (c.Status.Region != nil && len(c.Status.Region.Inherited) > 0)
	if heir, ok := d.cfg.Shards.(Heir); ok && inherits {
		_, published, err := heir.Inherited(ctx, c.Name)
		return Settings(published).Parameters(), err
	}
	group, err := d.cfg.Store.Parameters(ctx, c.Spec.ParameterGroupName)
	return spec.Overlay(group.Values, c.Spec.Parameters), err
}

// setSnapshotStatus stores a status if it has changed, and reports a new phase or a failed attempt as an event.
func (d *Driver) setSnapshotStatus(ctx context.Context, s Snapshot, next spec.SnapshotStatus) error {
	if sameJSON(next, s.Status) {
		return nil
	}
	if err := d.cfg.Store.SetSnapshotStatus(ctx, s.Name, next); err != nil {
		return err
	}
	d.changed(keyCluster + s.Status.ClusterName)
	e := Event{Warning: next.Status == spec.Failed, Reason: "Snapshot", Message: describeSnapshot(s.Name, next)}
	if next.Status == s.Status.Status {
		if next.Status != spec.Creating || next.Reason == "" || next.Reason == s.Status.Reason {
			return nil
		}
		e.Warning, e.Message = true, fmt.Sprintf("an attempt at snapshot %s has failed, retrying: %s", s.Name, next.Reason)
	}
	return d.cfg.Store.AddEvent(ctx, keySnapshots+s.Name, e)
}

func describeSnapshot(name string, s spec.SnapshotStatus) string {
	text := fmt.Sprintf("snapshot %s is %s", name, s.Status)
	if s.Status == spec.Failed {
		text = fmt.Sprintf("snapshot %s has failed", name)
	}
	if s.Reason != "" {
		text += ": " + s.Reason
	}
	return text
}
