// Package past rebuilds chosen keys as they were at a point of a shard's log, with memory for those keys and
// not for the data set.
//
// A key's value may come from other keys, by RENAME, COPY, MOVE, SWAPDB, LMOVE, SMOVE, PFMERGE, BITOP or a STORE
// command. So Load first reads the log backward from the point, keeping the set of keys whose value matters at
// that place. An effect that writes such a key is marked, with one bit, and its inputs join the set. An effect
// that replaces or deletes a key without reading it takes the key out of the set, and a flush takes out a whole
// database. The walk ends at the newest snapshot, or as soon as the set is empty. Load then takes the keys of the
// set from the snapshot and applies the marked effects in order.
//
// Beyond the chosen keys, memory is thus needed for the keys that they were computed from, for a bit per logged
// write since the snapshot, and for the buffers of downloads.
package past
