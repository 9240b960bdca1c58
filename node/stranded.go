package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/wal"
)

// strandedEvery is how often a node whose data is not of etcd's log looks whether it is
// again, and says so.
const strandedEvery = 3 * time.Second

// isStranded tells whether a node cannot go on because etcd's log is not the one that it
// has applied. All that a node applies is committed, so this is so only when etcd was
// put back to an earlier state.
func (n *Node) isStranded(ctx context.Context, err error) bool {
	if errors.Is(err, wal.ErrChain) || errors.Is(err, wal.ErrEpoch) {
		err = n.shard.Holds(ctx, n.engine.Position())
	}
	return errors.Is(err, etcdfence.ErrDiverged) || errors.Is(err, etcdfence.ErrNotInitialized)
}

// stranded keeps the data of such a node: it may be the last copy of what was
// acknowledged. The node answers reads, as a replica does, and neither follows nor
// leads. It returns when it is time to look again: the true etcd may be back.
func (n *Node) stranded(ctx context.Context, why error) error {
	if broken.Is(broken.OldLogTrusted) {
		return fmt.Errorf("%w: %w", errReload, why)
	}
	if n.region.rejoinLog(ctx) || ctx.Err() != nil {
		return ctx.Err()
	}
	n.leader.Led(nil)
	n.leftLog()
	n.log.Error("etcd was restored from a backup and has lost acknowledged writes. This node keeps its data, answers reads (after READONLY) "+
		"and will not lead. Do not stop it: bring back the newer etcd, or run `redoubt recover --all`",
		"save", "redoubt snapshot create --from-node "+n.announce.any, "applied", n.engine.Position(), "err", why)
	return pause(ctx, strandedEvery)
}

// leftLog notes that etcd's log is not the one that was applied. What the node has said under nodes/ was
// put back with it, so it says that again.
func (n *Node) leftLog() {
	n.offLog.Store(true)
	n.roleChanged()
}

// outrun finds another node that has applied more than there is in etcd's log, which is
// so only when etcd was put back. It is asked by a node that has applied the log up to own
// and would go on from there: a second history would begin. Errors: etcdfence.ErrDiverged.
func (n *Node) outrun(ctx context.Context, nodes []etcdfence.NodeInfo, own uint64) error {
	var first etcdfence.NodeInfo
	for _, i := range n.others(nodes) {
		if i.Applied = max(i.Applied, i.Dropped); i.Applied > first.Applied {
			first = i
		}
	}
	if first.Applied <= own || broken.Is(broken.OldLogTrusted) {
		return nil // as ever: no request is made for this
	}
	st, err := n.shard.State(ctx)
	if err != nil || first.Applied <= st.Tail {
		return err
	}
	return fmt.Errorf("%w: etcd was restored from a backup: node %s has applied entry %d, and the log ends with entry %d",
		etcdfence.ErrDiverged, first.ID, first.Applied, st.Tail)
}

// hasDropped makes sure that etcd's log has what this node knew to be committed when it
// had to drop its data: it must not begin again with less. Errors:
// etcdfence.ErrDiverged, which passes when the true etcd is back.
func (n *Node) hasDropped(ctx context.Context) error {
	dropped := n.dropped.Load()
	if dropped == nil || broken.Is(broken.OldLogTrusted) {
		return nil
	}
	err := n.shard.Holds(ctx, *dropped)
	if errors.Is(err, etcdfence.ErrTrimmed) {
		return nil // the log has gone on
	}
	if errors.Is(err, etcdfence.ErrDiverged) {
		n.leftLog()
	}
	if err != nil {
		return fmt.Errorf("etcd was restored from a backup and has lost acknowledged writes: %w", err)
	}
	return nil
}
