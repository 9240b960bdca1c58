// Package node implements a Redoubt server, which is the primary or a replica of one shard. The folder has what needs
// a running node: connections, the engine, and the coordination with other nodes. README.md describes those parts.
//
// # Files
//
//	node                       the process and its background tasks
//	load, follow, lead         the roles, which one goroutine runs in turn
//	leadership, seal           one term as primary: the log's appender and sealer
//	stranded, owner, levels    checks of divergence, object ownership and format levels
//	registration, addresses    what the node publishes to other nodes
//	cmd_*, settings, managed_* server commands, CONFIG, and configuration from etcd
//	cluster*                   what cluster mode adds to the ports, the registration and a term
//
// Package server handles connections, and package engine executes their commands. The values and the
// commands on them are in the folder data.
//
// These packages own their state. New gives them the few functions that they need of the node:
//
//	coord/membership  the topology, the view of the cluster, and connections to other shards
//	ops/snapshotter   automatic snapshots
//	ops/metrics       Prometheus metrics
//	ops/insights      samples, hot keys and large keys for observers
//
// # Roles
//
//	loading   reads data from object storage; commands on data get -LOADING
//	replica   follows the log; writes get -READONLY, and so do reads on
//	          connections that have not sent READONLY
//	primary   holds the shard's leader key
//
// A replica campaigns when the shard has no primary and it has applied the whole log. A node that has just
// stepped down in a planned failover, or that is not the named successor, waits 2 s. The winner appends its
// epoch's opening entry before it serves. When its term ends, a primary closes every connection that waits
// for a commit. If it has executed anything that is not committed, it serves nothing until it has committed that
// in a later term (package coord/kept), or has reloaded.
//
// # Back-pressure
//
// Above three quarters of the log head's limit, writes wait for the sealer before they execute, unless an
// upload has failed or taken 2 s. In that range, each sealed segment admits half a segment of writes. The
// last eighth of the head is reserved for units that grow after admission.
//
// # When etcd has lost data
//
// To avoid a second history, a node refuses to start if S3 has data of a shard that etcd does not know
// (snapshot.ErrDataLeft), or has a longer or different log than etcd (snapshot.ErrOtherHistory). A node that
// has applied an entry that the log lacks keeps its data, and neither follows nor leads until the log has the
// entry again. It reports the entry in its registration, even if it has dropped its data since.
//
// After it starts, or after 5 s without etcd, a node waits up to 2 s for running nodes to register, unless it
// hears from the primary or the log continues (rollcall.go). After such an outage it also lists the segments,
// for at most 2 s, before it campaigns. A primary that loses its term does not sign its end in a restored
// etcd, which gives the nodes one more lease period.
//
// If the main etcd loses data, a running node keeps the shards of the topology and their placement, and also
// its users and parameters if none are left. A node does not load a shard that has a tombstone, whatever the
// topology says.
package node
