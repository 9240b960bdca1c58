package node

import (
	"time"

	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
)

// reportSlots returns what a resharding plan and `redoubt status` need to know of this node, or nil if it is not in cluster mode.
func (n *Node) reportSlots() *insight.SlotUsage {
	if !n.cfg.clusterMode() {
		return nil
	}
	r := &insight.SlotUsage{Busy: n.engine.BulkWrite(), Stalled: n.metrics.slots.stalled(time.Now())}
	for _, u := range n.engine.Router.Usage() {
		r.Slots.Add(u.Slot)
		r.Keys += u.Keys
		r.Memory, r.Commands = append(r.Memory, u.Memory+u.Indexes), append(r.Commands, u.Commands)
	}
	return r
}
