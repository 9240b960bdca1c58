package keyspace

import "math"

// idRange is the IDs that are yet to be read, both ends included.
type idRange struct{ first, last StreamID }

var noIDs = idRange{first: MaxStreamID}

func (r idRange) has(id StreamID) bool { return !id.Less(r.first) && !r.last.Less(id) }

// streamReader reads the entries of a stream, and the pending entries of its groups.
type streamReader struct {
	valueSum
	stream  *Stream
	unread  idRange
	pending map[*StreamGroup]*pendingReader
}

// newStreamReader adds everything but entries and pending entries at once.
func newStreamReader(v valueSum, s *Stream) *streamReader {
	v.expectElements(s.Len())
	limits := s.ProducerLimits()
	r := &streamReader{valueSum: v, stream: s, unread: idRange{last: s.lastID}, pending: map[*StreamGroup]*pendingReader{}}
	*v.sum += mix(v.key, streamPartSelf, s.lastID.MS, s.lastID.Seq, s.maxDeleted.MS, s.maxDeleted.Seq, s.added, uint64(limits.Seconds), uint64(limits.Records))
	s.EachGroup(func(g *StreamGroup) bool {
		group := valueSum{v.c, v.sum, v.extend(mix(v.key, streamPartGroup, g.lastID.MS, g.lastID.Seq, uint64(g.read)), g.name)}
		*v.sum += group.key
		g.EachConsumer(func(consumer *StreamConsumer) bool { return group.addMember(consumer.name) })
		if last, ok := g.LastPending(); ok {
			r.pending[g] = &pendingReader{valueSum: group, group: g, unread: idRange{last: last}, early: map[StreamID]struct{}{}}
		}
		return true
	})
	s.EachRecord(func(pid, iid []byte, id StreamID, _ int) {
		*v.sum += v.extend(v.extend(mix(v.key, streamPartRecord, id.MS, id.Seq), pid), iid)
	})
	return r
}

func (r *streamReader) add(e *StreamEntry) {
	h := mix(r.key, streamPartEntry, e.ID.MS, e.ID.Seq)
	e.Each(func(field, value []byte) { h = r.extend(r.extend(h, field), value) })
	*r.sum += h
	r.expectElements(-1)
}

func (r *streamReader) read(limit int) (more bool) {
	r.stream.Range(r.unread.first, r.unread.last, func(e *StreamEntry) bool {
		if r.unread.first, more = e.ID, r.c.work >= limit; !more {
			r.add(e)
		}
		return !more
	})
	if more {
		return true
	}
	r.unread = noIDs
	for g, p := range r.pending {
		if p.read(limit) {
			return true
		}
		delete(r.pending, g)
	}
	return false
}

// willAdd precedes adding an entry. After XSETID its ID may be that of a removed one.
func (s *Stream) willAdd(id StreamID) {
	if r, reading := s.reader().(*streamReader); reading && !r.unread.last.Less(id) {
		r.unread.last, _ = id.Prev()
	}
}

// willRemove precedes the removal of an entry.
func (s *Stream) willRemove(e *StreamEntry) {
	if r, reading := s.reader().(*streamReader); reading && !e.deleted && r.unread.has(e.ID) {
		r.add(e)
	}
}

// willRemoveBlock is willRemove for all entries of a block.
func (s *Stream) willRemoveBlock(master StreamID, block streamBlock) {
	if s.flags&flagReading != 0 {
		r := block.reader(master)
		r.each(func(e *StreamEntry) bool {
			s.willRemove(e)
			return true
		})
	}
}

// pendingReader reads the pending entries of a group.
type pendingReader struct {
	valueSum
	group  *StreamGroup
	unread idRange
	early  map[StreamID]struct{} // IDs in unread that were added, or found absent, out of turn
}

func (r *pendingReader) add(id StreamID, p StreamPending, consumer *StreamConsumer) {
	if _, early := r.early[id]; !early {
		*r.sum += r.extend(mix(r.key, streamPartPending, id.MS, id.Seq, uint64(p.Time), uint64(p.Count)), consumer.Name())
	}
}

func (r *pendingReader) read(limit int) (more bool) {
	r.group.PendingFrom(r.unread.first, func(id StreamID, p StreamPending, consumer *StreamConsumer) bool {
		if !r.unread.has(id) {
			return false
		}
		if r.unread.first, more = id, r.c.work >= limit; !more {
			r.add(id, p, consumer)
		}
		return !more
	})
	if !more {
		r.unread = noIDs
	}
	return more
}

// reader is nil unless a Checksum is reading the group's pending entries.
func (g *StreamGroup) reader() *pendingReader {
	if r, reading := g.stream.reader().(*streamReader); reading {
		return r.pending[g]
	}
	return nil
}

// pendingWillChange precedes adding, changing or removing a pending entry.
func (g *StreamGroup) pendingWillChange(id StreamID) {
	if r := g.reader(); r != nil && r.unread.has(id) {
		if p, consumer, found := g.Pending(id); found {
			r.add(id, p, consumer)
		}
		noteEarly(r.c, r.early, id)
	}
}

// willBeDestroyed precedes the removal of the group.
func (g *StreamGroup) willBeDestroyed() {
	if r := g.reader(); r != nil && r.read(r.c.work+longRead) && !r.c.yields(&g.stream.box) {
		r.read(math.MaxInt)
	}
}
