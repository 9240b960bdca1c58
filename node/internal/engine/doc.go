// Package engine executes a shard's commands, one at a time, over the data of one node.
//
// It knows neither a network nor storage. Who sends commands is a Client, be it a
// connection or not; where effects go is a Term, the node's time as primary with its log.
// An engine without a Term is a replica's: it applies entries and answers reads.
//
// # Parts
//
//	session, peer          who runs commands, and what they have set
//	affinity, state, cursors   which node a client wants; moving it there
//	lock, batch            who executes next; what runs under one hold of the lock
//	run, permit, route     what may run, and what comes of it
//	slots, hold, slotstats cluster mode: which slots are served, requests that wait, usage
//	call                   a command, perhaps inside of another
//	prepare                what is done about large arguments before the lock is taken
//	unit                   what is committed whole or not at all
//	term, commits          the log, and replies that are held until their commit
//	lastwrite              which commit a read waits for
//	scripts, functions     Lua, inside the unit of its command
//	scriptcache, scriptpins, shardstate   what every later primary must know
//	multi, watch           transactions
//	import, restore        live imports; restores into the running shard
//	push, publish, relay   messages, and what else is sent unasked
//	backlog                the first messages of a term, for subscribers that arrive late
//	notify, tracking       keyspace notifications; client-side caching
//	blocked, waits         clients that wait for a key, and who is served next
//	indexes, search        search indexes, and searches that run without the lock
//	pause, freeze          what waits until data may change again
//	login, secrets, audit  who gets in and how fast; what is recorded of clients, and what not
//	expire, evict, monitor, view ...   by their names
//
// Users, statistics, and compiled scripts and libraries are kept by the packages users, stats and
// scripting, under the engine's lock.
//
// # A command
//
// Whoever has commands to run takes the lock and begins a Batch. Run judges one command
// (authentication, MULTI, the user's rules, the route, role, lease, memory, room in the
// log), calls its handler, and puts what it changed into the log as one unit. It returns
// the entry that the reply waits for: the unit's own, or when it only read, that of the last
// uncommitted write to a key that it names. Then whoever waited for a key that has changed is
// served, each by a unit of its own.
//
// Replies leave only after Batch.Judge, without the lock: it looks whether the lease still
// stood after the commands ran. That is enough for all of them. At that moment no other
// primary existed, so what was read was the newest state; and a reply that waits for a commit
// leaves on the word of the log.
package engine
