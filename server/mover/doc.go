// Package mover takes roles away from a machine that runs, but is unfit for them: its primaries, its replicas,
// its part in the control plane, and its relay's ports.
//
// It gathers the facts and carries out the moves. The decisions are the pure functions of packages rolemove and
// relayguard. The facts travel over the peer API, so they need no write to etcd, which may be the fault. A role moves
// only by a planned handover, so a wrong decision costs a short pause, but never data.
//
// A primary moves in three steps:
//
//  1. A machine that cannot connect to it, or whose own way to the bucket is lost, complains to all (suspects.go, bucketroute.go).
//  2. Each machine with a replica has all machines try the nodes' ports and the bucket (trial.go).
//  3. The machine that rolemove.DecidePrimary chooses requests the failover (primaries.go).
//
// For its replicas, a machine examines itself, and marks itself as unfit in etcd (selfcheck.go). The control plane then
// places nodes elsewhere, and replaces those replicas.
package mover
