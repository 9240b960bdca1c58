// Package internal documents the folder with helpers that know nothing of logs, keys or nodes' roles. They import
// no other folder of the module.
//
//	mem        arenas, buffers and memory limits
//	net        sockets, TLS connections, name lookups and retries
//	sys        files, processes, clocks and timers
//	text       sizes, times and text as people write and read them
//	resp       the Redis protocol
//	slot       hash slots, and the decisions of moving them
//	etcd       the layout of etcd's keys, its members, and helpers for its client
//	crypto     certificates, master keys, encrypted files and ID tokens
//	telemetry  logs, metrics and the audit log
//	config     the declarations of a node's settings
//	buildinfo  the program's version
//	broken     switches that disable a guard, for tests
package internal
