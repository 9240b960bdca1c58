// Package migration decides how slots move between shards. It does no I/O and has no clock.
//
// A shard serves a slot because its own log says so. State is what the log says: the shard's slots
// and its part in each move. A primary calls State.Next with what it sees of the others, logs the
// result, and publishes each state once it is committed. That is all that two shards tell each other.
//
//	source                                 target
//	Copying    serves the slots            Copying    copies the keys as of one source position
//	                                       Following  applies the source's log from there
//	                                       CaughtUp   has reached its end once; both compare their values (Comparison)
//	Fenced     holds requests              Ready      has applied the fence; holds requests
//	Released   redirects, keeps the keys   Acquired   serves the slots
//	                                       Settled    Acquired is in object storage
//	Deleting   Released is there too
//	Deleted
//
// Only the source decides, by logging Released or Aborted. A target that is Ready waits for that
// decision however long it takes. Before that it may give up (Dropped), which makes the source abort.
// A shard forgets a move when the other one can no longer need its record, and until then the slots
// take part in no other move.
//
// A shard that is recovered from object storage may have lost the end of its log. It gets a new epoch
// base, gives up its undecided moves, and serves nothing until every other shard has acknowledged that
// base in its own log. After the acknowledgement, nothing that the lost entries said can take effect.
// A source that has lost Released then finds the target's higher generation and releases again. A
// source whose target has lost Acquired still has the keys, and takes the slots back.
//
// Shard 0 without a State owns all slots, so cluster mode stores nothing until the first resharding.
package migration
