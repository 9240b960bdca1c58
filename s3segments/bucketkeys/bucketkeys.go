// Package bucketkeys owns the layout of a bucket: the folders of an installation, and the objects of a cluster.
// The package that writes into a folder defines the format of its objects, and the numbers in their names.
//
// A new kind of object is added here, and to OfCluster, so that the deletion of a cluster includes it.
package bucketkeys

import "fmt"

// Folders beside those of the clusters. No managed cluster can have such a name.
const (
	ServerFolder  = "_server"  // the installation of `redoubt server`
	ControlFolder = "_control" // the control plane's state and audit log
	DeletedFolder = "_deleted" // the snapshots of deleted clusters
)

// Folders of ServerFolder and ControlFolder that mirrors copy.
const (
	ServerRevisions   = "revisions/"
	ServerGenerations = "generations/"
	ControlState      = "state/"
)

// Keys and prefixes in a cluster's folder.
const (
	Shards    = "shards/"
	Snapshots = "snapshots/"
	Damage    = Snapshots + "_damage/" // the findings of scrubs
	CleanUps  = "gc/"
	Removed   = "removed/"
	Aside     = "aside/"  // each folder in it is a discarded history, laid out like a cluster
	Checks    = "checks/" // each folder in it belongs to a running conformance check; also in ServerFolder

	Pair       = "pair/"
	PairLevels = Pair + "levels/"
	PairReport = Pair + "report.json"

	MirrorFolder    = "mirror"
	MirrorControl   = MirrorFolder + "/control" // a copy of ControlFolder
	MirrorCatalogs  = MirrorFolder + "/catalog/"
	MirrorStages    = MirrorFolder + "/staged/"
	MirrorHeartbeat = MirrorFolder + "/heartbeat.json"
	MirrorProfile   = MirrorFolder + "/profile.json"
)

// ManifestFile is the name of a manifest in its snapshot's folder.
const ManifestFile = "manifest.json"

func inShard(shard int, name string) string { return fmt.Sprintf("%s%04d/%s", Shards, shard, name) }

// Segments is the prefix of a shard's segments.
func Segments(shard int) string { return inShard(shard, "segments/") }

// Spills is the prefix of a shard's spilled entries.
func Spills(shard int) string { return inShard(shard, "spills/") }

// Owners is the prefix of a shard's owner records.
func Owners(shard int) string { return inShard(shard, "owners/") }

// Rescue is the prefix of the log heads that a shard's nodes have saved.
func Rescue(shard int) string { return inShard(shard, "rescue/") }

// DataKeys is the prefix of a shard's data keys.
func DataKeys(shard int) string { return inShard(shard, "keys/") }

// DataKey is the key of one of them.
func DataKey(shard int, generation uint32) string {
	return fmt.Sprintf("%s%010d.json", DataKeys(shard), generation)
}

// Mirrored is the key of the mark that a mirror has written to a shard's folder.
func Mirrored(shard int) string { return inShard(shard, "mirrored.json") }

// Tombstone is the key of the record that a removed shard's log was deleted.
func Tombstone(shard int) string { return fmt.Sprintf("%s%04d.json", Removed, shard) }

// Snapshot is the prefix of a snapshot's objects.
func Snapshot(name string) string { return Snapshots + name + "/" }

// Manifest is the key of a snapshot's manifest.
func Manifest(name string) string { return Snapshot(name) + ManifestFile }

// SnapshotFile is the key of a shard's data in a snapshot.
func SnapshotFile(name string, shard int) string {
	return fmt.Sprintf("%s%04d.rdb", Snapshot(name), shard)
}
