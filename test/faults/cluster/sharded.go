package cluster

import (
	"context"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// StartSharded starts a sharded cluster, and returns its shards once all of them serve.
func StartSharded(t testenv.TB, o Options, shards int) []*Cluster {
	t.Helper()
	first := &Cluster{common: startCommon(t, o)}
	first.sharded = true
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	if _, err := first.Shared().CreateTopology(ctx, shards); err != nil {
		t.Fatalf("create the topology: %v", err)
	}
	var all []*Cluster
	for number := range shards {
		all = append(all, first.StartShard(t, number))
	}
	for _, c := range all {
		if err := c.WaitHealthy(ctx); err != nil {
			t.Fatalf("start shard %d: %v", c.Number, err)
		}
	}
	return all
}

// StartShard starts the nodes of another shard of c's cluster. It does not wait for them, or change the topology.
func (c *Cluster) StartShard(t testenv.TB, number int) *Cluster {
	t.Helper()
	s := &Cluster{common: c.common, Number: number}
	s.startNodes(t)
	return s
}

// Shared is what the shards have in common in etcd.
func (c *Cluster) Shared() *etcdfence.Cluster {
	return etcdfence.OpenCluster(c.mainEtcd().client, Name, etcdfence.Options{})
}

// ClusterSlots is a node's reply to CLUSTER SLOTS.
func (n *Node) ClusterSlots(ctx context.Context) (reply any, err error) {
	err = n.ask(ctx, func(ctx context.Context, conn *redis.Conn) error {
		reply, err = conn.Do(ctx, "CLUSTER", "SLOTS").Result()
		return err
	})
	return reply, err
}
