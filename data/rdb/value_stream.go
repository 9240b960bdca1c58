package rdb

import (
	"encoding/binary"
	"fmt"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// streamIDSize is the size of an ID in its binary form.
const streamIDSize = 16

func (d *decoder) stream(typ byte) error {
	s := d.out.NewStream()
	if err := d.streamBlocks(s); err != nil {
		return err
	}
	if err := d.streamSelf(s, typ); err != nil {
		return err
	}
	groups, err := d.in.count(1)
	if err != nil {
		return err
	}
	for range groups {
		if err := d.streamGroup(s, typ); err != nil {
			return err
		}
	}
	if typ >= typeStreamListpacks4 {
		if err := d.streamProducers(s); err != nil {
			return err
		}
	}
	if err := d.setDelivery(s); err != nil {
		return err
	}
	if err := d.setActive(s); err != nil {
		return err
	}
	d.out.AddObject(d.key, s, d.expire)
	return nil
}

func (d *decoder) streamBlocks(s *keyspace.Stream) error {
	n, err := d.in.count(streamIDSize)
	if err != nil {
		return err
	}
	for range n {
		b, err := d.in.str(d.maxString)
		if err != nil {
			return err
		}
		if len(b) != streamIDSize {
			return fmt.Errorf("%w: the ID of a stream node has %d bytes", ErrCorrupt, len(b))
		}
		id := keyspace.StreamIDFromBinary(b)
		list, err := d.in.str(2*d.maxString + blockOverhead)
		if err != nil {
			return err
		}
		if err := s.AddBlock(id, list); err != nil {
			return fmt.Errorf("%w: %w", ErrCorrupt, err)
		}
	}
	return nil
}

// blockOverhead and two strings of the greatest length are the longest listpack of a
// stream, in bytes: Redis bounds all strings of an entry together by that.
const blockOverhead = 1 << 20

// streamSelf reads what a stream remembers beside its entries.
func (d *decoder) streamSelf(s *keyspace.Stream, typ byte) error {
	// How many entries there are, which early versions of Redis 5 could count wrong. Those
	// that are there count.
	if _, err := d.in.length(); err != nil {
		return err
	}
	last, err := d.streamID()
	if err != nil {
		return err
	}
	if last.Less(s.LastID()) {
		return fmt.Errorf("%w: a stream whose last ID is %v has an entry %v", ErrCorrupt, last, s.LastID())
	}
	s.SetLastID(last)
	if typ == typeStreamListpacks {
		s.SetEntriesAdded(uint64(s.Len()))
		return nil
	}
	if _, err := d.streamID(); err != nil { // of the first entry, which is known
		return err
	}
	deleted, err := d.streamID()
	if err != nil {
		return err
	}
	s.SetMaxDeletedID(deleted)
	added, err := d.in.length()
	s.SetEntriesAdded(added)
	return err
}

// streamID reads an ID as two lengths.
func (d *decoder) streamID() (id keyspace.StreamID, err error) {
	if id.MS, err = d.in.length(); err == nil {
		id.Seq, err = d.in.length()
	}
	return id, err
}

// rawStreamID reads an ID in its binary form.
func (d *decoder) rawStreamID() (keyspace.StreamID, error) {
	b, err := d.in.next(streamIDSize)
	if err != nil {
		return keyspace.StreamID{}, err
	}
	return keyspace.StreamIDFromBinary(b), nil
}

func (d *decoder) millis() (int64, error) {
	b, err := d.in.next(8)
	if err != nil {
		return 0, err
	}
	return int64(binary.LittleEndian.Uint64(b)), nil
}

// delivery is a pending entry of which the consumer is not known yet.
type delivery struct{ time, count int64 }

func (d *decoder) streamGroup(s *keyspace.Stream, typ byte) error {
	b, err := d.in.str(d.maxString)
	if err != nil {
		return err
	}
	name := append([]byte(nil), b...)
	last, err := d.streamID()
	if err != nil {
		return err
	}
	read := uint64(s.EntriesUpTo(last))
	if typ != typeStreamListpacks {
		if read, err = d.in.length(); err != nil {
			return err
		}
	}
	g, created := s.CreateGroup(name, last, int64(read))
	if !created {
		return fmt.Errorf("%w: consumer group %s appears twice in the stream", ErrCorrupt, quote(name))
	}
	pending, err := d.streamPending()
	if err != nil {
		return err
	}
	consumers, err := d.in.count(1)
	if err != nil {
		return err
	}
	for range consumers {
		if err := d.streamConsumer(g, typ, pending); err != nil {
			return fmt.Errorf("%w (group %s)", err, quote(name))
		}
	}
	if typ >= typeStreamListpacks5 {
		err := d.takePending(pending, "the released ones", func(id keyspace.StreamID, p delivery) { g.Release(id, p.count) })
		if err != nil {
			return fmt.Errorf("%w (group %s)", err, quote(name))
		}
	}
	if len(pending) > 0 {
		return fmt.Errorf("%w: %d pending entries of group %s belong to no consumer", ErrCorrupt, len(pending), quote(name))
	}
	return nil
}

func (d *decoder) streamPending() (map[keyspace.StreamID]delivery, error) {
	n, err := d.in.count(streamIDSize + 9)
	if err == nil {
		err = d.in.reserve(n * pendingMemory)
	}
	if err != nil {
		return nil, err
	}
	pending := map[keyspace.StreamID]delivery{}
	for range n {
		id, err := d.rawStreamID()
		if err != nil {
			return nil, err
		}
		at, err := d.millis()
		if err != nil {
			return nil, err
		}
		count, err := d.in.length()
		if err != nil {
			return nil, err
		}
		if _, twice := pending[id]; twice {
			return nil, fmt.Errorf("%w: entry %v of a stream is pending twice", ErrCorrupt, id)
		}
		pending[id] = delivery{at, int64(count)}
	}
	return pending, nil
}

// streamConsumer takes what is pending for the consumer out of pending.
func (d *decoder) streamConsumer(g *keyspace.StreamGroup, typ byte, pending map[keyspace.StreamID]delivery) error {
	name, err := d.in.str(d.maxString)
	if err != nil {
		return err
	}
	c, created := g.CreateConsumer(name, 0)
	if !created {
		return fmt.Errorf("%w: consumer %s appears twice", ErrCorrupt, quote(name))
	}
	if c.SeenTime, err = d.millis(); err != nil {
		return err
	}
	c.ActiveTime = c.SeenTime
	if typ >= typeStreamListpacks3 {
		if c.ActiveTime, err = d.millis(); err != nil {
			return err
		}
	}
	return d.takePending(pending, "consumer "+quote(c.Name()), func(id keyspace.StreamID, p delivery) { g.Assign(id, c, p.time, p.count) })
}

// takePending reads a list of entries, takes them out of pending and calls fn with each. whose names the list in an error.
func (d *decoder) takePending(pending map[keyspace.StreamID]delivery, whose string, fn func(keyspace.StreamID, delivery)) error {
	return d.eachStreamID(func(id keyspace.StreamID) error {
		p, ok := pending[id]
		if !ok {
			return fmt.Errorf("%w: entry %v of %s is not pending in its group, or appears twice", ErrCorrupt, id, whose)
		}
		fn(id, p)
		delete(pending, id)
		return nil
	})
}

// eachStreamID reads a length and as many IDs in their binary form.
func (d *decoder) eachStreamID(fn func(keyspace.StreamID) error) error {
	n, err := d.in.count(streamIDSize)
	for ; err == nil && n > 0; n-- {
		var id keyspace.StreamID
		if id, err = d.rawStreamID(); err == nil {
			err = fn(id)
		}
	}
	return err
}

// stream writes the oldest form that holds the stream. In a file that is always the form of Redis 7.0,
// and aux fields before the key have the rest.
func (e *encoder) stream(key []byte, ref keyspace.Ref) {
	s := ref.Stream()
	times, told := activeTimes(s)
	e.streamType = typeStreamListpacks2
	switch {
	case e.native != 0:
		e.streamType = e.native.streamType(s)
	case !e.bare:
		if told {
			e.aux(auxActive, string(times))
		}
		e.streamDelivery(s)
	case s.HasDeliveryState():
		e.streamType = typeStreamListpacks5
	case told:
		e.streamType = typeStreamListpacks3
	}
	e.key(e.streamType, key)
	e.out.length(uint64(s.Blocks()))
	s.EachBlock(func(id keyspace.StreamID, list []byte) bool {
		e.out.str(id.AppendBinary(nil))
		e.out.stored(list)
		return e.out.err == nil
	})
	e.out.length(uint64(s.Len()))
	e.streamID(s.LastID())
	e.streamID(s.FirstID())
	e.streamID(s.MaxDeletedID())
	e.out.length(s.EntriesAdded())
	e.out.length(uint64(s.Groups()))
	s.EachGroup(func(g *keyspace.StreamGroup) bool {
		e.streamGroup(g)
		return e.out.err == nil
	})
	if e.streamType == typeStreamListpacks5 {
		e.streamProducers(s)
	}
}

func (e *encoder) streamID(id keyspace.StreamID) {
	e.out.length(id.MS)
	e.out.length(id.Seq)
}

func (e *encoder) streamGroup(g *keyspace.StreamGroup) {
	var id [streamIDSize]byte
	e.out.str(g.Name())
	e.streamID(g.LastID())
	e.out.length(uint64(g.EntriesRead()))
	e.out.length(uint64(g.PendingLen()))
	g.PendingFrom(keyspace.StreamID{}, func(pending keyspace.StreamID, p keyspace.StreamPending, _ *keyspace.StreamConsumer) bool {
		e.out.bytes(pending.AppendBinary(id[:0]))
		e.out.uint64(uint64(p.Time))
		e.out.length(uint64(p.Count))
		return e.out.err == nil
	})
	released := g.Released()
	if e.streamType == typeStreamListpacks5 {
		e.out.length(uint64(g.Consumers()))
		g.EachConsumer(func(c *keyspace.StreamConsumer) bool { return e.streamConsumer(c, nil) })
		e.streamIDs(released)
		return
	}
	// See auxDelivery.
	if lacksPlaceholder(g) {
		e.out.length(uint64(g.Consumers()) + 1)
		e.streamConsumer(&keyspace.StreamConsumer{}, released)
	} else {
		e.out.length(uint64(g.Consumers()))
	}
	g.EachConsumer(func(c *keyspace.StreamConsumer) bool {
		if len(c.Name()) == 0 {
			return e.streamConsumer(c, released)
		}
		return e.streamConsumer(c, nil)
	})
}

// streamConsumer writes a consumer, with more pending entries than its own. It reports whether writing may continue.
func (e *encoder) streamConsumer(c *keyspace.StreamConsumer, more []keyspace.StreamID) bool {
	var id [streamIDSize]byte
	e.out.str(c.Name())
	e.out.uint64(uint64(c.SeenTime))
	if e.streamType >= typeStreamListpacks3 {
		e.out.uint64(uint64(c.ActiveTime))
	}
	e.out.length(uint64(c.PendingLen() + len(more)))
	c.EachPending(keyspace.StreamID{}, func(pending keyspace.StreamID) bool {
		e.out.bytes(pending.AppendBinary(id[:0]))
		return e.out.err == nil
	})
	for _, pending := range more {
		e.out.bytes(pending.AppendBinary(id[:0]))
	}
	return e.out.err == nil
}

// streamIDs writes a length and as many IDs in their binary form.
func (e *encoder) streamIDs(ids []keyspace.StreamID) {
	var raw [streamIDSize]byte
	e.out.length(uint64(len(ids)))
	for _, id := range ids {
		e.out.bytes(id.AppendBinary(raw[:0]))
	}
}

// auxActive is the aux field before a stream with the times at which its consumers were last active, as
// i64 in the order of the groups and of their consumers.
const auxActive = "redoubt-stream-active"

// activeTimes is the value of auxActive. It need not be told when every consumer was active when it was
// last seen, as the form of Redis 7.0 is read.
func activeTimes(s *keyspace.Stream) (times []byte, told bool) {
	eachConsumer(s, func(c *keyspace.StreamConsumer) {
		times = binary.LittleEndian.AppendUint64(times, uint64(c.ActiveTime))
		told = told || c.ActiveTime != c.SeenTime
	})
	return times, told
}

// setActive gives the consumers the times that stood before the stream.
func (d *decoder) setActive(s *keyspace.Stream) error {
	times, ok := d.active, true
	d.active = nil
	if times == nil {
		return nil
	}
	eachConsumer(s, func(c *keyspace.StreamConsumer) {
		if ok = ok && len(times) >= 8; ok {
			c.ActiveTime, times = int64(binary.LittleEndian.Uint64(times)), times[8:]
		}
	})
	if !ok || len(times) > 0 {
		return fmt.Errorf("%w: the stored consumer times do not match the stream's consumers", ErrCorrupt)
	}
	return nil
}

func eachConsumer(s *keyspace.Stream, fn func(*keyspace.StreamConsumer)) {
	s.EachGroup(func(g *keyspace.StreamGroup) bool {
		g.EachConsumer(func(c *keyspace.StreamConsumer) bool { fn(c); return true })
		return true
	})
}
