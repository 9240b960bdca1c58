// Package sentinel answers clients that look for the primary in the way of Redis Sentinel.
//
// Who the primary is, is settled elsewhere. The server here tells what its node knows of it, in the
// replies of redis-sentinel 7, and publishes when it changes. It elects nobody and takes part
// in no vote, and no client can change anything or make others believe in a switch: there is no
// SENTINEL FAILOVER, SET or MONITOR and no PUBLISH. So nobody needs a password. Any is accepted,
// since some clients send here what they send to the nodes.
//
// # Parts
//
//	cluster    what is asked of the node
//	events     what subscribers are told when that has changed
//	server     the listener, its bounds, and who is told
//	conn       one client
//	commands   the command table, and commands about the connection
//	tell       SENTINEL, INFO and ROLE
//	subscribe  channels and patterns
//
// # What is told
//
// While nobody leads, or the node has lost touch with who does, the address of the primary is
// null, and clients try again or ask another sentinel. The last primary is never named then.
//
// A client that came over TLS is told addresses over TLS, where nodes have such, and others the
// plain ones. The port speaks what the node's own ports do: when they serve both, it tells by the
// first byte, which is no command's.
package sentinel
