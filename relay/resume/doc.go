// Package resume decides how a forwarded connection continues after its link to the primary breaks, so that each
// command is executed exactly once and gets its true reply. It does no I/O. Package channel has the frames.
//
// Both directions of a connection are byte streams, and the relay resumes them without parsing either. It reads the
// lengths in a request only to decide whether a connection may wait for memory (RequestSize, Ledger.Owed).
//
//  1. The primary gives the relay a token. It is opaque to the relay, and holds the connection's identity, its session
//     state and a point in the log, under a MAC. The primary replaces it when the state changes, and periodically.
//  2. The relay keeps request bytes in a Ledger until the primary confirms their offset. A confirmation comes in one
//     frame with replies, so it follows their commit. Each request frame acknowledges the last confirmation.
//  3. The primary adds a record to each unit that writes: the offsets after the command, and all replies since the
//     acknowledged confirmation. Earlier reads are among them, because repeating those would show the later write.
//  4. When a link ends without a final frame, the relay presents a Request to the current primary. That node ends the
//     connection's old link, if it has one. It has the whole log, so requests after the record have changed nothing.
//     It returns the stored replies (Decide), and the relay sends the remaining requests again.
//
// The primary asks the relay to acknowledge a large stored reply at once, and then frees it (package replyset).
//
// Replies can reach the client before their confirmation: the start of a large one, or those of an open transaction.
// The relay keeps these too, or their hash.
// After a resumption it receives them again, and compares them instead of delivering them.
//
// A command with an effect that is not logged, such as PUBLISH, closes its connection if it was sent on an earlier link.
// So the relay withholds new requests while a link is quiet.
//
// Invalidations of client-side caching count as replies. After the stored replies, the next primary invalidates the
// whole cache.
//
// A relay sends no request before a link's first confirmation, so a link that it has given up while connecting
// executes nothing. In any doubt the connection is closed, for a Reason. The replies to earlier commands are
// delivered first, once they are committed, because the client would otherwise repeat those commands.
package resume
