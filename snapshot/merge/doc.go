// Package merge computes a shard's data from a snapshot, the base, and the log after it, in bounded memory.
// The result equals that of loading the base and replaying the log. Both are read once.
//
//  1. [Merge.Log] spools the effects to disk, and notes the names of their keys.
//  2. [Merge.Base] copies the records of all other keys to the result, without decoding them.
//  3. [Merge.Finish] replays the effects on the touched keys, and adds the outcome to the result.
//
// If the touched keys exceed the memory budget, they and their effects are partitioned by a hash of the name, as in
// a Grace hash join. The hash ignores the database, so MOVE stays within a partition. Every partition gets every flush
// and SWAPDB, and these touch all keys of their databases.
//
// Keys that effects such as RENAME link to each other form a group, which stays in one partition.
//
// # Cost
//
// A pass that outgrows the budget is abandoned, and its partition is divided. Abandoned passes add up to at most one
// replay. Beyond that, and for a group that is too large, a pass exceeds the budget instead. Base decodes the touched
// keys once more, so a merge does the work of at most three replays, apart from the repeated flushes and SWAPDBs.
//
// The exception is a group for which [Options.HasMemory] refuses. It is replayed several times, each time for a range of
// hashes and the keys that those depend on (package logslice). A refusal never fails the merge: a value, with those
// that it was computed from, may still exceed the budget.
//
// # Large values
//
// Without a [Bound], each value is loaded whole. A merge inside a node has no memory for that, so with one:
//
//   - Lists and streams keep their nodes and blocks on disk (keyspace.Pager), and every effect works on them as usual.
//   - Hashes, sets, sorted sets and strings are accessed at random, so paging would cost a disk access for each element.
//     Their effects are deferred instead: spooled, partitioned by member or offset, and replayed one part at a time.
//     They are decoded, digested and encoded in pieces (keyspace.Piece).
//   - COPY, BITOP, unions, intersections and differences compute a deferred result from one part of their sources at a time.
//   - A sorted set with removals by rank cannot be partitioned. Its log is sorted on disk, and replayed on a bitmap.
//
// A value then takes a few pieces and a few percent of its size. What remains whole is one element, a JSON document, a
// stream's consumer groups, and a value on which an effect cannot be deferred, such as GEOSEARCHSTORE. The merge asks for
// that memory first, and fails with [ErrNoRoom] rather than take more.
//
// # Selected keys
//
// With a [Selection], a merge hands some keys to its caller instead of making a result, and leaves the others out early.
//
// # Verification
//
// A digest is a sum over keys. The result's digest is that of the base's manifest, minus the touched keys as they were,
// plus those keys as they are. The caller must decode the result and compare, with [Inspect] or [Keys.Verify].
// That one comparison checks the base against its manifest, the copying, and the encoding of the new values.
package merge
