package node

import (
	"context"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/ops/timekeeper"
)

// newTimekeeper connects a keeper to the node, of which only the clock and the store need to exist yet.
func newTimekeeper(n *Node) *timekeeper.Keeper {
	return timekeeper.New(timekeeper.Env{
		Clock: n.clock, Logger: n.log, BucketTime: n.store.ProbeClock, Primary: n.elected.Load, Changed: n.reregister,
		HandOver: func(ctx context.Context, to string) bool { return handOverForClock(ctx, n, to) },
	})
}

// handOverForClock implements timekeeper.Env.HandOver. The node compensates for its clock, so it takes no risk to leave.
func handOverForClock(ctx context.Context, n *Node, to string) bool {
	p := n.leading.Load()
	if p == nil || n.cfg.NoClockFailover {
		return false
	}
	n.awaitRunningScript()
	if mustStay(n, p) {
		return false
	}
	n.log.Warn("failing over, because this machine's clock is ahead", "to", to)
	request, cancel := context.WithTimeout(ctx, handoverStands)
	defer cancel()
	err := n.shard.RequestHandover(request, etcdfence.Handover{To: to, Epoch: p.term.Epoch(), Cause: etcdfence.CauseMaintenance})
	if err != nil && ctx.Err() == nil {
		n.log.Warn("cannot request the failover", "to", to, "err", err)
	}
	return true
}
