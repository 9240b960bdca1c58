// Package failovercmd implements `redoubt failover`, the planned failover of one shard.
package failovercmd
