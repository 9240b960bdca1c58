// Package server serves clients: it listens, reads and parses, runs what has arrived in batches
// on the engine, and sends replies once they may leave.
//
// # Parts
//
//	server, listen, tls   who is let in, and how
//	screen, reserve       links from nodes and tools beyond maxclients
//	conn, batch           one client, and the life of its requests; start here
//	read, pipeline, execute, respond   the steps of that life
//	link                  a forwarded client whose relay can resume it
//	shared, local         many forwarded clients on one link, over TCP or a Unix socket
//	loop                  many clients in one goroutine
//	group                 a loop's ready clients under one hold of the lock
//	output                replies in order, those held back that wait for a commit
//	held                  what those replies cost
//	wait                  a client that waits for a key, a budget or the end of CLIENT PAUSE
//	fresh                 a client that waits until its read cannot be stale
//	memory, settings      what clients may take
//	input                 a client that waits for the memory of its request
//	overrun               a pipeline that can never fit
//	evictor               which stalled clients are closed
//
// On Linux, connections are served by event loops (loop.go). Elsewhere each has a goroutine that reads and runs
// commands, and once a reply had to wait for its commit a second one that sends such replies. The first goes on
// reading and running meanwhile. Both ways run the same code.
//
// # Bounds
//
// What clients can make a node hold is bounded, each client by itself and all of
// them together:
//
//   - a command by client-query-buffer-limit and maxmemory-clients, 10 short arguments before AUTH; a
//     transaction by the same limits, what its queue takes counted in full, and
//     by what fits an entry of the log
//   - replies of one batch by 256 KiB and one reply; those of one connection
//     that wait for a commit by 1 MiB;
//     one reply by maxmemory-clients, or half of it if that was set, and by client-output-buffer-limit
//   - all that connections hold by maxmemory-clients. In Redis it is off by default. Here it is a
//     tenth of the memory: a node that is killed for want of memory costs a
//     failover, and its successor meets the same clients
//
// Package flow lists all that clients share, and what happens when it is full.
//
// What a client announces is reserved only once it has sent 64 KiB of it. One hold of the
// engine's lock ends soon after a command that took its time, so that a pipeline
// of slow commands lets others in between. Connections whose batches are long, or
// that are new and do not begin with a few fast commands, queue among themselves
// first: however many those are, a client that asks for little waits for one or
// two of their batches. A single slow command (KEYS, LCS) is run to its end.
//
// A client may send its whole pipeline before it reads. Only client-output-buffer-limit and maxmemory-clients
// bound its unread replies. After a half-close, commits, FT commands and held cluster requests get 30 s to
// finish. A blocking pop, WAIT, a paused command or a throttled login that still waits is dropped. If the input
// ends during a wait for a budget, no further write runs.
//
// Forwarded clients get no place in the reserve. A connection that stalls during screening loses its place to
// the next one, so a flood delays links but holds no place.
package server
