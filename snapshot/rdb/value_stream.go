package rdb

import (
	"encoding/binary"
	"fmt"

	"github.com/redoubtdb/redoubt/node/keyspace"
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
		if err := d.streamProducers(); err != nil {
			return err
		}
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
		if err := d.streamReleased(g, pending); err != nil {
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
	n, err := d.in.count(streamIDSize)
	if err != nil {
		return err
	}
	return d.streamAssign(g, c, n, pending)
}

// streamReleased reads the entries that XNACK took from their consumers. Here every pending entry
// has one, so they get the empty name under which Redis lists them, and can be claimed as there.
func (d *decoder) streamReleased(g *keyspace.StreamGroup, pending map[keyspace.StreamID]delivery) error {
	n, err := d.in.count(streamIDSize)
	if err != nil || n == 0 {
		return err
	}
	if err := d.leaveOfNext(StreamReleased); err != nil {
		return err
	}
	nobody, _ := g.CreateConsumer([]byte{}, 0)
	return d.streamAssign(g, nobody, n, pending)
}

// For how long, and how many, entries of a producer Redis remembers unless it is told otherwise.
const (
	producersSeconds = 100
	producersEntries = 100
)

// streamProducers passes what every stream has from Redis 8.6 on, and few use.
func (d *decoder) streamProducers() error {
	p := &passer{in: d.in}
	seconds, entries, producers := p.length(), p.length(), p.length()
	p.times(producers, func() {
		p.str()
		p.times(p.length(), func() { p.str(); p.lengths(2) })
	})
	p.lengths(2) // statistics
	if p.err != nil || producers == 0 && seconds == producersSeconds && entries == producersEntries {
		return p.err
	}
	return d.leaveOfNext(StreamProducers)
}

// streamAssign reads which n entries are a consumer's, and takes them out of pending.
func (d *decoder) streamAssign(g *keyspace.StreamGroup, c *keyspace.StreamConsumer, n uint64, pending map[keyspace.StreamID]delivery) error {
	for range n {
		id, err := d.rawStreamID()
		if err != nil {
			return err
		}
		p, ok := pending[id]
		if !ok {
			return fmt.Errorf("%w: entry %v of consumer %s is not pending in its group, or appears twice", ErrCorrupt, id, quote(c.Name()))
		}
		g.Assign(id, c, p.time, p.count)
		delete(pending, id)
	}
	return nil
}

// stream writes the form of Redis 7.0. It has no place for the time a consumer was last active: in a
// file that goes before the key where it has to be told, and a dump has the form of 7.2 then.
func (e *encoder) stream(key []byte, ref keyspace.Ref) {
	s := ref.Stream()
	e.active = false
	if times, told := activeTimes(s); told && e.bare {
		e.active = true
		e.key(typeStreamListpacks3, key)
	} else {
		if told {
			e.aux(auxActive, string(times))
		}
		e.key(typeStreamListpacks2, key)
	}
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
	e.out.length(uint64(g.Consumers()))
	g.EachConsumer(func(c *keyspace.StreamConsumer) bool {
		e.out.str(c.Name())
		e.out.uint64(uint64(c.SeenTime))
		if e.active {
			e.out.uint64(uint64(c.ActiveTime))
		}
		e.out.length(uint64(c.PendingLen()))
		c.EachPending(keyspace.StreamID{}, func(pending keyspace.StreamID) bool {
			e.out.bytes(pending.AppendBinary(id[:0]))
			return e.out.err == nil
		})
		return e.out.err == nil
	})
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
