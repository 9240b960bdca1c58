// Package snapshot makes, verifies, loads and cleans up snapshots of a cluster, away
// from the nodes that serve it, and rebuilds shards from object storage.
//
// # What a snapshot is
//
// A shard's data as it was after one entry of its log, as an RDB file that a stock
// redis-server 7.0 loads (package rdb), and a manifest that describes the files of
// all shards. Objects, relative to the cluster's prefix:
//
//	snapshots/<name>/<nnnn>.rdb      shard nnnn's data
//	snapshots/<name>/manifest.json   published last; without it there is no snapshot
//	gc/<time>.json                   what a clean-up was going to delete, and why
//	removed/<nnnn>.json              the Tombstone of a removed shard whose log was deleted
//
// All are written once, with If-None-Match: *, and never changed. A snapshot plus
// the later entries of the log is the live state, and any snapshot will do: which
// one a node begins with is a matter of speed.
//
// # Manifest, format version 1
//
// JSON for people: `aws s3 cp s3://.../manifest.json -`.
//
//	format             1
//	name, cluster
//	engine             version of what effects and values mean, see Engine
//	written_by         version of the program
//	created_at         when the snapshot was begun
//	verified_at        when every file had been loaded back and compared
//	source             "automated" when a node has had it made by itself, see GCOptions
//	moment             only if the data is of an earlier time than created_at: that time
//	shards[]
//	  shard, slots     number, and the hash slots it owned
//	  sharded          only in a sharded cluster, where slots comes from the shard's log
//	  position         seq, epoch and chain of the last entry in it
//	  entry_time       when that entry was written
//	  engine           version that its data needs; missing: 2 or less
//	  rdb              key, size in bytes, sha256
//	  keys, keys_per_database, keys_with_expiry
//	  digest           keyspace.Digest of the data
//	  log_from         from which segment on a start lists the log, see Shard.LogFrom
//	  encrypted        only of a file that is (package internal/crypto/keyring): rdb describes the
//	                   object then, digest is empty, and this has size, sha256 and digest
//	                   of the content, under the shard's data key
//	cut[]              in place of shards, in a snapshot of a whole sharded cluster
//
// A reader refuses a larger format or engine (ErrNewerFormat) and ignores fields
// that it does not know.
//
// The RDB file repeats in aux fields what it must not be mistaken in:
//
//	redoubt-engine     the engine's version
//	redoubt-position   "seq 7 epoch 3 chain 00000000000000ff"
//
// and both objects in their user metadata, for `aws s3api head-object`: kind, engine,
// engine-version, format, cluster, snapshot; the file also shard, position, keys,
// checksum and digest.
//
// A shard of a sharded cluster has snapshots of its own, at positions that have nothing to do with
// those of other shards. Its file has the aux field redoubt-ownership, and also the keys of slots
// that are moving in or out. It starts that shard's nodes, and cannot be imported.
//
// A cut (CreateCut) is a snapshot of all shards at one moment. Each file has exactly the keys of its slots, and no
// ownership. It is a backup only: no node, move or later snapshot starts from it, and clean-up keeps no log for it.
//
// # Making one
//
// Create begins with the newest good snapshot, or with nothing, and applies the log
// up to an entry that is committed: segments as far as the log is sealed, then the
// head. Each entry is checked to follow the one before. When the head is trimmed
// under it, the entries are in segments by then. It writes the file to disk, loads it
// back from there, compares SHA-256, position, counts and digest, uploads, downloads
// again and compares the SHA-256, and then publishes the manifest. So a manifest's
// existence says that its data was restored once.
//
// # Trusting one
//
// Loading checks size, SHA-256, the RDB's CRC, the position, the counts and the
// digest of the data. A snapshot that fails is logged with what is wrong and the one
// before is used, down to the start of the log. Entries that no segment holds are
// an error that names them: nothing is ever skipped.
//
// # Cleaning up
//
// A clean-up is a plan (PlanGC), decided by a pure function from what is there, and
// its execution (RunGC), which stores the plan before it deletes. The floor of a
// shard is the oldest position among the snapshots that are kept; segments whose
// entries are all at or below it are needed by nobody. Whatever is behind the
// floor must be whole, else nothing is deleted at all.
//
// Snapshots are counted for each shard, and cuts apart from them. A move of slots lowers its source's floor to the last
// snapshot from before the move.
//
// A Retention lowers the floor to the last snapshot of before its time, and keeps one a day
// from there on. Every entry and moment since can then be restored (CreateOptions.At, Reach).
//
// Nodes clean up after their automatic snapshots in the same way, and remove no others
// (GCOptions.Automated). What people made stays then, as data of its own: the log need not lead on
// from it any more.
package snapshot
