package switchover

import (
	"context"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

var modes = map[etcdfence.Phase]pairing.Mode{
	etcdfence.Writing: pairing.ModeWriting, etcdfence.Ending: pairing.ModeEnding, etcdfence.Ended: pairing.ModeEnded,
	etcdfence.Fenced: pairing.ModeFenced, etcdfence.Following: pairing.ModeFollowing, etcdfence.Frozen: pairing.ModeFrozen,
}

// observation is a View whose own record is the one in etcd.
type observation struct {
	pairing.View
	unchanged clientv3.Cmp // holds until etcd has another record
}

// observe reads a region. It needs the bucket only while the roles are changing.
func observe(ctx context.Context, c *clusterlog.Cluster, peer *pairing.Record) (*observation, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	for {
		o, numbers, err := outline(ctx, c)
		if err != nil {
			return nil, err
		}
		o.Peer, o.Now = peer, time.Now()
		if err := o.readShards(ctx, c, numbers); err != nil {
			return nil, err
		}
		switch {
		case o.Own.In(pairing.Requested):
			o.Obstacle, err = obstacle(ctx, c, o.Shards)
		case o.Own.In(pairing.Following) && peer.In(pairing.Switching):
			if failed := checkRepairsVerified(ctx, c, o.Shards); failed != nil { // it must not stop a promotion
				o.Obstacle = failed.Error()
			}
		case o.Own.In(pairing.Promoting):
			o.Unread, err = unread(ctx, c, o.Shards)
		}
		if err != nil {
			return nil, err
		}
		again, numbersAgain, err := outline(ctx, c)
		if err != nil || number(again.Own) == number(o.Own) && slices.Equal(numbers, numbersAgain) {
			return o, err
		}
	}
}

// outline reads the record, and the numbers of the shards that belong in its View.
func outline(ctx context.Context, c *clusterlog.Cluster) (o *observation, numbers []int, err error) {
	o = new(observation)
	if o.Own, o.unchanged, err = pairstore.Published(ctx, c.Etcd, c.Name); err != nil {
		return nil, nil, err
	}
	layout, err := c.Layout(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, s := range layout.Shards() {
		if s.State != etcdfence.Removed || o.Own.In(pairing.Rejoining) && !slices.Contains(o.Own.Removed, s.Number) {
			numbers = append(numbers, s.Number)
		} else {
			o.Removed = append(o.Removed, s.Number)
		}
	}
	// The other region may add shards with these numbers. If main has lost the topology, other etcds may still have members.
	if o.Own.In(pairing.Rejoining) && (layout.Sharded() || namesShards(o.Own)) {
		spare, err := spareShards(ctx, c)
		spare = slices.DeleteFunc(spare, func(n int) bool { return slices.Contains(numbers, n) || slices.Contains(o.Own.Removed, n) })
		return o, append(numbers, spare...), err
	}
	return o, numbers, nil
}

// namesShards reports whether a promotion was that of a sharded cluster.
func namesShards(r *pairing.Record) bool { return len(r.Points)+len(r.Removed) > 1 }

func (o *observation) readShards(ctx context.Context, c *clusterlog.Cluster, numbers []int) (err error) {
	var nodes []etcdfence.NodeInfo
	if o.Own.In(pairing.TakingOver) || o.Peer.In(pairing.Switching) {
		if nodes, err = c.Fence.Nodes(ctx); err != nil {
			return err
		}
	}
	o.Shards = make([]pairing.Shard, len(numbers))
	return inParallel(len(numbers), func(i int) error {
		st, err := c.Shard(numbers[i]).Fence.State(ctx)
		o.Shards[i] = describe(numbers[i], st, nodes)
		return err
	})
}

func describe(shard int, st etcdfence.State, nodes []etcdfence.NodeInfo) pairing.Shard {
	s := pairing.Shard{Point: pairing.Point{Shard: shard, Seq: st.Sealed.Seq, Epoch: st.Sealed.Epoch, Chain: st.Sealed.Chain}}
	if st.Initialized {
		s.Mode, s.Tag = modes[st.Sealed.Mode.Phase], st.Sealed.Mode.Generation
	}
	opened := st.Leader != nil && !st.Leader.Standby && (st.HeadEntries > 0 || st.Sealed.Epoch >= st.Leader.Epoch)
	for _, n := range nodes {
		if n.Shard != shard {
			continue
		}
		if s.Starting = !opened; st.Leader != nil && st.Leader.NodeID == n.ID {
			s.Led, s.Applied = true, n.Applied
		}
	}
	return s
}

// obstacle says why the primary region cannot switch over. No resharding starts once the request is published.
func obstacle(ctx context.Context, c *clusterlog.Cluster, shards []pairing.Shard) (string, error) {
	if reason, err := reshardingObstacle(ctx, c); reason != "" || err != nil {
		return reason, err
	}
	if reason, err := repairObstacle(ctx, c); reason != "" || err != nil {
		return reason, err
	}
	for _, s := range shards {
		if !slices.Contains([]pairing.Mode{pairing.ModeWriting, pairing.ModeEnding, pairing.ModeEnded}, s.Mode) {
			return fmt.Sprintf("shard %d is %v in the primary region", s.Shard, s.Mode), nil
		}
	}
	return "", nil
}

// unread reports whether the bucket has entries beyond the pointer of a frozen shard.
func unread(ctx context.Context, c *clusterlog.Cluster, shards []pairing.Shard) (bool, error) {
	behind := make([]bool, len(shards))
	err := inParallel(len(shards), func(i int) error {
		if shards[i].Mode != pairing.ModeFrozen {
			return nil
		}
		end, err := mirror.End(ctx, c.Store, shards[i].Shard)
		behind[i] = end.Seq > shards[i].Seq
		return err
	})
	return slices.Contains(behind, true), err
}

// inParallel calls do for 0 to n-1, also after a failure, and returns the first error.
func inParallel(n int, do func(int) error) error {
	var g errgroup.Group
	g.SetLimit(parallelShards)
	for i := range n {
		g.Go(func() error { return do(i) })
	}
	return g.Wait()
}
