// Package flow makes clients wait for what they share, instead of dropping what does not fit. When a budget is used
// up, a client waits before its command runs. So nothing is dropped after a commit, and a client that reads promptly
// is not disconnected.
//
// # Gates
//
// A Gate is the queue in front of one budget, and a Ticket is a command's turn in it. The engine picks the gates for
// each command (engine/flowneeds.go). All waits have these properties:
//
//   - A command is served after a bounded number of others. The oldest ticket passes first, also if it needs several
//     busy gates (Ticket.Pass). A newcomer overtakes only while there is room for all (WideOpen), or by a share (Lanes).
//   - It never writes once its client is known to have left. The server keeps reading a connection that waits.
//   - Its reply is right for the moment at which it runs. It is admitted again from the start, and the timeout of a
//     blocking command does not end the wait at a gate (engine/flowkeys.go).
//
// # The clients' memory
//
// A Budget is maxmemory-clients, and each connection has an Account in it. A reply counts from the moment at which
// its command has run, with the size that its buffer is going to have, and exactly once while it changes hands.
//
// Replies. While the budget is full, a command waits at Budget.Commands, unless its reply is surely within its
// connection's allowance. The engine is serial, so the budget is exceeded by at most one reply. Replies may always
// take a quarter of the budget, whatever requests and paused writers hold. A connection that has its share of unsent
// replies waits at Budget.Pipelines instead, so it can fill the budget only while no other wants it.
//
// Replies to writes may be the only copy of a job, so their clients are evicted only as a last resort. They may take
// half of the budget. Beyond that, a command that could add to them waits at Budget.Writes.
//
// Requests. Input beyond the allowance is reserved at Budget.Requests before it is read or queued: a long argument
// by its declared length. One connection at a time may overdraw the budget by one request or transaction, and its reply.
//
// Messages count once, however many connections hold them (Message). Once they take a quarter of a full budget,
// every command that can cause one waits.
//
// Eviction is for clients that hold memory without moving it (Pressure.Victims). Bytes that wait for a commit, and
// clients that wait for the node, never count as stalled. Right after an eviction, the patience is shorter.
// A client that is owed the reply to a write stays until others have waited for WritePatience because of it.
//
// # Stored replies
//
// A forwarded write's reply is stored until its relay acknowledges it. While large ones fill their budget, a write that
// may add another waits at a gate of its own (replyset.Holders).
//
// # All budgets of a node
//
// This is what happens when each is full. Package relay lists the budgets of a relay.
//
//   - maxmemory-clients: clients wait, and stalled ones are evicted, as above. Pushes on a replica and the results of
//     searches on several shards cannot wait, so beyond Overflow their largest holders are evicted.
//     A pipeline that has filled it with both replies and requests gets errors until its client reads.
//   - Searches that load many documents (four; package searchcmd): further ones wait.
//   - TLS handshakes and sidecars' hellos (half of that): one of over 16 KiB is closed. No command has run on it.
//   - Stored replies (8 MiB): writes wait, as above. A reply stops counting 2 s after its commit. Beyond 32 MiB, the
//     oldest of those are dropped, and a crash then closes their connections.
//   - Writes that wait for their commit (64 MiB): further writes wait. While commits stall, pops wait at once.
//   - The log head (head-limit): writes are throttled, and refused with LOGFULL before they run once no room is left.
//   - maxmemory: keys are evicted as its policy says, or a write is refused with OOM before it runs.
//   - maxclients, and the reserve for links: a new connection is refused.
//   - Slots for TLS handshakes: a handshake waits.
//   - Receive windows and the write queue of a shared link (package mux): the sender waits.
//   - Messages that are kept for subscribers who move (16 MiB in a term, and 4 MiB for each node; package broker): the
//     oldest are forgotten, and a subscriber that would have missed one is closed.
//   - tracking-table-max-keys: keys are invalidated early.
//   - Recent writes for a WATCH that moves (131,072): its transaction fails as if a key had changed.
package flow
