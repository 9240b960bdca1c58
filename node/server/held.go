package server

import (
	"math"

	"github.com/redoubtdb/redoubt/internal/mem/iobuf"
	"github.com/redoubtdb/redoubt/node/flow"
)

// The replies that an output holds, and what they cost. The output's lock is held in all of its methods here, except
// where one says otherwise.

// heldReply is some bytes of an output that leave together.
type heldReply struct {
	seq uint64
	b   []byte
	// buffer is unused once this reply and those before it are written; see recycle. It may be nil.
	buffer *[]byte
	// extra is the memory that it takes beyond len(b): the rest of its buffer, or less than nothing for a message.
	extra   int
	message *flow.Message // that b is a part of; nil: the reply is this connection's alone
	pushed  int           // bytes that count as pushes, apart from message
}

// size is the memory that the connection is charged for h.
func (h heldReply) size() int64 { return int64(len(h.b) + h.extra + heldMemory) }

// alone reports whether h gets a write of its own. Joining it with others would copy it for each receiver.
func (h heldReply) alone() bool { return h.message != nil && len(h.b) > keepJoined }

// keep returns a reply to be held, of a batch's whole bytes.
func keep(seq uint64, reply []byte, whole int) heldReply {
	switch {
	case whole > maxBatchReply:
		return heldReply{seq: seq, b: reply}
	case len(reply) < pooledCopy:
		return heldReply{seq: seq, b: append([]byte(nil), reply...)}
	}
	b := iobuf.Append(nil, reply)
	return heldReply{seq: seq, b: b, buffer: &b}
}

// cut returns what is left of h after a write of n bytes. h must be released afterwards: the rest takes over its
// buffer and message unless it is a copy.
func (h *heldReply) cut(n int) heldReply {
	if len(h.b) <= maxBatchReply && h.message == nil {
		return keep(0, h.b[n:], len(h.b))
	}
	rest := *h
	rest.seq, rest.b, rest.extra = 0, h.b[n:], h.extra+n
	h.buffer, h.message = nil, nil
	return rest
}

// count accounts for a reply that is held from now on.
func (o *output) count(h heldReply) { o.exchange(h) }

// exchange accounts for a reply that replaces others. It charges only the difference, because gates and operators
// must see neither both nor none.
func (o *output) exchange(h heldReply, replaced ...heldReply) {
	length, size, pushed := totalOf(replaced)
	o.heldSize += int64(len(h.b)) - length
	o.countPushed(h.pushed - pushed)
	o.charge(h.size() - size)
}

func totalOf(replies []heldReply) (length, size int64, pushed int) {
	for _, h := range replies {
		length += int64(len(h.b))
		size += h.size()
		pushed += h.pushed
	}
	return length, size, pushed
}

// countMade is count for a part of a batch's whole bytes, which have counted as being made until now. Only the
// connection's goroutine calls it.
func (o *output) countMade(h heldReply, whole int) {
	a := o.owner.account()
	if a == nil || whole <= flow.SmallReplies {
		o.count(h)
		return
	}
	o.heldSize += int64(len(h.b))
	a.HandOver(h.size())
}

// uncount undoes count.
func (o *output) uncount(replies ...heldReply) {
	length, size, pushed := totalOf(replies)
	o.heldSize -= length
	o.countPushed(-pushed)
	o.charge(-size)
}

func (o *output) charge(bytes int64) {
	if a := o.owner.account(); a != nil && bytes != 0 {
		a.AddUnsent(bytes)
	}
}

func (o *output) countPushed(bytes int) {
	if bytes == 0 {
		return
	}
	if a := o.owner.account(); a != nil {
		a.Budget().AddPushes(int64(bytes))
	}
}

// release gives up the memory that h refers to.
func (o *output) release(h heldReply) {
	if h.buffer != nil {
		iobuf.Put(*h.buffer)
	}
	if h.message != nil {
		o.owner.account().Budget().Drop(h.message)
	}
}

// dropWrite notes that the reply to a write will not be sent. It takes the lock.
func (o *output) dropWrite() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.writeEnd = math.MaxInt64
}

// noteOwed tells the account whether a write's reply keeps large replies from being evicted. A short one that only waits
// for its commit does not: the client's socket will take it.
func (o *output) noteOwed() {
	if a := o.owner.account(); a != nil {
		ahead := o.owedAhead()
		a.SendsWrite(ahead > flow.SmallReplies || (ahead > 0 && o.unread > flow.SmallReplies))
	}
}

// owedAhead is how many bytes the client must still get until it has the reply to its last write.
func (o *output) owedAhead() int64 {
	received := o.written.Load()
	if o.socket.written == received {
		received -= o.socket.unacknowledged
	}
	return o.writeEnd - max(received, 0)
}

// socketState is what an output's socket still held when so many bytes had been written.
type socketState struct{ written, unacknowledged int64 }

// owesWrite reports whether the client may still lack the reply to a write. It takes the lock.
func (o *output) owesWrite() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.noteOwed() // a long write may have passed that reply
	return o.owedAhead() > 0
}

// mayLoseWrite reports whether closing the connection could lose the reply to a write. That includes one in the socket,
// which a reset discards as soon as the client sends anything more. Any goroutine may call it.
func (c *conn) mayLoseWrite() bool {
	o := c.out
	o.mu.Lock()
	if o.writeEnd > 0 {
		o.socket = socketState{o.written.Load(), int64(c.unacknowledged())}
	}
	o.mu.Unlock()
	return o.owesWrite()
}

// unreadSize is how many bytes wait for the client, and not for a commit. It takes the lock.
func (o *output) unreadSize() int64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.unread
}
