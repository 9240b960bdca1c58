// Package index derives a search index from the hashes or JSON documents of a database, and evaluates
// queries on fixed views of it.
//
// An Index is guarded by the engine's lock. A View is taken and closed under that lock, in a time that does
// not depend on the number of documents, and is searched without it.
//
// # Views
//
// Every structure of an index is copied on write while a view is open: the table of documents in chunks, the
// dictionaries by B-tree node and set of documents, the ordered numbers in runs. A Doc is replaced, not changed.
//
// An index keeps no copy of the data. A Doc points to its key's value, which a search reads under the
// lock, in bounded steps. A value that is deleted or replaced stays intact. Before one is changed in place,
// Preserve gives the Doc a copy, if an open view can see it. A large value is copied only for a search that
// has already failed once for lack of it.
//
// # Expiry
//
// Keys and hash fields stay in the keyspace, and so in the index, until the primary deletes them. A view
// has a time, and subtracts the documents and fields that have expired by then.
//
// # Text
//
// Each TEXT and TAG field has a dictionary from terms to sets of documents. Each document has the sequence
// of its terms' numbers, from which phrases are checked, frequencies counted and its entries removed.
//
// # Scores
//
// A score depends only on the document, the query and the Statistics, so shards that share those rank as one index would.
package index
