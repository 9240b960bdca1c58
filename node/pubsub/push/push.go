// Package push queues the output that a connection has not asked for: pub/sub messages, invalidations, the
// lines of MONITOR, and the records that carry messages to other nodes.
//
// All of it goes through one queue, which keeps it in order. It stays there until the current unit has its
// place in the log, and the connection then holds it until that entry is committed. So no client learns of a
// write that a rollback or a failover undoes.
package push

// Conn is a connection that accepts pushes. Its values must be comparable.
type Conn interface {
	// Push sends b once entry seq of the term with that generation is committed; 0 waits for no entry. It
	// neither blocks nor changes b.
	Push(b []byte, seq, generation uint64)
}

// Recipient is a client for which pushes are encoded.
type Recipient interface {
	// Conn returns nil for a client without a connection, which cannot be sent anything.
	Conn() Conn
	// Proto returns the client's RESP version.
	Proto() int
}

// Item is one queued push.
type Item struct {
	To   Conn
	Data []byte
}

// Queue holds the pushes of the current unit. The zero value is empty. The engine's lock guards it.
type Queue struct{ items []Item }

// Add queues data, which may be shared between connections and must not be changed afterwards.
func (q *Queue) Add(to Conn, data []byte) { q.items = append(q.items, Item{to, data}) }

// Items returns the queued pushes, oldest first. They are valid until Reset.
func (q *Queue) Items() []Item { return q.items }

// Reset empties the queue.
func (q *Queue) Reset() {
	clear(q.items)
	q.items = q.items[:0]
}
