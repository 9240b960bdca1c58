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
// Keys that an effect such as RENAME links to other keys form one partition. If that exceeds the budget too, it is
// replayed several times, each time for a range of hashes and the keys that those depend on (package logslice).
// Only this step takes more than linear time. A value, with those that it was computed from, may exceed the budget.
//
// # Verification
//
// A digest is a sum over keys. The result's digest is that of the base's manifest, minus the touched keys as they were,
// plus those keys as they are. The caller must decode the result and compare, with [Inspect] or [Keys.Verify].
// That one comparison checks the base against its manifest, the copying, and the encoding of the new values.
package merge
