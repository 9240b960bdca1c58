// Package reconcile drives each cluster from its observed state to its desired state.
//
// Decide is a pure function from one cluster's spec and observed state (Input) to the next actions
// (Decision). It runs after each change and periodically, and keeps no state between calls. So an action may
// be lost, repeated or overtaken by a host failure: the next Decision starts from the actual state, and a
// restarted control plane continues where the last one stopped. Once a cluster matches its spec, the Decision
// has no actions.
//
// # Invariants
//
//   - No planned step removes the last serving node or the primary: a planned failover comes first. The nodes
//     of a shard restart one at a time, each only when all others follow the log.
//   - A node with data restarts only after its host has read the bucket, unwrapped the data key, and found no gap
//     in the log (preflight.go).
//   - A node's name is never reused. Its assignment stays until the agent reports that the node is completely
//     removed. A host that returns after its nodes were replaced stops them.
//   - Replicas are upgraded before the primary. A downgrade is refused, because the older engine could not
//     read what is written once all nodes have the newer one (wal/level).
//   - A replacement starts before the node that it replaces stops. If no replacement is possible, the node
//     stays, and the status says why.
//   - Data is deleted only after a requested final snapshot exists.
//   - Before a new cluster stores anything, its status records whether data already existed under its name
//     (origin.go).
//
// # The nodes of a shard
//
// Every assigned node that should be running is in one class:
//
//	lost     the node and its host are gone: replaced when there is capacity
//	broken   it cannot start on its host, while another node runs: replaced like a lost one
//	leaving  it must move (a drain, its zone, no room to grow, an unfit host): replaced one at a
//	         time, and the replacement starts first
//	staying  all others: restarted in place, one at a time, when their launch
//	         configuration changes
//
// A shard with one node cannot fail over, so that node is never restarted. It counts as leaving, and its
// replacement starts with the new configuration.
//
// # Shards
//
// The topology in etcd says which shards there are, and the nodes follow it. Their numbers have gaps, and need not
// include 0. Only a resharding job (jobs/reshard) changes the topology. It creates each new shard before it
// lists it, and marks a shard as removed once it has no slots. So no decision here can stop a shard that has data.
//
// Repairs run in all shards at once. Planned steps run in one shard at a time, and end with failovers that
// spread the primaries (placement.SpreadPrimaries). A shard that cannot be read is left alone.
//
// # Regions
//
// A standby's topology, users and parameters come from the other region, and the reconciler writes none of them. When the
// cluster becomes the primary, it keeps each that differs from this region's resources, until that resource changes (inherit.go).
//
// # The driver
//
// Driver reads the state, calls Decide and executes the actions. It reconciles several clusters concurrently,
// each with one worker at a time. Long work (snapshots, imports, deletion of data) runs in jobs, which Decide
// sees as running, failed or done. The election key also guards each write of a resharding job.
//
// Passes that find nothing to do share their reads of the fleet, the snapshots and the operations. A pass that would
// change anything reads those again first (lists.go). A change triggers passes only for the clusters that it concerns
// (triggers.go).
package reconcile
