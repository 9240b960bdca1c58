package keyspace

import (
	"bytes"
	"unsafe"
)

// UnknownEntriesRead is the EntriesRead of a group for which it cannot be told.
const UnknownEntriesRead = -1

// StreamGroup is a group of consumers that read a stream together: each entry
// goes to one of them and is pending until it is acknowledged.
type StreamGroup struct {
	stream    *Stream
	name      []byte
	lastID    StreamID
	read      int64
	pending   ordered[StreamID, StreamPending]
	consumers ordered[[]byte, *StreamConsumer]
	// numbers are the consumers by StreamPending.consumer, nil where it is free.
	numbers []*StreamConsumer
	free    []uint32

	// See stream_claimable.go.
	released int         // pending entries without a consumer
	releases int64       // calls of Release
	byTime   *claimIndex // nil until it is needed
}

// StreamPending is an entry that was delivered and not acknowledged. The entry itself
// may be gone from the stream.
type StreamPending struct {
	Time     int64 // of the last delivery, unix milliseconds
	Count    int64 // deliveries
	consumer uint32
}

// Group is the group of that name, nil when there is none.
func (s *Stream) Group(name []byte) *StreamGroup {
	if g := getOrdered(&s.groups, name); g != nil {
		return *g
	}
	return nil
}

// Groups is the number of groups.
func (s *Stream) Groups() int { return s.groups.n }

// EachGroup calls fn with every group in the order of their names.
func (s *Stream) EachGroup(fn func(g *StreamGroup) bool) {
	eachOrdered(&s.groups, func(_ []byte, g **StreamGroup) bool { return fn(*g) })
}

// CreateGroup makes a group that has read up to last, and read entries so far or
// UnknownEntriesRead. It returns false when there is one of that name.
func (s *Stream) CreateGroup(name []byte, last StreamID, read int64) (*StreamGroup, bool) {
	if g := s.Group(name); g != nil {
		return g, false
	}
	u := s.willChange()
	g := &StreamGroup{stream: s, name: bytes.Clone(name), lastID: last, read: read}
	g.pending = newOrdered[StreamID, StreamPending](StreamID.Compare, &s.parts)
	g.consumers = newOrdered[[]byte, *StreamConsumer](bytes.Compare, &s.parts)
	s.parts += g.own()
	putOrdered(u, &s.groups, g.name, g)
	s.reckon()
	return g, true
}

// own is the memory of a group beside its maps and consumers.
func (g *StreamGroup) own() int64 {
	return int64(allocSize(int(unsafe.Sizeof(*g))) + allocSize(cap(g.name)) +
		allocSize(cap(g.numbers)*int(unsafe.Sizeof(g))) + allocSize(cap(g.free)*int(unsafe.Sizeof(uint32(0)))))
}

// DestroyGroup removes a group with its consumers and pending entries, and reports
// whether it was there.
func (s *Stream) DestroyGroup(name []byte) bool {
	g := s.Group(name)
	if g == nil {
		return false
	}
	g.willBeDestroyed()
	u := s.willChange()
	removeOrdered(u, &s.groups, name)
	g.EachConsumer(func(c *StreamConsumer) bool {
		releaseOrdered(&c.pending)
		s.parts -= c.own()
		return true
	})
	releaseOrdered(&g.consumers)
	releaseOrdered(&g.pending)
	g.dropClaimIndex()
	s.parts -= g.own()
	s.reckon()
	return true
}

// Name is the group's name.
func (g *StreamGroup) Name() []byte { return g.name }

// LastID is the ID of the last entry that was delivered.
func (g *StreamGroup) LastID() StreamID { return g.lastID }

// EntriesRead is how many of the entries ever added the group has read, or
// UnknownEntriesRead.
func (g *StreamGroup) EntriesRead() int64 { return g.read }

// SetLastID sets LastID and EntriesRead (XGROUP SETID).
func (g *StreamGroup) SetLastID(id StreamID, read int64) {
	g.willChange()
	g.lastID, g.read = id, read
}

