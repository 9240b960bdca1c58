// Package restore brings keys of a running cluster back to their state at an earlier moment, by ordinary
// logged writes.
//
//	r := restore.Open(cluster, 0, primary)
//	plan, err := r.Plan(ctx, request, progress) // reads only
//	defer plan.Close()
//	show(plan.Summary)
//	status, err := plan.Apply(ctx, progress)
//
// # The plan
//
// A plan compares the selected keys at two points of the log: the requested one, and the log's end when the
// plan is made, its position. Both states are rebuilt from snapshots and the log (snapshot.KeyList), without
// work for the nodes. A Basis holds everything that a plan depends on, so any process computes the same
// steps from it. That is how a plan is confirmed in one request and applied in another (Replan), and how an
// interrupted restore continues (Resume).
//
// # Memory
//
// Both states of the keys that may differ are sorted on disk, and compared in one pass. That gives the steps in their
// order, deletions first and then by database and name, and they go to disk too. The plan's checksum covers that order,
// so it must never change: a restore that an earlier release began has to resume.
//
// In memory are one partition of the keys, one run of the sort, hashes of a bounded number of names, a bit for each
// step, and a few copies of the largest value and of those that it was computed from.
//
// # Guarantees
//
// A key that is written after the plan's position is skipped, whatever the write was and even if the key is
// missing again. A flush or SWAPDB is a write to every key of its databases. Expiry is not a write. The
// primary watches each batch of keys and names its last entry; the restore reads the log up to that entry;
// the primary then writes the batch, except for keys that changed while it watched. So the log covers what
// came before, across any failover, and the primary covers the rest, atomically with the write.
//
// Each key appears whole. A large one is built in pieces under StagingPrefix and then renamed, so that other writes
// need not wait for it.
//
// The shard stores the basis and the number of finished steps, in the same unit as their keys. It has at
// most one unfinished restore, and remembers the last one.
//
// A restore never evicts. It stops with ErrMemory before the key that would exceed maxmemory.
//
// Expiry times are absolute: keys and hash fields whose time has passed are not restored. Those that were deleted as
// expired although their time has not come are restored, and counted in Summary.ExpiredEarly.
//
// A restore of all keys of database 0 first creates the missing search indexes and aliases. Other definitions and
// function libraries are left as they are, and the plan names those that differ.
//
// # Sharded clusters
//
// The restore point and the position are cuts (snapshot.Repo.LocateCut). A key is read from the shard that owned its
// slot in the first, and written to its owner in the second. Each shard numbers and stores its own steps. For a
// slot that has moved in between, all selected keys are compared, so the logs of intermediate owners are not needed.
//
// The restore begins on all shards that have steps before any step runs. A shard does not begin during an undecided
// move, and takes part in no move while its part is unfinished. Its log shows whether a slot has left it since the
// position. If so, or if a shard refuses, the restore is cancelled on the others. So that log has every later write
// to the part's keys, and neither a restore nor a resharding ever waits for the other.
//
// Nothing here reads flags or the environment, prints, or leaves a goroutine running.
package restore
