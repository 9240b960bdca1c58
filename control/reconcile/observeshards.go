package reconcile

import (
	"context"
	"errors"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
)

// readsPerEtcd is how many shards are read from one etcd cluster at a time.
const readsPerEtcd = 8

// observeShards reads a cluster's layout, shards, slots and nodes. Its etcd clusters are read concurrently and for a
// bounded time, so that an unreachable one hides only its own shards.
func (d *Driver) observeShards(ctx context.Context, in *Input) (err error) {
	name := in.Cluster.Name
	sharding, able := d.cfg.Shards.(Sharding)
	if in.Cluster.clusterMode() || in.Region.Generation > 0 || in.Cluster.Status.Region != nil {
		if !able {
			return errNoSharding
		}
		if in.Layout, err = sharding.Layout(ctx, name); err != nil {
			return err
		}
		if in.Layout.Topology != nil { // the other region may have sharded it
			in.Cluster.Spec.ClusterMode = spec.ModeEnabled
		}
	}
	byEtcd := map[string][]int{}
	for _, n := range in.Layout.Topology.Members() {
		byEtcd[in.Layout.etcd(n)] = append(byEtcd[in.Layout.etcd(n)], n)
	}
	bounded, cancel := context.WithTimeout(ctx, d.cfg.Pass/3)
	defer cancel()
	brief, cancel := context.WithTimeout(ctx, d.cfg.Pass/6)
	defer cancel()
	var reading sync.WaitGroup
	var mu sync.Mutex
	for etcd, shards := range byEtcd {
		within := brief
		if etcd == etcdset.Main {
			within = bounded
		}
		reading.Go(func() {
			err := d.readShards(within, name, shards, func(n int, s Shard) {
				mu.Lock()
				defer mu.Unlock()
				in.Shards[n] = s
			})
			if err != nil && ctx.Err() == nil {
				d.log.Warn("cannot read shard", "cluster", name, "etcd", etcd, "err", err)
			}
		})
	}
	if in.Layout.Topology != nil {
		reading.Go(func() {
			var err error
			if in.Slots, err = sharding.Slots(brief, name); err != nil && ctx.Err() == nil {
				d.log.Warn("cannot read the slots", "cluster", name, "err", err)
			}
		})
	}
	in.Nodes, err = d.cfg.Shards.Nodes(ctx, name)
	reading.Wait()
	return errors.Join(err, context.Cause(ctx))
}

// readShards calls found, concurrently, for each shard that can be read. It returns the first error.
func (d *Driver) readShards(ctx context.Context, cluster string, shards []int, found func(int, Shard)) error {
	var g errgroup.Group
	g.SetLimit(readsPerEtcd)
	for _, n := range shards {
		g.Go(func() error {
			st, err := d.cfg.Shards.State(ctx, cluster, n)
			if err == nil {
				found(n, Shard{Initialized: st.Initialized, Tail: st.Tail, Sealed: st.Sealed.Seq, Leader: st.Leader, Asked: d.memory.asked(cluster, n)})
			}
			return err
		})
	}
	return g.Wait()
}