// PendingLen is the number of pending entries.
func (g *StreamGroup) PendingLen() int { return g.pending.n }

// Pending is the pending entry of that ID and its consumer, which is nil for a released
// entry; false when there is none.
func (g *StreamGroup) Pending(id StreamID) (StreamPending, *StreamConsumer, bool) {
	p := getOrdered(&g.pending, id)
	if p == nil {
		return StreamPending{}, nil, false
	}
	entry, c := g.visible(p)
	return entry, c, true
}

// PendingFrom calls fn with the pending entries from from on, in order until it
// returns false. The consumer of a released entry is nil.
func (g *StreamGroup) PendingFrom(from StreamID, fn func(id StreamID, p StreamPending, c *StreamConsumer) bool) {
	eachOrderedFrom(&g.pending, from, func(id StreamID, p *StreamPending) bool {
		entry, c := g.visible(p)
		return fn(id, entry, c)
	})
}

// LastPending is the highest ID of a pending entry, false when there is none.
func (g *StreamGroup) LastPending() (StreamID, bool) {
	id, _, ok := lastOrdered(&g.pending)
	return id, ok
}

// Assign makes an entry pending for c, a consumer of this group, whoever it was
// pending for before.
func (g *StreamGroup) Assign(id StreamID, c *StreamConsumer, time, count int64) {
	g.put(id, StreamPending{time, count, c.number})
}

// put stores a pending entry, in place of any of that ID.
func (g *StreamGroup) put(id StreamID, p StreamPending) {
	g.stream.undo().reserve(0)
	g.pendingWillChange(id)
	u := g.willChange()
	old := getOrdered(&g.pending, id)
	if old == nil || old.consumer != p.consumer {
		if old != nil {
			g.disown(id, old.consumer)
		}
		if p.consumer == noConsumer {
			g.released++
		} else {
			putOrdered(u, &g.numbers[p.consumer].pending, id, struct{}{})
		}
	}
	if g.byTime != nil {
		if old != nil {
			removeOrdered(u, g.byTime, delivery{old.Time, id})
		}
		putOrdered(u, g.byTime, delivery{p.Time, id}, struct{}{})
	}
	if old != nil && u == nil {
		*old = p
	} else {
		putOrdered(u, &g.pending, id, p)
	}
	g.stream.reckon()
}

// disown takes a pending entry from its consumer, or from the released ones.
func (g *StreamGroup) disown(id StreamID, consumer uint32) {
	u := g.willChange()
	if consumer == noConsumer {
		g.released--
	} else {
		removeOrdered(u, &g.numbers[consumer].pending, id)
	}
}

// remove deletes a pending entry everywhere but at its consumer.
func (g *StreamGroup) remove(id StreamID) {
	g.pendingWillChange(id)
	u := g.willChange()
	if g.byTime != nil {
		removeOrdered(u, g.byTime, delivery{getOrdered(&g.pending, id).Time, id})
	}
	removeOrdered(u, &g.pending, id)
}

// Ack makes an entry pending no longer and reports whether it was.
func (g *StreamGroup) Ack(id StreamID) bool {
	g.stream.undo().reserve(0)
	p := getOrdered(&g.pending, id)
	if p == nil {
		return false
	}
	g.disown(id, p.consumer)
	g.remove(id)
	g.stream.reckon()
	return true
}

func (g *StreamGroup) cloneTo(s *Stream) {
	c, _ := s.CreateGroup(g.name, g.lastID, g.read)
	g.EachConsumer(func(old *StreamConsumer) bool {
		n, _ := c.CreateConsumer(old.name, old.SeenTime)
		n.ActiveTime = old.ActiveTime
		return true
	})
	g.PendingFrom(StreamID{}, func(id StreamID, p StreamPending, owner *StreamConsumer) bool {
		if owner != nil {
			c.Assign(id, c.Consumer(owner.name), p.Time, p.Count)
		}
		return true
	})
	for _, id := range g.Released() {
		c.Release(id, getOrdered(&g.pending, id).Count)
	}
}
