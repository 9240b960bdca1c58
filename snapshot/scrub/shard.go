package scrub

import (
	"cmp"
	"context"
	"time"

	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/ownership"
)

// Shard scrubs a shard, which may have been removed, in the cluster's own bucket. It stores and returns the Status.
func Shard(ctx context.Context, c *clusterlog.Cluster, shard int, o Options) (Status, error) {
	return finish(ctx, c, ownPass(c, shard, o))
}

func finish(ctx context.Context, c *clusterlog.Cluster, p *Pass) (Status, error) {
	r, failure := p.Run(ctx)
	s, err := update(ctx, c.Etcd, c.Name, p.Shard, func(s *Status) {
		if failure != nil {
			s.noteFailure(p.Shard, failure)
		} else if s.Note(r, p.Recheck, time.Now()); p.Budget != nil {
			s.Rotation = r.Rotation
		}
	})
	return s, cmp.Or(failure, err)
}

// ownPass compares a bucket with etcd, as long as that etcd owns it.
func ownPass(c *clusterlog.Cluster, shard int, o Options) *Pass {
	expect := func(ctx context.Context) (want Expected, _ error) {
		ctx, cancel := context.WithTimeout(ctx, 3*etcdTimeout)
		defer cancel()
		layout, err := c.Layout(ctx)
		if err != nil {
			return want, err
		}
		s := c.Shard(shard)
		if layout.Removed(shard) { // its etcd may be gone
			s = c.Shard(layout.Members()[0])
		}
		if err := (ownership.Shard{Etcd: s.Fence, Objects: s.Log.Segments}).Check(ctx); err != nil || s.Number != shard {
			return want, err
		}
		state, err := s.Fence.State(ctx)
		if err != nil {
			return want, err
		}
		want = Expected{Sealed: &state.Sealed, Head: s.Fence, Tail: state.Tail}
		want.DataKey, err = s.Fence.DataKey(ctx)
		return want, err
	}
	guard := func(ctx context.Context) error {
		_, err := expect(ctx)
		return err
	}
	return &Pass{Options: o, Store: c.Store, Shard: shard, Expect: expect, Guard: guard}
}
