// Package etcdfence stores a shard's log head, its election and the cluster's topology in etcd. It provides
// the guarantee on which all others rest: an entry is appended only under the epoch that owns the shard at
// that moment.
//
// # Keys
//
// Package etcdkeys lists a cluster's keys, which are under /redoubt/<cluster>/.
//
// The log keys form the head. It starts right after sealed.seq and has no holes, so the log's tail is
// sealed.seq plus the number of log keys. The sealed key is created with the shard and never deleted. A
// successful campaign creates the leader key, which is deleted with its lease, or in the transaction that
// signs the end of its term.
//
// A shard joins a cluster only if its nodes register the same digest of their access rules as the other
// primaries (CheckJoin).
//
// # Several etcd clusters
//
// The client given to Open is that of the main etcd (package internal/etcd/etcdset). PlaceShard can
// put any shard but 0 into another one. That etcd then has all keys that the shard's nodes write under a
// lease or a fence: shards/<nnnn>/, primaries/<nnnn>, slots/<nnnn> and their registrations. So every
// transaction below stays within one etcd, and a failover needs no other. A Shard finds its etcd at its
// first request. A Cluster merges nodes/, primaries/ and slots/ from each etcd that its placement names.
//
// Shard 0 stays in main, where earlier versions expect a standalone cluster. A move's status goes to main
// without the fence. A late one can abort a move, but only the logs decide ownership. Cluster.Nodes omits an
// etcd that does not answer, and AllNodes waits for it. Slots is not one instant across etcd clusters.
//
// Cluster.Cut reads the tails in main at one revision, and those elsewhere before and after it. Logs only
// grow, so equal results held at that revision too. If they differ, the reader asks the primaries outside
// main to start no append, and reads again (pause.go). The comparison alone makes the cut consistent, so a
// pause may expire and a primary may change.
//
// RemoveEtcd copies the removed shards' keys to main, because point-in-time recovery still reads their logs.
// It raises their epoch base, or main would look like an etcd that was restored from a backup.
//
// # Epoch
//
// A term is one node's time as primary, from a successful campaign to the end of its lease. Its epoch is
// sealed.epoch_base plus the CreateRevision of the leader key. Revisions only grow within one etcd. When a
// shard is rebuilt in a new etcd, whose revisions start again, epoch_base is set above every earlier epoch.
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
// If the response is lost, the same transaction is sent again. The second comparison makes that safe, and the
// Else branch shows the outcome of the first attempt. The third comparison stops an attempt that is delayed
// until the entry has been appended, sealed and trimmed: it would find its seq free and resurrect the entry.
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
// After an upload has failed or stalled, further large entries go into pieces at once, until
// an upload succeeds: that of the segment with the abandoned entry, or that of an entry for
// which pieces are not possible. So a store that hangs delays the log once, not once for each entry.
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
// A primary answers for the shard only before its local deadline: the time at which the last successful grant
// or renewal was sent, plus the granted TTL, less a margin for clock drift. It reads both the monotonic and
// the wall clock and uses the one that has advanced more, because the monotonic clock stops while a machine
// is suspended. Once the deadline has been seen to pass, the term is lost, and a late renewal does not revive
// it.
//
// A lease that etcd has revoked does not prove that the deadline has passed, because etcd's leader tracks
// leases alone. If it stalls for longer than a lease and then resumes, it revokes leases that were renewed at
// its successor, before it learns that it was replaced. So each renewal is also recorded in renewed, a key
// without a lease, and the deadline counts from before both requests:
//
//	If   CreateRevision(leader) == ours
//	Then Put(renewed)
//
// Renewals have a key of their own. In the leader key, the last renewal would disappear with the lease, a
// node that reads the shard afterwards could not tell its age, and each renewal would wake everything that
// watches for leaders.
//
// A candidate waits until it has known the last renewal for that renewal's TTL, by the monotonic clock, and
// its campaign checks that there is no later one. A replica that has followed the log has finished waiting
// when etcd expires a dead primary's lease. No candidate waits if the end of the term is signed in renewed,
// by the primary or by a process that knows that the primary is dead. A primary that lost its lease during an
// etcd outage signs when etcd returns, so candidates do not wait for the lease that etcd has restarted.
//
// A request that goes unanswered for a tenth of the lease is repeated at one member after the
// other, and the deadline counts from when the successful attempt was sent. After an election in
// etcd, the primary moves the leader key to a new lease, which a former etcd leader cannot consider
// expired. The key keeps its CreateRevision. Only a fenced write proves that a lease is gone.
//
// An etcd that is out of space refuses to record renewals. The primary then deletes renewed and relies on its
// lease alone, and a candidate waits a full lease after the leader key disappears. A leader key without a TTL
// comes from a version that records no renewals, and no candidate waits for that primary.
//
// Replicas see renewals on the watch that brings them the log. If a watch delivers none for three quarters of
// a lease, its etcd member is considered silent. The replica excludes that member and reads the shard again
// from another (internal/etcd/etcdwatch, internal/etcd/etcdpick). So a replica that loses its member together
// with the primary campaigns no later than the others.
//
// TestElectionInterleavings enumerates campaigns, renewals, signatures, appends and trims on three nodes.
//
// # Planned failover
//
// While the primary waits for its last commits, the named replica, or every replica, obtains the lease for
// its campaign. It campaigns with the sealed pointer from its watch, which the transaction compares. The
// failover request is a key on the leader's lease, in the range that replicas watch, so a replica that is not
// named sees the request before it sees the leader key disappear.
//
// # Trim
//
//	If   CreateRevision(leader) == ours && ModRevision(sealed) == known
//	     CreateRevision(log/<sealed.seq>) > 0
//	Then Put(sealed), Delete(log/ and pieces/ up to sealed.seq)
//
// The term compacts etcd one second after each trim, so replicas that keep up are not affected. The others
// read the shard again. With etcd authentication enabled only root may compact, so the control plane and etcd
// itself do it.
//
// # Modes
//
// In a pair of regions, each has the shard in its own etcd, and at most one writes. The shard's Mode is part
// of the sealed pointer, which every campaign, append and trim compares. So a step of Modes fences them all.
//
//	switchover   old primary: End, Ended, Follow     new primary: Write
//	promotion    old primary: Fence, Rewind          new primary: Freeze, Write
//
// Steps are ordered by their generation, and within one as Ending, Ended, Fenced, Following, Frozen, Writing.
// An earlier step than the last one is refused, so a delayed caller undoes nothing.
//
// A standby elects its leader as usual, but that term never appends. Its head is empty, its pointer moves by
// Advance, and Follow reports each move as ErrTrimmed. A term is read-only or not for its whole length.
//
// # Retries
//
// Requests to etcd are retried with backoff and jitter until they succeed, fail permanently (a missing
// permission, a malformed request) or the caller's context ends. Each request requires a member that has a
// leader, so a partitioned member refuses it at once and the next attempt goes to another. A client with the
// options of internal/etcd/etcdpick only occasionally tries an unresponsive member. An embedded etcd's
// in-process client (v3client) works like a network client.
package etcdfence
