// Package rescue saves a shard's log head from its running nodes when etcd has lost it. Nodes and the recovery
// communicate only through object storage, so it needs neither etcd nor a Redis login.
//
// Every node keeps the entries that are not sealed yet in a Tail, as etcd stores them, and so encrypted if the log is.
// The Tail is separate from the node's data, which a deposed primary may have to drop. A node that has lost etcd
// publishes its Tail with a Report, and then polls for a Request. A healthy node sends no request to object storage.
//
// A recovery stores a Request. Each node then stops following and leading, and only after that publishes a Report with
// the Request's ID. So an answer is final, and other Reports are lower bounds. The node keeps its data until the Request
// is released.
//
// The recovery renews its Request, and withdraws it if it gives up. That of a killed recovery expires. A node then restarts,
// provided that its etcd has all of its entries. Once the shard has a new owner, a Request ends only by Release.
//
// The primary also seals from its Tail, which saves reading the entries back from etcd (etcdfence.HeadScanner).
//
// A Tail may contain entries that were never committed. Entries.Ending reaches only the committed ones, because it
// follows the running checksum backwards from a committed position.
//
// # Objects
//
// Under shards/<nnnn>/rescue/, where seq is the last committed entry as 20 decimal digits:
//
//	request-<n>             a Request as JSON; the highest n counts, and one without an ID releases the nodes
//	<seq>-<random>.json     a Report, written after its entries
//	<seq>-<random>.entries  entries in package wal's layout, each after its length as 4 little-endian bytes
//
// Each is written once, and neither side needs the right to delete.
// A Report's format covers its entries. Clean-up deletes both once seq is sealed (Obsolete).
package rescue
