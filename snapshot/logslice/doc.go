// Package logslice finds and applies the part of a log that some keys depend on. It does no I/O.
//
// A key's value may come from other keys, by RENAME, COPY, MOVE, SWAPDB, LMOVE, SMOVE, PFMERGE, BITOP or a STORE
// command. So a Slice first takes in the log backward, keeping the set of keys whose value matters at
// that place. An effect that writes such a key is marked, with one bit, and its inputs join the set. An effect
// that replaces or deletes a key without reading it takes the key out of the set, and a flush takes out a whole
// database. The caller then loads the keys of the set from a snapshot, and the Slice applies the marked effects in order.
//
// A [Subset] works forward, for a reader that follows the log and cannot look at its end first. It holds some keys, and
// names the others that an entry reads for them, which the caller rebuilds with a Slice.
package logslice
