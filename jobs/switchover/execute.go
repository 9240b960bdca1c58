package switchover

import (
	"context"
	"errors"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/region/bucketfeed"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/wal"
)

var errOvertaken = errors.New("the region has a newer record")

// overtaken reports whether a step has failed only because another driver was faster.
func overtaken(err error) bool {
	return errors.Is(err, errOvertaken) || errors.Is(err, etcdfence.ErrStale) || errors.Is(err, etcdfence.ErrGuard) ||
		errors.Is(err, etcdfence.ErrTopologyGuard)
}

// round executes the steps that follow from one observation.
type round struct {
	*Region
	*observation
	flush    func(context.Context) error // nil outside the daemon
	progress func(string)
}

func (r round) run(ctx context.Context, steps []pairing.Step) error {
	confirmed := false
	for _, s := range steps {
		// A deposed region stops writing even while its own bucket is unavailable.
		if urgent := s.Op == pairing.Fence && r.Deposed(); !confirmed && !urgent {
			if err := r.confirm(ctx); err != nil {
				return err
			}
			confirmed = true
		}
		r.progress(string(s.Op))
		if err := r.step(ctx, s); err != nil {
			return fmt.Errorf("%s: %w", s.Op, err)
		}
	}
	return nil
}

// confirm rules out an etcd that was restored from a backup with an old record, or that a recovery has replaced.
func (r round) confirm(ctx context.Context) error {
	switch own, err := r.refresh(ctx); {
	case err != nil:
		return err
	case number(own) > r.Own.Number:
		return errOvertaken
	case number(own) < r.Own.Number || own.Region != r.Own.Region:
		return fmt.Errorf("%s lacks record %d, which etcd has: the bucket has lost data, or is not this region's", r.cfg.Cluster.Store.URL(bucketkeys.Pair), r.Own.Number)
	}
	return r.owner(0).Check(ctx)
}

func (r round) step(ctx context.Context, s pairing.Step) error {
	switch c := r.cfg.Cluster; s.Op {
	case pairing.Append:
		err := r.append(ctx, s.Record)
		if errors.Is(err, s3segments.ErrExists) {
			return errOvertaken
		}
		return err
	case pairing.Flush:
		if r.flush == nil {
			return errors.New("this process runs no mirror")
		}
		return r.flush(ctx)
	case pairing.Close:
		if err := mirror.Fence(ctx, c.Store, r.Own.Generation); err != nil {
			return err
		}
		a := r.applier(c)
		a.Final = true
		catalog, err := a.Apply(ctx)
		if err == nil && catalog != nil {
			err = r.finalize(ctx, catalog.Level) // this etcd may never have followed the other region
		}
		if err != nil {
			return err
		}
		return r.activateMembers(ctx)
	case pairing.SetAside:
		return r.setAside(ctx)
	}
	return inParallel(len(s.Points), func(i int) error { return r.stepShard(ctx, s, s.Points[i]) })
}

func (r round) stepShard(ctx context.Context, s pairing.Step, at pairing.Point) (err error) {
	c := r.cfg.Cluster
	shard := c.Shard(at.Shard)
	switch m := (etcdfence.Modes{Shard: shard.Fence}); s.Op {
	case pairing.End:
		return m.End(ctx, s.Tag, r.Own.Peer)
	case pairing.Resume:
		return m.Resume(ctx, s.Tag)
	case pairing.Follow:
		return m.Follow(ctx, s.Tag)
	case pairing.Drain:
		_, err = bucketfeed.New(shard.Fence, shard.Log.Segments, c.Snapshots).Drain(ctx)
		return err
	case pairing.Freeze:
		_, err = m.Freeze(ctx, s.Tag)
		return err
	case pairing.Sweep:
		return mirror.Sweep(ctx, c.Store, at.Shard, at.Seq, r.Own.EpochBase)
	case pairing.Write:
		return m.Write(ctx, s.Tag, at.Position(), r.Own.EpochBase)
	case pairing.Fence:
		return m.Fence(ctx, s.Tag)
	case pairing.Rewind:
		to := etcdfence.Sealed{Seq: at.Seq, Epoch: at.Epoch, Chain: at.Chain}
		if slices.Contains(r.Own.Points, at) { // a shard that the other region adds later begins with low epochs
			to.EpochBase = r.Own.EpochBase
		}
		return m.Rewind(ctx, s.Tag, to)
	case pairing.Reset:
		end, err := mirror.End(ctx, c.Store, at.Shard)
		if err != nil {
			return err
		}
		return m.Rewind(ctx, s.Tag, end)
	}
	return errors.ErrUnsupported
}

func (r round) setAside(ctx context.Context) error {
	if r.cfg.Other == nil {
		return errNoOther
	}
	if err := r.dropResharding(ctx); err != nil {
		return err
	}
	p := recovery.Promotion{Generation: r.Own.Generation, Points: map[int]wal.Position{}, Removed: r.Own.Removed, Other: r.cfg.Other}
	for _, s := range r.Shards {
		p.Points[s.Shard] = wal.Position{} // unless the promotion names it
	}
	for _, at := range r.Own.Points {
		p.Points[at.Shard] = at.Position()
	}
	lost, err := recovery.SetAside(ctx, r.cfg.Cluster, p)
	if err == nil {
		r.cfg.Cluster.Logger.Warn("the other region was promoted; `redoubt changes --lost` lists the writes that it lacks", "entries", lost.Entries())
	}
	return err
}

// applier applies the catalog for as long as the observed record is current.
func (o *observation) applier(c *clusterlog.Cluster) *mirror.Applier {
	return &mirror.Applier{Local: c, Guards: []clientv3.Cmp{o.unchanged}, Create: func(ctx context.Context, shard int) error {
		if _, err := c.Fence.PlaceShard(ctx, shard, ""); err != nil {
			return err
		}
		return etcdfence.Modes{Shard: c.Shard(shard).Fence}.Create(ctx, o.Own.Tag())
	}}
}
