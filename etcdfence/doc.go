// Package etcdfence keeps a shard's log head, its election and the cluster's
// topology in etcd, and makes the one promise everything else rests on: an
// entry gets into the log only under the epoch that owns the shard at that
// very moment.
//
// # Keys
//
// Everything of a cluster is under /redoubt/<cluster>/. This package owns:
//
//	nodes/<id>                       JSON NodeInfo, on the node's own lease
//	relays/<id>                      the same of who passes clients on and is no node
//	topology                         JSON Topology; absent unless the cluster is sharded
//	primaries/<nnnn>                 JSON Primary, on the primary's lease; only in cluster mode
//	slots/<nnnn>                     the slots of a shard, as its primary has published them
//	moves/                           requests to move slots, and their progress
//	placement/<nnnn>                 the name of a shard's etcd cluster; absent: main
//	pauses/<id>                      for how long primaries should start no append, see Cut; on a lease
//	reshard                          the last resharding job, see package internal/app/reshard
//	users/<name>                     JSON User; only read here, the control plane writes them
//	hash-seed                        a random secret, see HashSeed
//	shards/<nnnn>/hash-seed          the shard's copy of it
//	shards/<nnnn>/keys/<generation>  the newest wrapped data key, see package internal/crypto/keyring
//	shards/<nnnn>/roster             the nodes seen recently and the keys that they hold, see Roster
//	shards/<nnnn>/leader             JSON Leader, on the primary's lease
//	shards/<nnnn>/renewed            JSON renewal: the primary's last one, or that its term is over
//	shards/<nnnn>/sealed             JSON Sealed: up to where the log is in segments
//	shards/<nnnn>/owner              by which id this etcd owns the shard's objects; see Claim
//	shards/<nnnn>/snapshotter        id of the node that makes a snapshot, on a lease of its own
//	shards/<nnnn>/log/<seq>          one wal entry; seq as 20 decimal digits
//	shards/<nnnn>/pieces/<seq>-<i>   a piece of a large entry, see Pieces; i as 10 digits
//	shards/<nnnn>/handover           JSON Handover, on a lease of a few seconds
//
// The head is the run of log keys. It starts right after sealed.seq and has no
// holes, so the log's tail is sealed.seq plus the number of log keys. sealed
// exists from the shard's creation on and is never deleted. The leader key is
// created by a won campaign. It goes away with its lease, or in the transaction that
// signs the end of its term.
//
// # Several etcd clusters
//
// The client given to Open is that of the main etcd (package internal/etcd/etcdset). PlaceShard can
// put any shard but 0 into another one. That etcd then has all keys that the shard's nodes write under a
// lease or a fence: shards/<nnnn>/, primaries/<nnnn>, slots/<nnnn> and their registrations. So every
// transaction below stays within one etcd, and a failover needs no other. A Shard finds its etcd at its
// first request. A Cluster merges nodes/, primaries/ and slots/ from each etcd that its placement names.
//
// # Epoch
//
// A term is one node's time as primary, from a won campaign to the end of its
// lease. Its epoch is sealed.epoch_base plus the CreateRevision of the leader
// key. Revisions only grow while etcd lives. When a shard is rebuilt in a new
// etcd, whose revisions start again, epoch_base is set past every epoch seen
// before.
//
// # Append
//
// One transaction:
//
//	If   CreateRevision(leader) == ours      the shard is still ours
//	     CreateRevision(log/<seq>) == 0      and this seq is free
//	     ModRevision(sealed) == known        and nothing was trimmed since
//	     log/<seq-1> is its predecessor      unless that is sealed
//	Then Put(log/<seq>, entry)
//	Else Get(leader), Get(log/<seq>), Get(sealed)
//
// When an answer is lost, the same transaction is sent again: the second
// comparison makes that safe, and its Else part says what became of the first
// try. The third comparison is for tries that are delayed for so long that the
// entry was appended, sealed and trimmed meanwhile: without it such a try
// would find its seq free and bring a trimmed entry back.
//
// The predecessor is compared by its header, which has its epoch, seq and running checksum.
// For a term's first entry it only has to exist: the campaign has proved the tail.
//
// # Several appends in flight
//
// Term.Begin lets an entry be sent before its predecessor is confirmed. Requests can overtake
// each other, but the last comparison keeps the log free of holes. The rules are in window:
//
//   - A stored entry confirms all entries before it.
//   - Answers for a confirmed entry are ignored. It may have been trimmed by then.
//   - A request that is refused for its predecessor is repeated only if that was unconfirmed
//     when the request was sent, and only after it was confirmed or sent again. Otherwise etcd has
//     lost a confirmed entry, as when it is restored from a backup within the lease, and the term ends.
//   - The head's limit counts all entries in flight.
//   - Nothing is sent after an entry that waits for room or for object storage, and such an
//     entry is not uploaded or split before all earlier ones are confirmed.
//
// # Pieces
//
// An entry larger than Options.MaxInline is uploaded to object storage, and its log key
// holds a reference. When object storage is unavailable, or the upload fails or stalls, an
// entry of level 5 or higher is stored in etcd instead: its pieces first, its log key last.
// That requires room for all of it, in the head and below etcd's quota, before the first
// piece is sent. Otherwise the append waits for object storage.
//
// Each piece is put with the comparisons of its entry's append. So a delayed request either
// rewrites the same bytes or fails: the entry exists, was trimmed, or the leader has changed.
// Each piece and the log key also compare that the preceding piece exists, in case etcd was
// restored from a backup in between.
//
// The log key alone commits the entry. It states the size and number of the pieces, so the
// head's bytes can be counted without reading them. Pieces without a log key can only follow
// the tail, and the next campaign deletes them.
//
// # Campaign
//
//	If   CreateRevision(leader) == 0
//	     ModRevision(sealed) == the one read, where sealed.seq <= applied
//	     ModRevision(renewed) == the one that was waited for, see Lease
//	     CreateRevision(log/<applied+1>) == 0
//	     CreateRevision(log/<applied>) > 0    unless that is sealed
//	Then Put(leader) on a lease granted before, Put(renewed), Delete(pieces/ after applied)
//
// That log/<applied+1> is absent proves nothing alone: it may have been sealed
// and trimmed. With an unmoved sealed pointer at or below what the candidate
// has applied, it proves that the candidate has the whole log.
//
// # Lease
//
// A term answers for the shard only before its local deadline: the time the
// last successful grant or renewal was *sent*, plus the TTL etcd granted, less
// a margin for clocks that run at different speed. Both the monotonic and the
// wall clock are watched and the one further on counts: a machine's monotonic
// clock stands still while the machine is suspended, etcd's does not. Once the
// deadline was seen to have passed, the term is lost for good; a renewal that
// comes back later does not revive it.
//
// That etcd has ended a lease does not say that the deadline has passed. etcd's leader
// counts leases by itself. One that stood still for longer than a lease and goes on ends
// leases that were renewed at its successor meanwhile, before it learns that there is one.
// So each renewal is also written down, under renewed, a key on no lease; the deadline
// counts from before both requests:
//
//	If   CreateRevision(leader) == ours
//	Then Put(renewed)
//
// Who campaigns waits until the last renewal has been known to it for the TTL that it
// names, by the monotonic clock, and compares that it is still the last one. Whoever has
// followed the log has waited by the time that etcd ends the lease of a dead primary.
// Nobody waits for a term whose end was signed there, by the primary or by somebody who
// knows that its process is dead.
//
// A request that goes unanswered for a tenth of the lease is repeated at one member after the
// other, and the deadline counts from when the successful attempt was sent. After an election in
// etcd, the primary moves the leader key to a new lease, which a former etcd leader cannot consider
// expired. The key keeps its CreateRevision.
//
// An etcd without space takes no renewals. A primary then deletes the key and lives by its
// lease alone, and who campaigns waits for a whole lease from when the leader key was gone.
// A leader key that names no TTL is of a version that writes no renewals: nobody waits for
// its primary.
//
// # Trim
//
//	If   CreateRevision(leader) == ours && ModRevision(sealed) == known
//	     CreateRevision(log/<sealed.seq>) > 0
//	Then Put(sealed), Delete(log/ and pieces/ up to sealed.seq)
//
// The term compacts etcd behind its trims, one second later, so that followers
// that keep up never meet the compaction; those that do read again.
//
// # What callers must know
//
// Requests to etcd are repeated, with backoff and jitter, until they succeed,
// fail for good (permission, malformed request) or the caller's context ends.
// Each one asks for a member that knows of a leader: one that is cut from the others
// refuses it at once, and the next attempt goes to another member. A client made with
// internal/etcd/etcdpick's options asks one that does not answer only now and then.
// A *clientv3.Client made by v3client, inside an embedded etcd's process, works
// as one over the network does.
package etcdfence
