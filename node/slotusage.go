package node

import "github.com/redoubtdb/redoubt/internal/telemetry/insight"

// reportSlots returns what a resharding plan needs to know of this node, or nil if it is not in cluster mode.
func (n *Node) reportSlots() *insight.SlotUsage {
	if !n.cfg.clusterMode() {
		return nil
	}
	r := &insight.SlotUsage{Busy: n.engine.BulkWrite()}
	for _, u := range n.engine.SlotUsage() {
		r.Slots.Add(u.Slot)
		r.Memory, r.Commands = append(r.Memory, u.Memory), append(r.Commands, u.Commands)
	}
	return r
}
