// Package server is the supervisor of `redoubt server`. It keeps one machine in the state that the roster asks for: its
// files, and an etcd member, a control plane and an agent, each a child process of the same program. Nodes and the
// relay belong to the agent, and outlive all of them.
//
// The folder has what only an installation of servers needs. README.md describes its parts.
//
// Start with schedule.go, which lists everything that runs on a server and when. [Run] needs a directory that package
// setup has prepared. The operator's commands are in package operator, and reach a supervisor through package peer.
//
// The supervisor alone saves the machine's state and starts or stops its processes, under one lock. The parts that
// watch and decide are packages of their own, which parts.go connects:
//
//	coordinator  maintains etcd: its members, its leadership, its space and its heartbeat
//	mover        takes primaries and relays' ports away from an unfit machine
//	vitals       measures this machine
//	checkup      gathers the facts of the installation's health
//	notify       tells a webhook about its changes
//	clockvote    checks the wall clock
//	revisions    changes and follows the shared settings
//	rollout      upgrades the clusters
//
// Their main decisions are pure functions in packages roster, rolemove, relayguard and health.
//
// # Guarantees
//
//   - An etcd is founded only after a conditional write to the bucket, and never from a survivor's data.
//   - A member that has lost its data does not start again under its ID.
//   - Neither does one whose data is proven to be an old copy, by the bucket or by another machine (roster.Clock).
//   - A machine deletes its data and secrets only for a record of its removal. Otherwise, data is set aside.
//   - No etcd is founded while another one writes heartbeats to the bucket.
//   - Losing etcd stops no node, because a node's memory may be the last copy of acknowledged writes.
//
// All machines are one trust domain: each has the master key and the bucket's credentials, and so the CAs.
package server
