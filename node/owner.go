package node

import (
	"context"
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/storage/ownership"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
)

// ownerLookEvery is how often a node looks whether the shard's objects are still its
// cluster's. The sealer does so, too, when a term begins and whenever it seals.
const ownerLookEvery = 30 * time.Second

func (n *Node) ownership() ownership.Shard {
	return ownership.Shard{Etcd: n.shard, Objects: n.segments, By: "node " + n.cfg.NodeID}
}

// disown says that the sealer has found another owner; the node ends then.
func (n *Node) disown(err error) {
	select {
	case n.disowned <- err:
	default: // was said already
	}
}

// watchOwner ends the node when another cluster has taken the shard's objects over,
// also one that has nothing to seal: it would answer from what is past. What it has
// acknowledged stays in etcd.
func (n *Node) watchOwner(ctx context.Context) error {
	tick := time.NewTicker(ownerLookEvery)
	defer tick.Stop()
	for {
		select {
		case err := <-n.disowned:
			return err
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
		owner := n.owner.Load()
		if owner == nil {
			continue // nothing is loaded yet
		}
		// That object storage is away is noticed elsewhere, and no reason to stop.
		if err := n.segments.StillOwner(ctx, *owner); errors.Is(err, s3segments.ErrNotOwner) {
			return err
		}
	}
}

// first makes sure that no other node has data of a shard that etcd does not know.
func (n *Node) first(ctx context.Context) error {
	nodes, err := n.shard.Nodes(ctx)
	if err != nil {
		return err
	}
	return n.outrun(ctx, nodes, 0)
}

// createShard makes the shard known to etcd if this node is its first, and makes sure
// that its objects are not those of a cluster in another etcd: two of them would
// ruin each other's log. When object storage holds data of a shard that etcd does not
// know, etcd has lost what it knew, or is another one than the data's.
func (n *Node) createShard(ctx context.Context) error {
	st, err := n.shard.State(ctx)
	if err != nil {
		return err
	}
	var owner s3segments.Owner
	if st.Initialized {
		owner, err = n.ownership().Claim(ctx)
	} else if err = n.first(ctx); err == nil {
		owner, err = n.ownership().Begin(ctx, snapshot.Open(n.store, n.cfg.Cluster, snapshot.Options{Logger: n.log}), false)
	}
	if err != nil {
		return err
	}
	if err := n.checkConditions(ctx, owner, st.Initialized); err != nil {
		return err
	}
	n.owner.Store(&owner)
	if st.Initialized {
		return nil
	}
	err = n.shard.Initialize(ctx, etcdfence.Sealed{})
	if errors.Is(err, etcdfence.ErrInitialized) {
		return nil // another node was first
	}
	if err == nil {
		n.log.Info("created the shard")
	}
	return err
}

// checkConditions tries whether object storage does conditional writes. No shard begins where it does
// not; one that exists goes on, as fencing in etcd is what keeps a second primary from writing.
func (n *Node) checkConditions(ctx context.Context, owner s3segments.Owner, exists bool) error {
	err := n.segments.CheckConditions(ctx, owner)
	if exists && errors.Is(err, s3segments.ErrNoConditions) {
		n.log.Error("object storage does not protect the log from being overwritten", "err", err)
		return nil
	}
	return err
}
