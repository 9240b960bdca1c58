// Package movedriver takes a primary's part in moving slots between shards. Package migration makes the
// decisions; this one does the I/O around them, for one term.
//
// The driver watches the requests and the states that other shards have published, logs each step that
// follows from them, and publishes the shard's state once it is committed. It runs one job for each move
// that has keys to copy or to delete. Everything that a job must remember is in the log, so the next primary
// continues it.
//
// The target never contacts the source's nodes. It rebuilds the moving slots from the source's snapshot and log
// in a keyspace of its own (load.go), logs their keys in batches (copy.go), and then applies the source's
// later effects on them (follow.go). A copy that a failover interrupts starts again. Afterwards each unit
// carries its source position, so no effect is lost or applied twice. Before the fence, both primaries
// compute a checksum of the slots in their memory (compare.go).
//
// Large values go in pieces. Each key's digest is compared with that of its copy. The checksum takes bounded
// steps while writes continue, so the pause does not depend on a value's size. After a failover the
// comparison starts again, without a new copy.
//
// An etcd error that needs an operator, such as a missing permission, does not stop the driver. It retries,
// and still aborts a fence in time. A shard with an unfinished import or live restore takes part in no move.
package movedriver
