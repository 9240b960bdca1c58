package agent

import (
	"cmp"
	"errors"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/keywrap"
)

// unwrapped are assignments with their private keys, and why those of some nodes are not at hand.
func unwrapped(all []fleet.Assignment, lookup keywrap.Lookup) (out []fleet.Assignment, locked map[string]error) {
	locked = map[string]error{}
	for _, a := range all {
		if a.Goal != fleet.Stop {
			var forClients, forEtcd error
			a.TLS, forClients = lookup(a.Cluster, a.TLS)
			a.Etcd, forEtcd = lookup(a.Cluster, a.Etcd)
			if err := cmp.Or(forClients, forEtcd); err != nil {
				locked[a.Node] = err
			}
		}
		out = append(out, a)
	}
	return out, locked
}

// last is what the node's process was started with, be it the one that runs or the one before; nil: none
// is known.
func (n *node) last() *fleet.Assignment { return cmp.Or(n.launched, n.ended) }

// usable are the assignments that can be carried out. A node whose keys are locked stays what it was,
// and is started again as that; a new one waits.
func (c *core) usable(all []fleet.Assignment, locked map[string]error) (out []fleet.Assignment) {
	for _, n := range c.nodes {
		n.locked, n.keyless = nil, false
	}
	for _, a := range all {
		if err := locked[a.Node]; err != nil {
			n := c.node(a.Node)
			n.locked = err
			if last := n.last(); last != nil && last.Node == a.Node {
				a = *last
			} else {
				n.keyless = true
			}
		}
		out = append(out, a)
	}
	return out
}

// sayLocked adds to a status why the node is not what it is assigned to be.
func (n *node) sayLocked(s fleet.Status) fleet.Status {
	switch {
	case n.locked == nil:
	case !errors.Is(n.locked, keywrap.ErrNotYet):
		s.Locked, s.Message = true, n.locked.Error()
	case n.keyless:
		s.State = fleet.Starting
	}
	return s
}
