// Package cli assembles the command tree of redoubt and runs a command line.
//
// Each command group is a subpackage whose name ends in "cmd". A group parses flags and prints results; the work
// itself belongs in a package that other callers can use too. The groups share these packages, each of which
// imports only those below it:
//
//	managed     operations on a control plane's clusters and snapshots
//	resource    the commands that each kind of resource has
//	daemon      the flags that long-running commands share
//	nodeconn    client connections to a node
//	describe    texts about a cluster that several groups print
//	exit        exit codes
//	target      the cluster and shard that a command works on
//	auditlog    the audit log
//	controlapi  the client of the control plane
//	connect     the clients of etcd and object storage
//	flags       flag values from the command line, environment and files
//	output      tables, JSON, progress and logs
//	usage       usage errors and help layout
//
// Tests that run whole commands belong in this package, because each test binary takes seconds to link.
// Subpackages test only their internals.
package cli
