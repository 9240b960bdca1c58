// Package slot divides the keys of a cluster into hash slots, and describes which shard owns them.
//
// A key's slot is that of Redis Cluster. A Set is any number of slots. A Map gives each slot an owner and a
// generation. Every move of a slot raises its generation, so of two statements about a slot the one with
// the higher generation is the newer, in whatever order they arrive.
//
// The package does no I/O, takes no lock and has no clock.
package slot
