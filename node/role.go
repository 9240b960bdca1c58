package node

import "github.com/redoubtdb/redoubt/node/engine"

// Role is what a node is to its shard at a moment.
type Role = engine.Role

const (
	// RoleLoading: the data is being read from object storage and the log.
	RoleLoading = engine.Loading
	// RoleReplica: follows the log.
	RoleReplica = engine.Replica
	// RolePrimary: holds the shard's leader key and writes the log.
	RolePrimary = engine.Primary
)
