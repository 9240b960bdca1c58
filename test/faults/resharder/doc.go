// Package resharder keeps a cluster resharding while the simulation or the fault campaign injects faults.
//
// A Resharder runs one job after another with the product's coordinator: it adds and removes shards, and
// rebalances them. Some jobs are cancelled, some lose their coordinator, and some have a stale one that wakes up
// after another has finished. The caller keeps the nodes of one spare shard running.
//
// A Watch follows the topology and what the shards publish, so that a fault can wait for a phase of a move.
package resharder
