package server

import (
	"math"

	"github.com/redoubtdb/redoubt/node/internal/flow"
	"github.com/redoubtdb/redoubt/node/internal/iobuf"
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

// cut returns what is left of h after a write of n bytes. h must be delivered afterwards: the rest takes over its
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
func (o *output) count(h heldReply) {
	o.heldSize += int64(len(h.b))
	o.charge(h.size())
	o.countPushed(h.pushed)
}

// uncount undoes count.
func (o *output) uncount(replies ...heldReply) {
	size, pushed := int64(0), 0
	for _, h := range replies {
		o.heldSize -= int64(len(h.b))
		size += h.size()
		pushed += h.pushed
	}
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

// owesWrite reports whether the client may still lack the reply to a write. It takes the lock.
func (o *output) owesWrite() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.writeEnd > o.written.Load()
}

// unreadSize is how many bytes wait for the client, and not for a commit. It takes the lock.
func (o *output) unreadSize() int64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.unread
}
