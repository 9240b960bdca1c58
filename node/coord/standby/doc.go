// Package standby is a node's part in a pair of regions; "Modes" in package etcdfence has the steps.
//
// A Tracker follows the shard's mode on every node. In a standby, the elected node runs a Leader, which polls the
// bucket, moves the sealed pointer and only then applies the entries. So no node shows a write that a promotion at the
// pointer would lose. Replicas read the segments up to the pointer. In a switchover, the old primary runs EndLog.
// After a promotion, its Lookout fences the shard.
//
// A term is either read-only or not. So a change of the region's role is a planned failover, usually to the same node,
// and no node reloads. Only a rewind makes the nodes restart: their data, their data keys and their copy of the head
// may all be of the discarded history.
package standby
