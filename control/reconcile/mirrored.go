package reconcile

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// MirrorInventory is a Snapshotter that can find the scheduled snapshots that a cluster has received as a standby.
// They have no resources in this region, and the mirror stops expiring them when the roles change.
type MirrorInventory interface {
	// Mirrored returns them as resources that Inventory.For accepts.
	Mirrored(ctx context.Context, cluster string) ([]Snapshot, error)
	Restorer
}

const expireMirrored JobKind = "expire-mirrored"

// settledPrimary reports whether a cluster has been paired, and is now the primary.
func (r Region) settledPrimary() bool { return r.Generation > 0 && !r.Following && !r.Changing }

// expiredMirrored returns the mirrored snapshots that were created before a time, oldest first. As in decider.expire,
// the newest two of all stay, and so do those that the log's retention needs.
func expiredMirrored(mirrored, resources []Snapshot, past Past, before time.Time) (expired []Snapshot) {
	hasResource := func(s Snapshot) bool {
		return slices.ContainsFunc(resources, func(r Snapshot) bool { return r.Name == s.Name })
	}
	all := newestFirst(slices.Concat(resources, slices.DeleteFunc(slices.Clone(mirrored), hasResource)))
	for i, s := range slices.Backward(all) {
		if i >= 2 && !hasResource(s) && slices.Contains(past.Spare, s.Name) && s.Status.CreatedAt.Before(before) {
			expired = append(expired, s)
		}
	}
	return expired
}

// startExpiry applies a cluster's retention to its mirrored snapshots in the background, unless that is running.
// The next call retries a failure.
func (d *Driver) startExpiry(c *Cluster, retention time.Duration) {
	inventory, ok := d.cfg.Snapshotter.(MirrorInventory)
	if r := c.Status.Region; !ok || d.cfg.Regions == nil || r == nil || r.Generation == 0 {
		return
	}
	a := StartJob{Key: string(expireMirrored), Kind: expireMirrored}
	d.jobs.Forget(c.Name, a.Key)
	d.run(c.Name, a, func(ctx context.Context, _ func(string)) (any, error) {
		mirrored, err := inventory.Mirrored(ctx, c.Name)
		if err != nil || len(mirrored) == 0 || !d.mayExpire() {
			return nil, err
		}
		resources, err := d.cfg.Store.Snapshots(ctx)
		if err != nil {
			return nil, err
		}
		past, err := inventory.Past(ctx, c.Name, retention)
		if err != nil {
			return nil, err
		}
		before := d.cfg.Clock.Agreed().Add(-time.Duration(c.Spec.SnapshotRetentionLimit) * day)
		for _, s := range expiredMirrored(mirrored, snapshotsOf(c.Name, resources), past, before) {
			err = errors.Join(err, d.removeMirrored(ctx, c, s))
		}
		return nil, err
	})
}

// removeMirrored removes an expired snapshot, unless the role has changed or a restore may need it.
func (d *Driver) removeMirrored(ctx context.Context, c *Cluster, s Snapshot) error {
	if r, err := d.cfg.Regions.Region(ctx, c.Name); err != nil || !r.settledPrimary() {
		return err
	}
	if err := d.unneeded(ctx, c.Name); err != nil {
		return err
	}
	why := fmt.Sprintf("it came from the other region, and is older than %d days", c.Spec.SnapshotRetentionLimit)
	return d.acted(ctx, c.Name, DeleteSnapshot{Name: s.Name, Why: why}, d.snapshotterFor(c.encryption(), s).Remove(ctx, c.Name, s.Name))
}
