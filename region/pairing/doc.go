// Package pairing decides which of two regions writes a cluster's log. It does no I/O: package jobs/switchover
// observes a View, and executes the steps that Next returns.
//
// # Records
//
// Each region's state is a sequence of numbered records in its own bucket (package pairstore). A record is written
// once, so appending the next one is a compare-and-swap. A region reads the other's records, and never needs them
// to cancel, to promote or to detach. The generation counts changes of the primary region. One region is the primary
// in the odd generations of a pair and the other in the even ones, and the higher generation wins.
//
// # Switchover
//
//	primary region                                   standby
//	requested   checks for moves, copies the log
//	switching   names the positions that it copied   ready         its nodes have applied them
//	            ends each log, copies the rest
//	released    names the ends                       taking-over   writes from the ends
//	following                                        primary
//
// The released record is the decision. A cancellation competes with it for the same number, and the logs then
// continue after their ending entries. An undecided switchover is cancelled at its deadline. Clocks never affect safety.
// A standby that is not fit (package fitness) declines instead of becoming ready, so writes never stop for it.
//
// # Promotion
//
//	standby                                          old primary region
//	promoting     closes the mirror, freezes
//	taking-over   names the points, writes           rejoining   fences, sets the rest of its log aside, rewinds
//	promoted      copies nothing                     following
//	primary
//
// Both regions write until the old one has seen the points. A promotion overrides a switchover of the same generation.
//
// A standby that has left the pair deposes no region. It takes a new ID, because the other region may never have seen it
// leave, and ends as detached.
//
// # Drivers
//
// Any number of drivers may run, stall or crash. Every step can be repeated. A change of a shard's mode carries a tag
// that grows with the record's number, and the shard refuses an earlier one. The records outrank etcd: if an etcd that
// was restored from a backup lets a standby's shard write, the shard is fenced and follows again.
package pairing
