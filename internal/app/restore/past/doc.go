// Package past rebuilds chosen keys as they were at a point of a shard's log, with memory for those keys and
// not for the data set.
//
// Load traces the keys backward through the log (package logslice), to the newest snapshot or until no earlier
// state matters. Beyond the chosen keys, it needs memory for the keys that they were computed from, for a bit per
// logged write since the snapshot, and for the buffers of downloads.
package past
