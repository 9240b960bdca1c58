// Package notify tells the installation's webhook about changes of conditions, and about important events.
//
// Every server runs a [Notifier], which has two jobs:
//
//   - On etcd's leader, it compares the installation's health and events with a ledger of what was announced. The ledger
//     also has the messages that wait for delivery. It is stored at /redoubt-server/notifications before they are sent,
//     so the next leader continues with them, under the same IDs. If etcd refuses that write, as when it is full, they
//     are sent anyway.
//   - Without a quorum, it announces only that, from memory. The servers that reach each other agree over the peer API
//     which of them does so. That server also announces the end.
//
// The decisions are pure functions: compareConditions, selectEvents, mayAnnounceOutage, and the methods of queue and
// ledger. Package webhook has the form and the request.
//
// # Guarantees
//
//   - A queue is bounded. The next message counts those that were given up.
//   - Each message is attempted in the round that creates it, whatever has happened to earlier ones.
//   - A change of etcd's leader repeats at most the messages of one round.
//   - Neither etcd nor the log gets the URL or the secret.
package notify
