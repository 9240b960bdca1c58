// Package search keeps a node's search indexes in step with its keyspace, and runs FT.SEARCH and
// FT.AGGREGATE on them. It knows no session and no log.
//
// A Set derives one index from each definition in the keyspace. The engine tells it which keys have
// changed, and it indexes them when the unit ends. Keys that existed before an index are scanned in
// bounded steps, and no view of an index is opened until that scan is complete.
//
// A request is parsed once and runs on a view. What one shard contributes (Search.Rows,
// Aggregation.Documents) is plain data, and is kept apart from merging and writing the reply.
//
// Package index has the derived structures, their views, and the evaluation of queries.
// The parts that imports need to validate a definition are in data/search:
//
//	schema      definitions
//	query       the query language
//	aggregate   expressions, the steps of FT.AGGREGATE, and cursors
//	text        words and stems
//	vector      FLAT and HNSW indexes, with the kernels of package distance
//
// Indexes cover database 0. With maxmemory, a new index is pending until the primary logs whether it fits
// (limit.go). Each shard has its own outcome, and a shard without slots mirrors its source's failures. The
// owner of the definitions undoes a failed FT.ALTER.
package search
