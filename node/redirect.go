package node

import (
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/ops/admin"
)

var _ engine.PrimaryFinder = host{}

// PrimaryAddress implements engine.PrimaryFinder.
func (h host) PrimaryAddress(p engine.Peer) string {
	l := h.leader.Leader()
	if l == nil || l.NodeID == h.cfg.NodeID {
		return ""
	}
	return admin.RedirectAddress(p, l)
}
