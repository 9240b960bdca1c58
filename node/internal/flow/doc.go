// Package flow makes clients wait for what they share, instead of dropping what does not fit. When a budget is used
// up, a client waits before its command runs. So nothing is dropped after a commit, and a client that reads promptly
// is not disconnected.
//
// A Gate is the queue in front of one budget. The engine picks the gates for each command (engine/flow.go).
//
// # The clients' memory
//
// A Budget is maxmemory-clients, and each connection has an Account in it.
//
// Replies. While the budget is full, a command waits at Budget.Commands, unless its reply is surely within its
// connection's allowance. The engine is serial, so the budget is exceeded by at most one reply. Replies may always
// take a quarter of the budget, whatever requests hold. A connection that has its share of unsent replies waits at
// Budget.Pipelines instead, so it can fill the budget only while no other wants it.
//
// Requests. Input beyond the allowance is reserved at Budget.Requests before it is read or queued: a long argument
// by its declared length. One connection at a time may overdraw the budget by one request or transaction, and its reply.
//
// Messages count once, however many connections hold them (Message). Once they take a quarter of a full budget,
// every command that can cause one waits.
//
// Eviction is for clients that hold memory without moving it (Pressure.Victims). Bytes that wait for a commit, and
// clients that wait for the node, never count as stalled.
//
// # Stored replies
//
// A forwarded write's reply is stored until its relay acknowledges it. While large ones fill their budget, a write that
// may add another waits at a gate of its own (replyset.Holders). Package relay lists the budgets of a relay.
package flow
