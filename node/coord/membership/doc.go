// Package membership is a node's part in a sharded cluster. It has three types, which are safe for concurrent use:
//
//   - [Directory] holds what the node knows of the cluster. It does no I/O.
//   - [Member] updates the directory from etcd, and decides whether the node may serve.
//   - [Mesh] connects the node to the peers in the directory, for pub/sub and search.
//
// Every node watches the topology, so that a standalone node never serves one shard as if it were the whole
// database. A node in cluster mode also watches the published slots and the announced primaries, and has a
// mesh, whatever the number of shards.
//
// The package holds none of its own locks while it calls the node.
package membership
