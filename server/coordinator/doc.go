// Package coordinator maintains an installation's etcd: its members, its leadership, its space, and its heartbeat and
// records in the bucket.
//
// Every server runs a [Coordinator], but most of the work falls to the one on etcd's leader. Apart from events, it
// talks only to the local member, so a machine that is cut off changes nothing. The decisions are roster.Plan and
// rolemove.Decide. A change of the members or a defragmentation holds the roster's lock, and checks its facts again
// under that lock.
package coordinator
