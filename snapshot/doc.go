// Package snapshot creates, verifies, loads and cleans up a cluster's snapshots, and rebuilds shards from
// object storage. Snapshots are created outside the processes that serve clients.
//
// The folder has everything that reads or checks the stored history without a node. README.md describes its parts.
//
// # Objects
//
// A snapshot has an RDB file with each shard's data after one entry of its log, and a manifest that describes
// those files. Package rdb says which Redis servers can load them. Keys are relative to the cluster's prefix:
//
//	snapshots/<name>/<nnnn>.rdb      shard nnnn's data
//	snapshots/<name>/manifest.json   published last; without it there is no snapshot
//	snapshots/_damage/               what a scrub has found, see package s3segments/damage
//	gc/<time>.json                   what a clean-up planned to delete, and why
//	removed/<nnnn>.json              the Tombstone of a removed shard whose log was deleted
//	aside/<name>/                    objects that a recovery set aside, and recovery-<nnnn>.json
//	aside/promotion-<n>/             objects after the point at which another region was promoted
//	aside/repair/                    versions of the data that a Repair did not keep
//	aside/lost-<n>.json              their record (Lost, format 1), stored last
//	snapshots/restore.<cluster>.*/   a point-in-time snapshot, while an earlier release creates that cluster from it
//
// Objects are written once, with If-None-Match: *, and never changed. Any snapshot of a shard plus the later
// log is the live state, so the choice of snapshot affects only how fast a node starts. The exception is
// a snapshot from before a Repair.
//
// # Manifest, format version 1
//
// The manifest is readable JSON: `aws s3 cp s3://.../manifest.json -`.
//
//	format             1
//	name, cluster
//	engine             version of what effects and values mean, see Engine
//	written_by         version of the program
//	created_at         when the snapshot was begun
//	verified_at        when every file had been loaded back and compared
//	source             "automated" for a node's automatic snapshot, see GCOptions
//	moment             the time of the data, only if it is before created_at
//	supersedes         only in the snapshot of a Repair, as is skipped_from
//	shards[]
//	  shard, slots     number, and the hash slots it owned
//	  sharded          only in a sharded cluster, where slots comes from the shard's log
//	  position         seq, epoch and chain of the last entry in it
//	  entry_time       when that entry was written
//	  engine           version that its data needs; missing: 2 or less
//	  rdb              key, size in bytes, sha256
//	  keys, keys_per_database, keys_with_expiry
//	  digest           keyspace.Digest of the data
//	  log_from         the first segment that a starting node lists, see Shard.LogFrom
//	  encrypted        only for an encrypted file (package snapshot/keyring): rdb describes the
//	                   stored object, digest is empty, and this has size, sha256 and digest
//	                   of the content, under the shard's data key
//	cut[]              in place of shards, in a snapshot of a whole sharded cluster
//
// A reader refuses a larger format or engine (ErrNewerFormat) and ignores fields
// that it does not know.
//
// The RDB file identifies itself in aux fields:
//
//	redoubt-engine     the engine's version
//	redoubt-position   "seq 7 epoch 3 chain 00000000000000ff"
//
// Both objects have user metadata, for `aws s3api head-object`: kind, engine, engine-version, format, cluster,
// snapshot and checksum. The RDB file also has shard, position, keys and digest.
//
// # Sharded clusters
//
// Only ownership in a log or a manifest, or the topology in etcd, makes a cluster sharded. Several shards
// under one prefix do not.
//
// A shard of a sharded cluster has snapshots of its own, at positions that are independent of
// those of other shards. Its file has the aux field redoubt-ownership, and also the keys of slots
// that are moving in or out. It starts that shard's nodes, and cannot be imported.
//
// A cut (CreateCut) is a snapshot of all shards at one moment. Each file has exactly the keys of its slots, and no
// ownership. It is a backup only: no node, move or later snapshot starts from it, and clean-up keeps no log for it.
//
// A first pass reads only the shards' ownership, and migration.Owners gives each slot to the shard that has
// its highest generation. For a released slot that is the target. If a slot has no owner or two, a cut by
// time reads on in the log of the shard that is behind. The second pass replays one shard at a time, and
// drops the keys of all other slots. A cut by time ends each log by its own timestamps.
//
// A cut's manifest has no shards field, so earlier versions skip it as damaged. A new manifest format would
// have kept their nodes from starting.
//
// # Creating a snapshot
//
// Create merges the newest valid snapshot, if there is one, with the log up to a committed entry: first the
// segments, then the head. It checks that each entry continues the previous one, and reads entries that are
// trimmed meanwhile from segments. Package snapshot/merge keeps the memory bounded, also for cuts and
// for imports from another cluster. Create writes the file to disk, decodes it again, and compares the SHA-256,
// position, counts and digest. It then uploads the file, downloads it, compares the SHA-256 again, and
// publishes the manifest. So a manifest proves that each of its values has been restored once.
//
// # Importing files
//
// An import builds a new shard's first snapshot from RDB and append-only files. That data stands for entry 1,
// which is in no segment. If the snapshot is corrupt, nodes therefore miss that entry and stop, instead of
// starting empty.
//
// The keys of RDB files and of another cluster are decoded one at a time, and spooled by shard with their digests
// (merge.Division). A key that comes twice is found before anything is uploaded. Each shard's file is then written and
// verified as by Create. Only the commands of append-only files need their data in memory.
//
// An import into several shards publishes all shards in one manifest before it creates them in etcd. No node
// begins an empty log for a shard that has data in S3, so an interrupted import leaves no empty shard, and a
// second run finishes it.
//
// # Verification
//
// Loading checks the size, SHA-256, RDB checksum, position, counts and digest. An invalid snapshot is logged
// with the reason, and the previous one is used, back to the start of the log. Missing entries are never
// skipped: they cause an error that names them.
//
// Repo.CheckHistory detects an etcd that was restored from a backup: S3 then has an entry past etcd's tail,
// an epoch that etcd cannot have issued yet, or a different entry at the same seq. It lists S3 first and asks
// etcd afterwards, so a healthy shard never looks like this.
//
// Segments never change, so they are checked against each other only once. A snapshot records how far that
// check has got (log_from), and starting nodes list only from there. A primary that seals a segment among
// older ones leaves a note, and everything is listed for as long as that segment exists.
//
// # Garbage collection
//
// PlanGC computes a plan with a pure function, and RunGC stores the plan before it deletes anything. A
// shard's floor is the oldest position among its retained snapshots. Segments that end at or before the floor
// are garbage. If the log after the floor has a gap, nothing is deleted. The snapshot at the floor is always
// read first, and does not count if it is damaged.
//
// Snapshots are counted per shard, and cuts are counted separately. An undecided move of slots lowers its
// source's floor to the last snapshot before the move. A removed shard's log is deleted after the retention,
// once a tombstone records where it ended.
//
// A Retention lowers the floor to the last snapshot before the retention period, and keeps one per day within
// it. Any entry or time since then can be restored (CreateOptions.At, Reach).
//
// Nodes clean up in the same way, but remove only automatic snapshots (GCOptions.Automated). Manual snapshots
// then remain as standalone backups: the log after them may be deleted.
package snapshot
