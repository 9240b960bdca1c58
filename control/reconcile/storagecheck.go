package reconcile

import (
	"context"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/control/fleet"
)

// checkStorage is the job that scrubs a shard before its nodes stop for a final snapshot.
const checkStorage JobKind = "check-storage"

// StorageChecker is a Scrubbed that also scrubs on request.
type StorageChecker interface {
	Scrubbed
	// CheckStorage reads a shard's objects. KnownDamage then has its findings, which are no error.
	CheckStorage(ctx context.Context, cluster string, shard int) error
}

// storageHasTheData reports whether a deletion may stop the nodes.
//
// The final snapshot is built from storage once they have stopped. If storage turned out to be damaged then, the last
// good copy would have gone with their memory. While they run, a finding makes one of them save it.
func (d *decider) storageHasTheData() bool {
	name := d.in.Cluster.Deleting.FinalSnapshotName
	if name == "" || !d.in.ChecksStorage {
		return true
	}
	all := true
	for _, i := range d.shards {
		if !slices.ContainsFunc(d.members(i), d.mayHoldData) {
			continue // no memory is at stake
		}
		if !d.job(StartJob{Key: fmt.Sprint(checkStorage, "/", i), Kind: checkStorage, Shard: i}).Done {
			all = false
		} else if d.in.Damage[i].Critical {
			all = false
			d.block("the storage of shard %d is damaged, so the nodes keep running until one has saved its data: see `redoubt doctor`", i)
		}
	}
	if !all {
		d.pend("preparing final snapshot %s (--skip-final-snapshot cancels it)", name)
	}
	return all
}

// mayHoldData reports whether a node that is to run may have its shard in memory. A stall of a few seconds ends its
// registration and fails its agent's checks, so an unregistered process counts until its host is given up.
func (d *decider) mayHoldData(m *member) bool {
	unregistered := m.node == nil && m.Status != nil && (m.Status.State == fleet.Running || m.Status.State == fleet.Starting)
	return m.Goal == fleet.Run && (m.serving() || m.keepsWrites() || unregistered && (&shardDecider{decider: d}).gone(m) == "")
}
