package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// Addrs returns the address of each node.
func (c *Cluster) Addrs() (all []string) {
	for _, n := range c.Nodes {
		all = append(all, n.Addr)
	}
	return all
}

// AwaitServing waits until a node of a standalone cluster has loaded its data, and the cluster has a primary.
func (c *Cluster) AwaitServing(n *Node) {
	c.T.Helper()
	err := n.Ready(Patience, func(ctx context.Context) error {
		db := c.Dial(n.Addr)
		defer db.Close()
		if err := db.Ping(ctx).Err(); err != nil {
			return err
		}
		role, err := db.Do(ctx, "ROLE").Slice()
		if err == nil && role[0] == "slave" && role[3] != "connected" {
			err = fmt.Errorf("replication state %v", role[3])
		}
		return err
	})
	if err != nil {
		c.T.Fatalf("waited until %s serves: %v", n.ID, err)
	}
	c.Primary()
}

// AwaitSettled waits until a standalone cluster has a primary, and all other nodes are registered as replicas.
func (c *Cluster) AwaitSettled() {
	c.T.Helper()
	testenv.Eventually(c.T, Patience, "all nodes have a role", func(ctx context.Context) error {
		if _, err := c.findPrimary(ctx, nil); err != nil {
			return err
		}
		nodes, err := c.Shard.Nodes(ctx)
		replicas := 0
		for _, n := range nodes {
			if n.Role == "replica" {
				replicas++
			}
		}
		if err == nil && (len(nodes) != len(c.Nodes) || replicas != len(c.Nodes)-1) {
			err = fmt.Errorf("nodes: %+v", nodes)
		}
		return err
	})
}

// failoverTimeout is less than Patience, because a failover that takes longer is a fault.
const failoverTimeout = 30 * time.Second

// Primary waits until a node of a standalone cluster leads and answers a read.
func (c *Cluster) Primary() *Node {
	c.T.Helper()
	return c.PrimaryOtherThan(nil)
}

// PrimaryOtherThan is Primary, but does not accept the given node.
func (c *Cluster) PrimaryOtherThan(old *Node) (primary *Node) {
	c.T.Helper()
	testenv.Eventually(c.T, failoverTimeout, "a primary serves", func(ctx context.Context) (err error) {
		primary, err = c.findPrimary(ctx, old)
		return err
	})
	return primary
}

func (c *Cluster) findPrimary(ctx context.Context, except *Node) (*Node, error) {
	st, err := c.Shard.State(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(c.Nodes, func(n *Node) bool { return n != except && st.Leader != nil && st.Leader.NodeID == n.ID })
	if i < 0 {
		return nil, fmt.Errorf("the leader is still %+v", st.Leader)
	}
	n := c.Nodes[i]
	db := c.Dial(n.Addr)
	defer db.Close()
	if err := db.Get(ctx, "no-such-key").Err(); !errors.Is(err, redis.Nil) {
		return nil, fmt.Errorf("%s leads and answers a read with %v", n.ID, err)
	}
	return n, nil
}
