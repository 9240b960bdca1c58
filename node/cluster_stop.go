package node

import (
	"context"
	"sync"
	"time"
)

// redirectFor is how long a stopping node answers MOVED once its shard has another primary.
const redirectFor = 250 * time.Millisecond

// redirectClusterClients lets the cluster clients of a stopping node learn the next primary from a redirect,
// rather than from a closed connection. The caller watches the leader meanwhile.
func (n *Node) redirectClusterClients(ctx context.Context) {
	if !n.cfg.clusterMode() || !n.engine.HasClusterClients() {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	var viewing sync.WaitGroup
	viewing.Go(func() { _ = n.member.KeepView(ctx) }) // that of Run has ended
	defer viewing.Wait()
	defer cancel()
	err := n.leader.Until(ctx, func() bool {
		l := n.leader.Leader()
		return l != nil && l.NodeID != n.cfg.NodeID
	})
	if err == nil {
		_ = pause(ctx, redirectFor)
	}
}
