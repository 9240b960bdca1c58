package server

import (
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/node/internal/engine"
)

// reservationTime is how long a client has to read a large reply. After that, the reply counts toward its eviction like
// any other, so that a stuck client cannot keep others from getting large replies.
const reservationTime = time.Minute

// reservation is the part of an output's held replies that engine.ReplyMemory accounts for, instead of the output's owner.
type reservation struct {
	from  *engine.ReplyMemory
	bytes int64
	left  time.Duration // watchLimit counts it down
}

// unreserved is how many bytes of held replies count toward the owner's memory.
func (o *output) unreserved() int64 {
	if o.reserved == nil {
		return o.heldSize
	}
	return max(o.heldSize-o.reserved.bytes, 0)
}

// reserve takes over the reservation of replies that are about to be held.
func (o *output) reserve(r *reservation) {
	before := o.unreserved()
	if o.reserved != nil {
		r.bytes += o.reserved.bytes
	}
	o.reserved = r
	o.owner.holds(o.unreserved() - before)
}

// releaseBeyond shrinks the reservation to at most keep bytes.
func (o *output) releaseBeyond(keep int64) {
	r := o.reserved
	if r == nil || r.bytes <= keep {
		return
	}
	before := o.unreserved()
	r.from.Release(r.bytes - keep)
	if r.bytes = keep; keep == 0 {
		o.reserved = nil
	}
	o.owner.holds(o.unreserved() - before)
}

// ageReservation notes that the client has been written to for d.
func (o *output) ageReservation(d time.Duration) {
	if r := o.reserved; r != nil && (o.writing || o.stalled) {
		if r.left -= d; r.left <= 0 {
			o.releaseBeyond(0)
		}
	}
}

// splitLastByte gives the last byte of the held replies a write of its own. So their reservation is released before the
// client can send its next request, which may need it.
func (o *output) splitLastByte() {
	if n := len(o.held) - 1; n >= 0 && len(o.held[n].b) > 1 {
		h := o.held[n]
		o.held[n].b = h.b[:len(h.b)-1]
		o.held = append(o.held, heldReply{seq: h.seq, b: slices.Clone(h.b[len(h.b)-1:])})
		o.count(0, 1)
	}
}

// reservedSize is how many bytes of held replies are reserved.
func (o *output) reservedSize() int64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.heldSize - o.unreserved()
}

// takeReserved is conn.take for a batch with a reservation. The output gets both that and the buffer.
func (c *conn) takeReserved(generation uint64) error {
	e := c.srv.engine
	r := &reservation{from: &e.Replies, bytes: c.reserved, left: reservationTime}
	c.reserved = 0
	_, err := c.out.takeWith(r, c.w.Detach(), c.marks, &e.Commits, generation)
	return err
}

// dropReservation releases the reservation of replies that the output will not get.
func (c *conn) dropReservation() {
	if c.reserved > 0 {
		c.srv.engine.Replies.Release(c.reserved)
		c.reserved = 0
	}
}
