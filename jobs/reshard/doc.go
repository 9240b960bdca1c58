// Package reshard changes the number of shards of a running cluster, or rebalances their slots.
//
// Plan is a pure function from a Cluster and a Goal to a Job: shards to add, moves of slots, and shards to remove.
// A Coordinator stores the job in etcd and requests its moves. The primaries carry out each move and decide its
// outcome in their logs (package migration), so the coordinator is not needed for safety and may exit at any time.
//
// The job records no progress. In each round, the coordinator compares it with the ownership that the shards have
// published, and the pure function decide returns the next actions. So resuming, retrying an aborted move and
// running for the first time are the same thing.
//
// Removing a shard cannot be undone, and a shard whose etcd has lost data can appear to have no slots. So a shard is
// removed only after the primaries of the others have confirmed that together they serve all slots.
//
// A coordinator claims the job by rewriting its key, and each of its writes compares that key's revision. The latest
// claim wins, and an earlier coordinator can change nothing more.
//
// The coordinator holds no lease. `redoubt status` and `redoubt doctor` run its decision function, and call a
// job abandoned if the same step stays due for 4 s.
//
// In a plan, no shard both gives and receives, so checking maxmemory against the final state is enough.
package reshard
