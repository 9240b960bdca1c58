// Package engine executes a shard's commands, one at a time, over the data of one node.
//
// It knows neither a network nor storage. Who sends commands is a Client, be it a
// connection or not; where effects go is a Term, the node's time as primary with its log.
// An engine without a Term is a replica's: it applies entries and answers reads.
//
// # Parts
//
//	session, peer          who runs commands, and what they have set
//	affinity, state            which node a client wants; moving it there
//	resumable, resumables, resumetoken, resumereferences   forwarded connections that survive a crash
//	lock, batch            who executes next; what runs under one hold of the lock
//	run, admit, finish     the life of a command; start here
//	permit, route          the user's rules, and the slot's node
//	flow, flowneeds, flowscripts, flowkeys   what has to wait for a budget, for which, and blocked clients among those
//	requestlimit, replylimit, replysize   what can never fit
//	slots                  what clients lose when a slot leaves the shard
//	call                   a command, perhaps inside of another
//	prepare                what is done about large arguments before the lock is taken
//	unit, internalunit     what is committed whole or not at all
//	term, commits          the log, and replies that are held until their commit
//	lastwrite              which commit a read waits for
//	scripts, functions     Lua, inside the unit of its command
//	scriptcache, scriptpins, shardstate   what every later primary must know
//	multi, watch           transactions
//	watchcarry, recentwrites   a WATCH that continues on another node
//	push                   when messages and invalidations leave
//	blocked, waits         clients that wait for a key, and who is served next
//	indexes                when search indexes are brought up to date
//	pause, freeze          what waits until data may change again
//	login, secrets, audit  who gets in and how fast; what is recorded of clients, and what not
//	superseded             reads after a switch to another server or region
//	expire, evict, monitor, view ...   by their names
//
// Users, statistics, and compiled scripts and libraries are kept by the packages users, stats and
// scripting, under the engine's lock.
//
// These packages own their state and cannot import the engine. One file of the engine provides the env of each:
//
//	routing     route.go       served slots, redirects, held requests, CLUSTER
//	moves       moves.go       changes of ownership, and the keys of moving slots
//	bulk        bulkwrite.go   IMPORT, EXPORT and LIVERESTORE
//	searchcmd   search.go      the FT commands
//	broker      pubsub.go      pub/sub and keyspace notifications
//	tracking    tracking.go    client-side caching
//
// # A command
//
// Whoever has commands to run takes the lock and begins a Batch. Run admits one command
// (authentication, MULTI, the user's rules, the route, role, memory, lease, room in the
// log), executes its handler, and finishes by adding its effects to the log as one unit. It returns
// the entry that the reply waits for: the unit's own, or when it only read, that of the last
// uncommitted write to a key that it names. Then whoever waited for a key that has changed is
// served, each by a unit of its own.
//
// Replies leave only after Batch.Judge, without the lock: it looks whether the lease still
// stood after the commands ran. That is enough for all of them. At that moment no other
// primary existed, so what was read was the newest state; and a reply that waits for a commit
// leaves on the word of the log.
//
// # Aborted units
//
// A unit is aborted if its effects exceed max-effects-size, or if its script exceeds its memory or time, is
// killed after a write, or is interrupted by a failover. Only units that can be aborted (effects.go) run
// under a savepoint (rollback.go). It rolls back the keyspace's undo log, the indexes, the script cache,
// watches, tracked keys and pending messages, and answers one error.
//
// # Reads and waits
//
// A fresh read evaluates expiry at the time of the last entry. A client in Sentinel mode may take a new
// replica for the primary, so its reads are fresh for the replica's first 5 s.
//
// Blocked clients are served in Redis 7.2's order. When the node's role changes, a client that can be
// forwarded continues its wait on the next primary. Other clients get -UNBLOCKED.
//
// WAIT blocks until enough replicas have applied the session's last write and the term's opening entry
// (wait.go). The primary requests their acknowledgements on the message stream, only when a client waits.
// Other replicas count by their registered position (node/replica/acks). If clients use WAIT, a planned
// failover gives the replicas up to 100 ms to acknowledge the last entry.
//
// # Messages
//
// A message never overtakes the reply to an earlier command (Client.Owe). A replica that falls behind the
// primary's message stream is disconnected by its output limit and reconnects.
//
// Every node generates its own keyspace notifications and invalidations, from the call with which a handler
// reports each change.
//
// # Shard state
//
// Shard state is logged as STATE.* effects, which no client can send, and stored in snapshots as aux fields.
// It is not part of the digest or the change stream. Function libraries are data, and are part of the digest.
//
// # Expiry and eviction
//
// A primary hides expired keys as a replica does while it cannot log their deletion, because its head is full
// or its clients are paused. The expiry cycle does not sample, and works off a backlog for 1 ms in every 4.
// Above maxmemory, expired keys and fields are deleted before any key is evicted. Each round of eviction is
// bounded in time, and the rest is done between batches.
//
// # Cluster mode
//
// A session's port decides its protocol. A held request is admitted again when the role, the ownership or the
// view changes. A batch also checks the lease before it runs, so that a request is held rather than cut off
// once the lease has expired. A blocked client whose slot or primary leaves runs its command again with the
// remaining timeout.
package engine
