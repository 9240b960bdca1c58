// Package controlstate keeps an encrypted copy of the control plane's state in object storage, and restores it after
// etcd was lost or restored from a backup. state.go lists the keys. The clusters' logs, topologies and placements are
// recovered from their own objects (package recovery).
//
// # Generations
//
// Each copy is complete, and is written once, with If-None-Match, as <store>/_control/state/<generation>. Its first
// line is a JSON header. The rest is gzipped JSON under AES-256-GCM, which authenticates the header too. The master
// key wraps the data key. Only the newest generation is ever restored, so nothing that it omits can return.
//
// # Ownership
//
// The header is the owner record. Its counterpart in etcd is the marker, /redoubt-control/state. A writer
//
//  1. reads the marker and the newest header, and requires that the marker lists that header's ID,
//  2. reads the state at one revision,
//  3. adds the next generation's ID to the marker, if the marker is unchanged,
//  4. uploads that generation.
//
// So an etcd that lists an ID has every change in that generation. An empty etcd, an earlier backup and a clone that
// has diverged do not list the newest one, and can write nothing. Writers need no election, and may stop at any step.
//
// # Recovery
//
// Restore marks etcd as recovering, which halts its control planes. It republishes the newest generation under a new
// owner, which halts those of any other etcd, and then writes the state to etcd. The caller recovers the shards.
// Finish writes the nodes' assignments and removes the mark. Both can be repeated after an interruption.
package controlstate
