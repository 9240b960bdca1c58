package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/wal/level"
)

// A node writes no level below level.Oldest, and any node that has loaded can be elected or promoted. So it raises a
// lower shard before it uses the loaded data, or exits: an election never fails because of the level.
//
// The level is irreversible, so it depends on the cluster's hold (level.Hold):
//
//   - If the cluster has finalized the level, the node raises the shard even while others serve it. That is the case
//     of a new shard in a running cluster, and of a standby, whose leader raises no level. Stored data of that level
//     proves the finalization too, so the loss of etcd and of the other region does not keep a shard down.
//   - If the cluster runs and has not finalized it, the operator is keeping a rollback open, and the node exits.
//   - If the cluster is new, recovered or stopped, the node finalizes the level. In a pair that is only this region's
//     agreement, because the other region may have to follow this log. The mirrors exchange the agreements.

// errLevelHeld means that the shard is below level.Oldest, and may not rise.
var errLevelHeld = fmt.Errorf("this version writes no format level below %d, and cannot raise the shard to it", level.Oldest)

// heldPatience is how long a start waits for that to change, in addition to a leader's lease. It covers the
// registrations of nodes that have crashed, and the mirrors' exchange.
const heldPatience = 4 * etcdfence.DefaultNodeTTL

// reachOldestLevel raises a shard to level.Oldest, unless it is there. loaded is the level of its data.
// Error: errLevelHeld.
func (u *upgrade) reachOldestLevel(ctx context.Context, shard *etcdfence.Shard, loaded int) error {
	deadline := time.Now().Add(heldPatience + u.cfg.LeaseTTL)
	var reported trouble
	for {
		err := u.tryOldestLevel(ctx, shard, loaded)
		if err == nil {
			u.reachedOldest.Store(true)
			return nil
		}
		if !errors.Is(err, errLevelHeld) || time.Now().After(deadline) {
			return err
		}
		if reported.set(err.Error()) {
			u.log.Warn("waiting for the shard's format level", "why", err)
		}
		if err := pause(ctx, levelLookEvery); err != nil {
			return err
		}
	}
}

func (u *upgrade) tryOldestLevel(ctx context.Context, shard *etcdfence.Shard, loaded int) error {
	was, err := shard.Level(ctx)
	if err != nil {
		return err
	}
	if was >= level.Oldest {
		return nil
	}
	if loaded < level.Oldest {
		if err := u.finalizeOldestLevel(ctx); err != nil {
			return err
		}
	}

	var refusal error
	_, err = shard.RaiseLevel(ctx, level.Oldest, func(nodes []etcdfence.NodeInfo) bool {
		nodes = slices.DeleteFunc(nodes, func(n etcdfence.NodeInfo) bool { return n.Shard != u.cfg.Shard })
		refusal = u.checkReaders(nodes)
		return refusal == nil
	})
	if err != nil {
		return err
	}
	if refusal != nil {
		return refusal
	}
	u.log.Info("raised the shard's format level", "format_level", level.Oldest, "was", was)
	return nil
}

// finalizeOldestLevel returns nil once the cluster's shards may rise to level.Oldest.
func (u *upgrade) finalizeOldestLevel(ctx context.Context) error {
	hold, err := u.cluster.UpdateHold(ctx, func(h level.Hold) level.Hold { return h }) // only reads
	if err != nil {
		return err
	}
	if hold.Ceiling() >= level.Oldest {
		return nil
	}

	nodes, err := u.cluster.AllNodes(ctx)
	if err != nil {
		return err
	}
	if etcdfence.FinalizedLevel(nodes) >= level.Oldest { // a recovery does not restore the stored hold
		return nil
	}
	if err := u.checkReaders(nodes); err != nil {
		return err
	}
	if etcdfence.RunsBelowOldest(nodes) {
		return fmt.Errorf("%w: the cluster is running, and its last upgrade is not finalized: %s", errLevelHeld, level.AdviceBelowOldest(u.cfg.Cluster))
	}

	pair, _, err := pairstore.Published(ctx, u.cfg.Etcd, u.cfg.Cluster)
	if err != nil {
		return err
	}
	paired := pair.Role() != pairing.RoleNone && !pair.In(pairing.Left) // a detached standby keeps its role
	hold, err = u.cluster.UpdateHold(ctx, func(h level.Hold) level.Hold { return h.Agree(level.Oldest, paired) })
	if err != nil {
		return err
	}
	if hold.Ceiling() < level.Oldest {
		return fmt.Errorf("%w: the other region has not agreed. Keep the mirror running in both regions. In the other one, run "+
			"`redoubt upgrade finalize --cluster %s` on release 880de4ed, or start its stopped nodes with this version. "+
			"If that region is lost for good, run `redoubt standby detach`", errLevelHeld, u.cfg.Cluster)
	}
	return nil
}

// checkReaders refuses to leave one of these nodes behind.
func (u *upgrade) checkReaders(nodes []etcdfence.NodeInfo) error {
	for _, n := range nodes {
		if n.Reads < level.Oldest {
			return fmt.Errorf("%w: node %s reads only up to level %d: %s", errLevelHeld, n.ID, level.Said(n.Reads), level.AdviceBelowOldest(u.cfg.Cluster))
		}
	}
	return nil
}
