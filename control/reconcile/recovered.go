package reconcile

import (
	"slices"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
)

// recovering reports whether etcd has lost a shard, or the cluster does not serve again yet. The status remembers
// that: only a recovery, or a log that is not encrypted yet, makes a cluster modifying at its observed version.
func (d *decider) recovering() bool {
	c := &d.in.Cluster
	return d.shardLost || c.Status.Status == spec.Modifying && c.Status.ObservedVersion == c.Version && !d.serves()
}

// serves reports whether clients can write to every shard through the endpoint that the status names.
func (d *decider) serves() bool {
	for _, n := range d.shards {
		if !slices.ContainsFunc(d.members(n), func(m *member) bool {
			return m.leader && m.alive() && m.current() && m.node.Role == rolePrimary && !misaddressed(m.Assignment, *m.host)
		}) {
			return false
		}
		if d.in.Layout.Topology != nil && d.in.Slots[n] == "" && !d.in.Layout.Resharding.Unfinished && !d.outwaited() {
			return false
		}
	}
	own := d.ownEndpoint()
	if own == nil {
		return true
	}
	address := d.in.Cluster.Status.ClusterEndpoint.Address
	if !slices.Contains(d.endpointAddresses(), address) || own.TLS != nil && !goodFor(own.TLS, []string{address}) {
		return false
	}
	return d.reached() && len(d.in.Relays) >= d.relayingHosts() && len(d.actions) == 0 && len(d.pending) == 0 || d.outwaited()
}

// outwaited reports whether the newest node has run for so long that what is still missing may stay so.
func (d *decider) outwaited() bool {
	for _, n := range d.in.Nodes {
		if d.in.Now.Sub(n.Started) < reachPatience {
			return false
		}
	}
	return true
}

// misaddressed reports whether a node's certificate lacks its host's address, as when a new host has an old one's ID.
func misaddressed(a fleet.Assignment, h Host) bool {
	return a.TLS != nil && h.Address != "" && !goodFor(a.TLS, []string{h.Address})
}

const unmirrored = "the cluster had no mirror, so the rebuild has not recovered its data: delete it with --skip-final-snapshot, and create it again"

// blockOnLost reports a shard that etcd no longer has.
func (d *decider) blockOnLost(shard int) {
	d.block("etcd has lost shard %d: see `redoubt recover`", shard)
}

// blockOnUnmirrored reports whether a rebuild has left the cluster without any shard. Such a cluster has nothing to
// mirror, and as a standby nothing to follow, because its source copies to the lost bucket.
func (d *decider) blockOnUnmirrored() bool {
	if d.status.DataOrigin != spec.DataUnmirrored || slices.ContainsFunc(d.shards, func(n int) bool { return d.in.Shards[n].Initialized }) {
		return false
	}
	d.shardLost = true
	d.block(unmirrored)
	return true
}

// adoptRecovered is called for a shard that exists. The data of a cluster without a mirror may have been copied here
// and recovered after all.
func (d *decider) adoptRecovered() {
	if d.status.DataOrigin == spec.DataUnmirrored {
		d.status.DataOrigin = spec.DataAdopted
	}
}
