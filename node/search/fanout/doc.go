// Package fanout runs the FT commands on a cluster with several shards. The node that a client has reached
// coordinates: it sends a Request to the primary of each shard, and merges the Parts with which they respond.
//
// Each response begins with the slots that it covers. The coordinator repeats the request unless every slot is
// covered exactly once, so a stale slot map, a move or a failover delays a search but does not change its result.
// Only a client can ask for less (Command.Tolerate).
//
// Before a search that ranks, the coordinator adds up the statistics of all shards, and then sends them with the search.
//
// The owner of command.IndexSlot decides which indexes and aliases exist. A change takes effect when that shard commits
// it. The others keep copies, which they fetch from it: when the coordinator of a change asks them to, when a search
// finds that their definition differs, and periodically. No complete result is based on a stale copy.
//
// The package knows neither the engine nor etcd.
package fanout
