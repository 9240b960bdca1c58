// Package server is `redoubt server`: it sets up a machine, and supervises an etcd member, a control plane and an
// agent, each a child process of the same program. Nodes and the relay belong to the agent, and outlive all of them.
//
// [Setup] founds or joins an installation, [Run] is the supervisor, and [Installation] has the operator's commands.
// Each supervisor manages its own etcd member. The one on etcd's leader also changes the membership and upgrades
// clusters. The decisions are pure functions in package roster.
//
// # Revisions
//
// The shared settings and secrets change in numbered revisions (home.Amendments). A supervisor claims the number in
// the bucket and saves the revision, and the others fetch it from a machine that has it. The operator's command then
// restarts what cannot reload it. A rotation takes its next step only once every machine runs with the previous one.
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
