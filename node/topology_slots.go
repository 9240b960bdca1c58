package node

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/internal/slot"
)

// announceEvery is the pause between two attempts of announcePrimary.
const announceEvery = 100 * time.Millisecond

// announcePrimary is a duty of a term in cluster mode. It logs the shard's initial slots if they are missing, and then
// tells the other shards where to redirect. Until the slots are logged, the engine holds their requests.
func (n *Node) announcePrimary(ctx context.Context, p *leadership) {
	for warned := false; ; {
		err := n.assignSlots(ctx)
		if err == nil {
			err = p.term.Announce(ctx)
		}
		if err == nil || ctx.Err() != nil || lost(err) {
			return
		}
		if !warned {
			warned = true
			n.log.Warn("the primary cannot serve cluster clients yet, retrying", "err", err)
		}
		if pause(ctx, announceEvery) != nil {
			return
		}
	}
}

// assignSlots logs the slots that the topology gives a new shard: none, unless the cluster was created with it. A
// shard 0 that starts with all slots needs no entry.
func (n *Node) assignSlots(ctx context.Context) error {
	var slots slot.Set
	if entry := n.topology.current().topology.Shard(n.cfg.Shard); entry != nil {
		slots = entry.Initial
	}
	if n.cfg.Shard == 0 && slots.Len() == slot.Count {
		return nil
	}
	return n.engine.Moves.AssignSlots(ctx, slots)
}
