// Package cluster starts redoubt processes for tests, campaigns and benchmarks, on the etcd and S3 servers of package
// stores. It chooses flags and ports, and waits for readiness. Assertions and the choice of faults belong to its callers.
//
//	Target   where a cluster is stored; builds its commands, nodes, agents, control planes and mirrors
//	Cluster  a Target with its stores and running nodes, whose roles it observes
//	Dev      a `redoubt dev`
//	Machine  a `redoubt server`
//	Network  gives each Machine a Host with its own address and disk, in private namespaces
//	Hardware limits a Host's memory and the throughput of its disk
//
// Each takes the path of a program, so versions can be mixed. Every process is killed by the Cleanup of its TB.
// A function that returns no error fails the TB instead. No type is safe for concurrent modification.
//
// A Target is set up like a cluster of `redoubt server`: a login that is not the default user's, TLS, encryption,
// a maxmemory, and a relay for applications. Faults hide behind easier settings, so a test names each OptOut.
//
// Nodes get LongLease, so a busy machine causes no failover. A test that needs a failover calls Cluster.Crash, and
// only a test of expiry sets a short lease. The nodes of a Machine keep the product's default, because only expiry
// ends the term of a lost machine.
package cluster
