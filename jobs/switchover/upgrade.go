package switchover

import (
	"context"

	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/wal/level"
)

// finalizer finalizes the format level that both regions have agreed to. It is for one goroutine.
type finalizer struct {
	*Region
	region   string // the ID that promised belongs to
	promised int    // as this region's bucket has it
}

// step publishes this region's agreement, and looks for the other's. The bucket outranks an etcd that has lost it.
func (f *finalizer) step(ctx context.Context, seen *reading) error {
	if seen == nil || seen.record.Role() == pairing.RoleNone {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	own, fence := seen.record, f.cfg.Cluster.Fence
	if f.region != own.Region {
		promised, err := f.own.Promised(ctx, own.Region)
		if err != nil {
			return err
		}
		f.region, f.promised = own.Region, max(promised, level.Automatic)
	}
	st, err := f.cfg.Cluster.Shard(0).Fence.State(ctx)
	if err != nil || !st.Initialized { // it is lost or deleted
		return err
	}
	at, err := f.cfg.Cluster.Shard(0).Fence.Level(ctx) // a recovery restores that, but not the hold
	if err != nil {
		return err
	}
	hold, err := fence.UpdateHold(ctx, func(h level.Hold) level.Hold { return h.Finalize(at).Agree(f.promised, true) })
	if err != nil {
		return err
	}
	if hold.Promised() > f.promised {
		if err := f.own.Promise(ctx, own.Region, hold.Promised()); err != nil {
			return err
		}
		f.promised = hold.Promised()
	}
	if f.promised <= hold.Ceiling() {
		return nil
	}
	theirs, err := f.other.Promised(ctx, own.Peer)
	if err != nil {
		return err
	}
	return f.finalize(ctx, min(f.promised, theirs))
}

func (r *Region) finalize(ctx context.Context, to int) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	_, err := r.cfg.Cluster.Fence.UpdateHold(ctx, func(h level.Hold) level.Hold { return h.Finalize(to) })
	return err
}

// follow applies the primary region's catalog. A level that it already writes is final for its standby.
func (r *Region) follow(ctx context.Context, a *mirror.Applier) (*mirror.Catalog, error) {
	c, err := a.Apply(ctx)
	if err == nil && c != nil && c.Filled && !c.Closed {
		err = r.finalize(ctx, c.Level)
	}
	return c, err
}
