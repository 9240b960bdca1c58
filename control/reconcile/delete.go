package reconcile

import (
	"slices"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
)

// delete ends a cluster: its nodes first, so that nothing more is acknowledged; then
// the final snapshot, made from the log, which needs no nodes; then the last copy to its mirror; then the data; then the
// cluster itself. Nodes on hosts that are gone keep their assignments, for an agent
// that comes back to stop them.
func (d *decider) delete() {
	d.status.Status = spec.Deleting
	interrupted := d.stopResharding("")
	if !d.storageHasTheData() {
		return
	}
	interrupted = d.stopMirror("") && interrupted // it would copy the removal of the users
	if d.status.Stopped = d.stopAll() && interrupted; !d.status.Stopped {
		return
	}
	if d.ownEndpoint() != nil {
		d.act(SetEndpoint{Why: "deleting the cluster"})
	}
	if !d.finalSnapshot() || d.manualSnapshots() {
		return
	}
	// A standby that was never paired has stored nothing, and may have been refused because of other data.
	unpaired := d.in.Cluster.Spec.Standby && d.status.ObservedVersion == 0 && !(d.in.Region.Paired && d.in.Region.Following)
	if d.status.DataOrigin == spec.DataFound || unpaired {
		d.release()
		return
	}
	if d.in.Region.Following {
		if d.job(StartJob{Key: "purge", Kind: PurgeStandby}).Done {
			d.act(RemoveCluster{Name: d.in.Cluster.Name})
		}
		return
	}
	if !d.finishMirror() {
		return
	}
	purge := StartJob{Key: "purge", Kind: PurgeCluster}
	if j := d.job(purge); !j.Done {
		d.pend("deleting the data")
		return
	}
	for _, s := range d.in.Snapshots {
		if s.Status.Source != spec.Manual && !s.Deleting {
			d.act(DeleteSnapshot{Name: s.Name, Why: "its cluster was deleted"})
		}
	}
	d.act(RemoveCluster{Name: d.in.Cluster.Name})
}

// manualSnapshots reports whether one that somebody asked for is being made.
func (d *decider) manualSnapshots() bool {
	for _, s := range d.in.Snapshots {
		final := s.Name == d.in.Cluster.Deleting.FinalSnapshotName // was dealt with
		if s.Status.Source == spec.Manual && s.Status.Status == spec.Creating && !s.Deleting && !final {
			d.pend("creating snapshot %s", s.Name)
			return true
		}
	}
	return false
}

// stopAll reports whether all nodes that can be reached have stopped. A final snapshot also waits for any other node
// that is registered.
func (d *decider) stopAll() bool {
	all := true
	for _, i := range slices.Concat(d.shards, d.former) {
		s := &shardDecider{decider: d, i: i, st: d.in.Shards[i]}
		for _, m := range d.members(i) {
			if d.forgetStopped(m) {
				continue
			}
			if m.Goal == fleet.Run {
				s.stop(m, "deleting the cluster")
			} else if m.alive() {
				d.pend("stopping node %s", m.Node)
			}
			gone := s.gone(m) != ""
			if gone && m.node != nil && d.in.Cluster.Deleting.FinalSnapshotName != "" {
				d.block("node %s is still running without its agent, and the final snapshot would miss its writes: start the agent on host %s, or stop the node", m.Node, m.Host)
				gone = false
			}
			all = all && gone
		}
	}
	return all
}

// finalSnapshot reports whether the final snapshot that was asked for is there, or
// there is nothing that it could be made of.
func (d *decider) finalSnapshot() bool {
	name := d.in.Cluster.Deleting.FinalSnapshotName
	if name == "" {
		return true
	}
	var made *Snapshot
	for i := range d.in.Snapshots {
		if d.in.Snapshots[i].Name == name {
			made = &d.in.Snapshots[i]
		}
	}
	if made != nil && made.Status.Status == spec.Available {
		return true // also when the data is deleted already
	}
	begun := true
	for _, i := range d.shards {
		st, known := d.in.Shards[i]
		switch {
		case !known:
			d.block("shard %d cannot be read", i)
			return false
		case !st.Initialized && d.status.DataOrigin == spec.DataUnmirrored:
			d.stall("final snapshot %s cannot be created: %s", name, unmirrored)
			return false
		case !st.Initialized && d.in.Cluster.Status.ObservedVersion > 0:
			d.stall("final snapshot %s cannot be created because etcd has lost shard %d: see `redoubt recover`, or delete the cluster without a final snapshot (--skip-final-snapshot)", name, i)
			return false
		}
		begun = begun && st.Initialized // no node has run before all are
	}
	switch {
	case !begun && made == nil:
		return true
	case !begun:
		if !made.Deleting {
			d.act(DeleteSnapshot{Name: name, Why: "the cluster was never initialized, so there is no data to keep"})
		}
		return true
	case made == nil:
		d.act(CreateSnapshot{Name: name, Source: spec.Manual})
	case made.Status.Status == spec.Failed:
		d.stall("final snapshot %s cannot be created: %s. The data is kept: delete the cluster again once that is fixed, or without a final snapshot (--skip-final-snapshot)", name, made.Status.Reason)
		return false
	case made.Status.Reason != "":
		d.block("retrying final snapshot %s: %s. To cancel it, delete the cluster with --skip-final-snapshot", name, made.Status.Reason)
	}
	d.pend("creating final snapshot %s", name)
	return false
}
