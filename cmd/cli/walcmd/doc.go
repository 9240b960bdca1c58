// Package walcmd implements `redoubt wal`, which lists, prints and verifies a shard's log, and rotates its encryption
// key.
package walcmd
