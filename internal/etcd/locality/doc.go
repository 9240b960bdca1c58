// Package locality decides which node of a shard should be the primary, so that writes take the shortest path.
//
// Every write goes from the primary to etcd's leader and back. If the two are in different zones, that costs one
// more round trip between zones. No configuration says where etcd's members are: each node measures its
// round-trip time to the leader ([Meter]) and publishes it. Two decisions use these distances:
//
//   - In an election, a replica gives a nearer one a short head start ([Yields]).
//   - With follow-etcd-leader, the primary requests a planned failover to a nearer replica ([Term.Review]).
//
// Neither affects safety, which rests on the campaign's transaction alone. The package does no I/O and reads no clock.
//
// Every 2 s, each node sends a status request to every etcd member, and takes the minimum of the last hour's
// round trips to the leader as its distance. It publishes that under nodes/, and rewrites it only after a
// clear change. The head start is 30 ms, and a named successor does not wait. The primary requests a failover
// once the conditions for it have held for 10 s. It writes the same request key as an operator, but never
// over another request.
//
// A request carries its cause, from which the next primary learns whether it may move again. An operator's
// named successor stays for its whole term, and requests of older versions count as an operator's. After a
// drain or an upgrade, the primary does not return to the process that it left. The primary publishes its
// reason for staying, which `redoubt status` and `redoubt doctor` print.
package locality
