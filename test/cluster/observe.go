package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/testenv"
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
	if err := n.Ready(Patience, func(ctx context.Context) error { return c.checkLoaded(ctx, n) }); err != nil {
		c.T.Fatalf("waited until %s serves: %v", n.ID, err)
	}
	c.Primary()
}

// checkLoaded returns an error unless the node answers, and has loaded its data.
func (c *Cluster) checkLoaded(ctx context.Context, n *Node) error {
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
}

// AwaitSettled waits until a standalone cluster has a primary, and all other nodes are replicas that can take over.
func (c *Cluster) AwaitSettled() {
	c.T.Helper()
	testenv.Eventually(c.T, Patience, "all nodes have a role", func(ctx context.Context) error {
		primary, err := c.findPrimary(ctx, nil)
		if err != nil {
			return err
		}
		// A killed process leaves its registration behind, so ask each node before trusting what is registered.
		want := map[string]string{}
		for _, n := range c.Nodes {
			if err := c.checkLoaded(ctx, n); err != nil {
				return fmt.Errorf("%s: %w", n.ID, err)
			}
			want[n.ID] = "replica"
		}
		want[primary.ID] = "primary"
		nodes, err := c.Shard.Nodes(ctx)
		if err != nil {
			return err
		}
		got := map[string]string{}
		for _, n := range nodes {
			got[n.ID] = n.Role
		}
		if !maps.Equal(got, want) {
			return fmt.Errorf("the registered roles are %v, want %v", got, want)
		}
		return nil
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
	err = db.Get(ctx, "no-such-key").Err()
	switched := redis.HasErrorPrefix(err, "EXPORTING") // after an export's switch, that is the primary's answer
	if !errors.Is(err, redis.Nil) && !switched {
		return nil, fmt.Errorf("%s leads and answers a read with %v", n.ID, err)
	}
	return n, nil
}
