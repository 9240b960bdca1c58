// Package routing decides whether a request runs on this node, is redirected with MOVED, or is held. It also
// counts the requests of each slot, and implements the CLUSTER command.
//
// A Router derives the slots that the shard serves from two sources. The ownership in the shard's log is
// authoritative. The cluster view is a hint: it locates the other shards, and can only take a slot away.
//
// Routing is part of admission, so the engine repeats it each time a request is about to run: after CLIENT PAUSE,
// the fresh-read gate, a hold, or a wait for a key. A reply that depends on a change of ownership waits until that
// change is committed.
//
// The caller holds the engine's lock, unless a method says that it takes the lock. Routing a request for a served
// slot allocates nothing and calls no function of Env, which is why the node's role is an argument.
package routing
