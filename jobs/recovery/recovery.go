// Package recovery creates a cluster's shards in etcd from data: Cluster.Import from files or another cluster, and
// Cluster.Recover from object storage, after etcd was lost or restored from a backup. Both treat a standalone cluster
// as one shard without a topology, and both can be repeated after an interruption.
//
// # Recovery
//
// A recovery first takes over a shard's objects, so that a cluster which still uses them stops. It then loads the
// shard, to prove that it loads. A lost topology is derived from the shards' logs.
//
// The topology decides only which shards take part: they then settle their slots themselves (package
// migration). The recovery loads all shards, writes the topology, and only then creates the shards. Owner
// records name each shard's etcd, so a log head in an unregistered etcd is not dropped unnoticed. If one
// shard shows that its etcd was restored from a backup, all members in that etcd get a new epoch base.
//
// The new epoch base is far above the highest epoch in any segment or snapshot, orphans included. So no epoch
// is used twice, even if the old cluster kept running for a while.
//
// Cluster.Recover uses only segments and snapshots, and needs the nodes stopped. A Rescue first adds the entries that
// running nodes and surviving etcd disks hold.
//
// # After etcd was restored from a backup
//
// The recovery waits until no node is registered. It gives the shard a new owner ID, because the etcd that
// the backup came from may still be running, and assigns the objects to histories by their running checksums
// (snapshot.Repo.Part). Whatever the shard does not continue from is copied under aside/, including entries
// that only etcd has, with a record of the recovery last. Then one transaction, which compares everything
// that was read, moves the sealed pointer and epoch_base (etcdfence.Shard.Rebuild). Only then are the
// originals deleted. If the command is run again after that transaction, it finds its record and resumes the
// deletions.
package recovery

import (
	"errors"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/ownership"
)

// ErrKnown reports that etcd already has the shard, so that there is nothing to recover and no room for an import.
var ErrKnown = errors.New("recovery: etcd knows the shard already")

// Cluster is a cluster to import into or to recover.
type Cluster struct {
	*clusterlog.Cluster
	// Repo publishes and deletes, which the handle's own repository must not.
	Repo *snapshot.Repo
}

func owner(repo *snapshot.Repo, fence *etcdfence.Shard, shard int, by string) ownership.Shard {
	return ownership.Shard{Etcd: fence, Objects: repo.ShardObjects(shard), By: by}
}
