package reconcile

import (
	"cmp"
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
)

// Layout is which shards a cluster has, and where. The zero value is that of a cluster that is not sharded.
type Layout struct {
	Topology *etcdfence.Topology
	// Etcd names the etcd cluster of each member. One that is absent lives in the main etcd.
	Etcd map[int]string
	// Draining are the members that are to be replaced, because their etcd cluster is being retired.
	Draining []int
	// Resharding is the last one.
	Resharding Resharding
}

// Resharding is the state of a cluster's last resharding. The zero value is none.
type Resharding struct {
	Shards     int // its goal; 0: it is a rebalancing, which only an operator starts
	Unfinished bool
	Cancelled  bool
}

func (l *Layout) etcd(shard int) string { return cmp.Or(l.Etcd[shard], etcdset.Main) }

// listShards finds the cluster's shards, and gives each an entry in the status.
func (d *decider) listShards() {
	t := d.in.Layout.Topology
	d.shards = t.Members()
	listed := slices.Clone(d.shards)
	for _, n := range slices.Sorted(maps.Keys(d.assigned)) {
		if t.Has(n) {
			continue
		}
		d.former = append(d.former, n)
		if slices.ContainsFunc(d.members(n), func(m *member) bool { return m.Goal == fleet.Run || m.alive() && !m.stopped() }) {
			listed = append(listed, n)
		}
	}
	slices.Sort(listed)
	d.status.Shards = make([]spec.ShardStatus, len(listed))
	for i, n := range listed {
		if was := shardIn(&d.in.Cluster.Status, n); was != nil {
			d.status.Shards[i] = *was
		}
		d.status.Shards[i].Name = spec.ShardName(n)
	}
}

// shardIn returns a shard's entry in a status, or nil.
func shardIn(status *spec.ClusterStatus, number int) *spec.ShardStatus {
	i, found := slices.BinarySearchFunc(status.Shards, number, func(s spec.ShardStatus, n int) int { return s.Number() - n })
	if !found {
		return nil
	}
	return &status.Shards[i]
}

// state returns a shard's state, and whether it is known. The list of nodes omits those of an unreachable etcd, so it
// cannot be trusted for a shard that has a primary and no node in it.
func (d *decider) state(shard int) (Shard, bool) {
	st, known := d.in.Shards[shard]
	if known && st.Leader != nil && d.in.Layout.etcd(shard) != etcdset.Main {
		known = slices.ContainsFunc(d.members(shard), func(m *member) bool { return m.node != nil })
	}
	return st, known
}

// forgotten reports whether a shard has nodes although the topology has never listed it. That is no loss in a
// standby, whose topology goes back to that of a promoted region.
func (d *decider) forgotten(shard int) bool {
	return !d.in.Region.Following && d.in.Layout.Topology.Shard(shard) == nil && slices.ContainsFunc(d.assigned[shard], func(a Assigned) bool { return a.Goal == fleet.Run })
}

// retire stops the nodes of a shard that is no member. Those of a removed shard first redirect their clients, and exit.
func (d *decider) retire(shard int) {
	s := &shardDecider{decider: d, i: shard, members: d.members(shard)}
	d.forget(shard)
	for _, m := range s.members {
		switch {
		case m.Goal != fleet.Run:
		case d.forgotten(shard):
			d.blockOnLost(shard)
		case m.serving() && m.current():
			d.pend("node %s of the removed shard %d is redirecting its clients", m.Node, shard)
		default:
			s.stop(m, "its shard was removed")
		}
	}
}

// describeShard fills in a shard's status, except for its nodes.
func (d *decider) describeShard(sh *spec.ShardStatus) {
	n, t := sh.Number(), d.in.Layout.Topology
	if !t.Has(n) {
		sh.Status, sh.Slots = spec.Deleting, ""
		return
	}
	sh.Etcd = d.in.Layout.etcd(n)
	entry := t.Shard(n)
	if slots, published := d.in.Slots[n]; published {
		sh.Slots = slots
	} else if t == nil || d.in.Slots != nil && (sh.Slots == "" || d.status.ObservedVersion == 0) { // a lost shard keeps its last known slots
		sh.Slots = entry.Initial.String()
	}
	switch {
	case d.in.Cluster.Deleting != nil, entry.State == etcdfence.Leaving:
		sh.Status = spec.Deleting
	case d.status.ObservedVersion == 0, entry.State == etcdfence.Joining:
		sh.Status = spec.Creating
	case d.in.Layout.Resharding.Unfinished, !d.steady[n]:
		sh.Status = spec.Modifying
	default:
		sh.Status = spec.Available
	}
}
