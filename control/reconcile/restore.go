package reconcile

import (
	"context"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
)

// Restorer is a Snapshotter that keeps the past of clusters, and begins others with it.
type Restorer interface {
	// InitializeFrom begins a shard with the data of another cluster's at some moment.
	InitializeFrom(ctx context.Context, cluster string, shard int, from Origin, progress func(string)) error
	// Abandon removes what an InitializeFrom that broke off has left among the source's objects.
	Abandon(ctx context.Context, cluster, source string) error
	// Past is what there is of a cluster's, and what a retention does not need of it.
	Past(ctx context.Context, cluster string, retention time.Duration) (Past, error)
	// Collect deletes the log that is beyond the cluster's retention.
	Collect(ctx context.Context, cluster string) error
}

// Origin is a moment of a cluster.
type Origin struct {
	Cluster    string
	Encryption Encryption
	At         time.Time
	Seq        int64 // in place of At, unless 0
	Latest     bool  // in place of both: whatever this region has
}

// Past is what object storage holds of a cluster's.
type Past struct {
	// From is the earliest moment that can be restored; zero: none is known.
	From time.Time
	// None is set if no moment can be restored.
	None bool
	// Spare are the snapshots that the retention does not need. One that was made since is not among them.
	Spare []string
}

// restore begins c with the past of the cluster that it names.
func (d *Driver) restore(ctx context.Context, c *Cluster, shard int, progress func(string)) error {
	source, err := d.cfg.Store.Cluster(ctx, c.Spec.RestoreFrom)
	if err != nil {
		return err
	}
	if source == nil || source.Created.After(c.Created) {
		return fmt.Errorf("%w: cluster %s was deleted, along with its log", ErrPermanent, c.Spec.RestoreFrom)
	}
	from := Origin{Cluster: source.Name, Encryption: source.encryption(), Seq: c.Spec.RestoreAtSeq, Latest: c.Spec.Drill}
	if from.At, err = c.Spec.RestoreTime(c.Created); err != nil {
		return fmt.Errorf("%w: %w", ErrPermanent, err)
	}
	r, ok := d.snapshotter(c.encryption()).(Restorer)
	if !ok {
		return fmt.Errorf("%w: this control plane can only restore snapshots", ErrPermanent)
	}
	if sharded, ok := r.(ShardedSnapshotter); ok {
		return sharded.InitializeClusterFrom(ctx, c.Name, c.Spec.NumShards, from, progress)
	} else if c.Spec.NumShards > 1 {
		return errOneShard
	}
	return r.InitializeFrom(ctx, c.Name, shard, from, progress)
}

// abandon cleans up after the restore of a cluster that is deleted.
func (d *Driver) abandon(ctx context.Context, c *Cluster) error {
	if r, ok := d.cfg.Snapshotter.(Restorer); ok && c.Spec.RestoreFrom != "" {
		return r.Abandon(ctx, c.Name, c.Spec.RestoreFrom)
	}
	return nil
}

// unneeded fails while another cluster is still to begin with one's past. It is asked before
// anything of that is deleted: who restores a cluster may well delete the old one next.
// It also fails while the clock cannot tell what the retention needs.
func (d *Driver) unneeded(ctx context.Context, source string) error {
	if !d.believesClock() {
		return ErrClock
	}
	names, err := d.cfg.Store.Clusters(ctx)
	if err != nil {
		return err
	}
	for _, name := range names {
		c, err := d.cfg.Store.Cluster(ctx, name)
		if err != nil {
			return err
		}
		if c == nil || c.Spec.RestoreFrom != source || c.Deleting != nil || c.Status.ObservedVersion > 0 || c.Status.Status == spec.CreateFailed {
			continue
		}
		for i := range c.Spec.NumShards {
			if st, err := d.state(ctx, name, i); err != nil {
				return err
			} else if !st.Initialized {
				return fmt.Errorf("waiting until cluster %s is restored from %s, or deleted", name, source)
			}
		}
	}
	return nil
}

// collect lets the log go that a new snapshot has made needless. The next one tries again.
func (d *Driver) collect(ctx context.Context, c *Cluster) {
	r, ok := d.snapshotter(c.encryption()).(Restorer)
	if !ok {
		return
	}
	err := d.unneeded(ctx, c.Name)
	if err == nil {
		err = r.Collect(ctx, c.Name)
	}
	if err != nil && ctx.Err() == nil {
		d.log.Warn("cannot clean up segments", "cluster", c.Name, "err", err)
	}
}
