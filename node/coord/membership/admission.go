package membership

import (
	"context"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/etcdfence"
)

// ErrShardRemoved means that the node's shard is no longer part of its cluster.
var ErrShardRemoved = errors.New("the shard was removed from the cluster")

// AdmitNode runs before the node registers or touches its shard. It fails if the node may not be part of the
// cluster.
func (m *Member) AdmitNode(ctx context.Context) error {
	if err := m.env.Etcd.CheckNodeID(ctx, m.cfg.NodeID, m.cfg.Shard); err != nil {
		return err
	}
	t, err := m.env.Etcd.Topology(ctx)
	if err != nil {
		return err
	}
	m.learn(func(f *clusterFacts) {
		if !f.topologyRead { // the watch may be ahead
			f.topology, f.topologyRead = t, true
		}
	})
	return m.check(t, false)
}

// AdmitData reports whether the node may serve the data with which it has caught up. If not, one of Tasks fails.
func (m *Member) AdmitData() bool {
	err := m.check(m.dir.Topology(), true)
	if err != nil {
		select {
		case m.refused <- err:
		default:
		}
	}
	return err == nil
}

// awaitRefusal fails once AdmitData has.
func (m *Member) awaitRefusal(ctx context.Context) error {
	select {
	case err := <-m.refused:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// check reports why the node may not serve under a topology. With caughtUp, it also examines the data.
func (m *Member) check(t *etcdfence.Topology, caughtUp bool) error {
	c := candidate{shard: m.cfg.Shard, clusterMode: m.cfg.ClusterMode, standalonePort: m.cfg.StandalonePort, caughtUp: caughtUp}
	if caughtUp {
		ownership, unownedKeys := m.env.Data()
		if unownedKeys && c.shard != 0 {
			m.legacy.Store(true)
		}
		c.ownership, c.legacy = ownership, m.legacy.Load()
	}
	return c.check(t)
}

// candidate is what decides whether a node may serve.
type candidate struct {
	shard          int
	clusterMode    bool
	standalonePort string // see Config.StandalonePort
	caughtUp       bool   // the next two are known
	ownership      bool   // the shard's log says which slots it owns
	legacy         bool   // it is not shard 0, and has data that was written without ownership
}

func (c candidate) check(t *etcdfence.Topology) error {
	entry := t.Shard(c.shard)
	sharded := t != nil || c.ownership
	switch {
	case entry != nil && entry.State == etcdfence.Removed:
		return fmt.Errorf("%w: shard %d has no slots and its number cannot be reused. Stop its nodes, or start them with --shard %d to add a new shard",
			ErrShardRemoved, c.shard, t.NextNumber())
	case c.legacy && (c.clusterMode || entry != nil):
		return fmt.Errorf("shard %d holds a standalone database, which cannot become part of a sharded cluster. "+
			"To read it, start its nodes without --cluster-enabled. To add a shard, use a number that has no data", c.shard)
	case !sharded:
	case !c.clusterMode && entry == nil && (c.legacy || !c.caughtUp): // a separate database under the cluster's name
	case !c.clusterMode:
		return fmt.Errorf("the cluster is sharded, and shard %d owns only some of the keys: start this node with --cluster-enabled", c.shard)
	case c.standalonePort != "":
		return fmt.Errorf("the cluster is sharded, so standalone clients cannot use it: start this node with --cluster-enabled and without --%s, "+
			"and point cluster clients at --cluster-endpoint-listen or at any node", c.standalonePort)
	}
	return nil
}
