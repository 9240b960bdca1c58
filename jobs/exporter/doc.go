// Package exporter moves a running cluster to Redis or Valkey.
//
// # Replication
//
// [Server] speaks the primary's side of Redis's replication protocol, on one port per shard. It reads snapshots and the
// log, and contacts a node only to admit a replica. So a failover does not interrupt it, and no write waits for it.
//
// A full sync begins a history: a random replication ID, a position in the log, and a backlog of bytes that the replica
// has not acknowledged. Each replica reads the log at its own pace, so a slow one costs no memory. Histories end with
// the process. If the log stops continuing one, as after a recovery that lost writes, the server exits instead of
// erasing the replica, which may have the only copy of those writes. It also exits when the cluster is deleted, and
// never serves a later one of that name.
//
// # The switch
//
// The stream publishes its position on a pub/sub channel. A subscriber at the replica thus learns what the replica has
// applied, without reaching the exporter. [Switch] does each step on all shards before the next:
//
//  1. Check the target, and wait until it is close behind.
//  2. EXPORT STOP: the shard logs that it refuses writes until a deadline.
//  3. Wait until the target has applied the whole log, and compare the two.
//  4. EXPORT COMMIT: the shard drops the deadline, unless writes have resumed. It now refuses reads that must be current.
//  5. Check the target's position again.
//  6. Record the targets in etcd, under /redoubt/<cluster>/export.
//  7. Send REPLICAOF NO ONE, and record that the switch has finished.
//
// After a failure before the last step, the switch resumes writes, unless an earlier switch had committed. So the
// cluster and a target never both accept writes, except after a forced [Cluster.Resume].
//
// # After the switch
//
// A promoted target asks for a sync again if it restarts with replicaof in its configuration. So while the record or a
// committed stop names a target, every exporter refuses all replicas. There are two exceptions, both recognized by
// their replication ID: a server that the operator has named to [Cluster.AllowSync], and a target that a repeated
// switch has found was never promoted. The record outlasts the stop, and is part of the control plane's state backup.
package exporter
