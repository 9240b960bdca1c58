package gigabytes

import (
	"strings"
	"testing"
)

// deleteSnapshotAfterwards keeps the named snapshot out of the mirror, where it would only take space.
func (s *site) deleteSnapshotAfterwards(t *testing.T) {
	t.Cleanup(func() {
		if s.hasSnapshot {
			s.east.run(t, "snapshot delete %s --cluster shop", snapshotName)
		}
	})
}

// takeSnapshot leaves the comparison to a new cluster, because the snapshot is encrypted.
func takeSnapshot(tr *trial) {
	tr.needShop(tr.t)
	tr.measure(func(t *testing.T) { tr.east.run(t, "snapshot create %s --cluster shop", snapshotName) })
	tr.hasSnapshot = true

	// The next step would create the same cluster.
	if !tr.selects("seed-snapshot-1") {
		tr.t.Cleanup(func() { tr.east.deleteCluster(tr.t, copyName) })
		tr.east.run(tr.t, "%s", tr.createCopy(1, fromSnapshot))
		tr.compare(tr.east.dial(tr.t, copyName))
	}
}

func verify(tr *trial) {
	tr.needShop(tr.t)
	tr.measure(func(t *testing.T) {
		out := tr.east.run(t, "verify --cluster shop")
		if !strings.Contains(out, "memory and storage are equal") {
			t.Fatal(out)
		}
	})
}

func restart(tr *trial) {
	tr.needShop(tr.t)
	tr.result.PlannedFailovers = 1
	tr.measure(func(t *testing.T) { tr.east.run(t, "cluster restart shop --wait") })
	tr.compare(tr.east.dial(tr.t, "shop"))
}

func undoFlush(tr *trial) {
	tr.needShop(tr.t)
	shop := tr.east.dial(tr.t, "shop")
	tr.shopIsIntact = false
	must(tr.t, shop.FlushAll(tr.t.Context()).Err())

	tr.measure(func(t *testing.T) { tr.east.run(t, "restore --cluster shop --before-flush --yes") })
	tr.compare(shop)
	tr.shopIsIntact = true
}

// reshard first removes the replica, because each new shard has the memory of the first, and so fills a server.
func reshard(tr *trial) {
	tr.needShop(tr.t)
	tr.shopIsIntact = false
	tr.east.run(tr.t, "cluster update shop --num-replicas-per-shard 0 --cluster-mode enabled --wait")

	tr.measure(func(t *testing.T) { tr.east.run(t, "cluster update shop --num-shards %d --wait", manyShards) })
	tr.compareCluster(tr.east, "shop", manyShards)
}
