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
package locality
