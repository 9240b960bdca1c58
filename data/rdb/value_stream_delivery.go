package rdb

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// auxDelivery is the aux field before a stream with what the form of Redis 7.0 has no place for: its
// idempotent producers and released entries. Several such fields in a row are pieces of one value:
//
//	value = producers, then for each group: released, u8 (1: the placeholder was added)
//
// In the stream itself, released entries are pending for a consumer with an empty name, the placeholder.
// A server that skips the field can thus still claim them.
const auxDelivery = "redoubt-stream-delivery"

// auxDeliveryPiece is the most bytes of one auxDelivery field.
const auxDeliveryPiece = 1 << 20

// deliveryPieces writes each piece of an auxDelivery value to a file.
type deliveryPieces struct{ file *encoder }

func (w deliveryPieces) Write(p []byte) (int, error) {
	for piece := range slices.Chunk(p, auxDeliveryPiece) {
		w.file.aux(auxDelivery, string(piece))
	}
	return len(p), nil // an error stays in the file's output
}

// streamDelivery writes the auxDelivery field of a stream that needs one.
func (e *encoder) streamDelivery(s *keyspace.Stream) {
	if !s.HasDeliveryState() && s.ProducerStats() == (keyspace.ProducerStats{}) {
		return
	}
	if e.delivery == nil {
		e.delivery = &encoder{out: newOutput(deliveryPieces{e})}
	}
	value := e.delivery
	value.streamProducers(s)
	s.EachGroup(func(g *keyspace.StreamGroup) bool {
		value.streamIDs(g.Released())
		if lacksPlaceholder(g) {
			value.out.byte(1)
		} else {
			value.out.byte(0)
		}
		return true
	})
	_ = value.out.flush() // deliveryPieces does not fail
}

// lacksPlaceholder reports whether a group has released entries and no consumer with an empty name.
func lacksPlaceholder(g *keyspace.StreamGroup) bool {
	return g.ReleasedLen() > 0 && g.Consumer(nil) == nil
}

func (e *encoder) streamProducers(s *keyspace.Stream) {
	limits, stats := s.ProducerLimits(), s.ProducerStats()
	producers, _ := s.Tracked(0)
	e.out.length(uint64(limits.Seconds))
	e.out.length(uint64(limits.Records))
	e.out.length(uint64(producers))
	s.EachRecord(func(pid, iid []byte, id keyspace.StreamID, first int) {
		if first > 0 {
			e.out.str(pid)
			e.out.length(uint64(first))
		}
		e.out.str(iid)
		e.streamID(id)
	})
	e.out.length(stats.Added)
	e.out.length(stats.Duplicates)
}

// setDelivery gives a stream what the auxDelivery field before it says.
func (d *decoder) setDelivery(s *keyspace.Stream) (err error) {
	b := d.delivery
	if b == nil {
		return nil
	}
	d.delivery = nil
	value := &decoder{in: bufferInput(b), maxString: d.maxString}
	if err = value.streamProducers(s); err != nil {
		return fmt.Errorf("%s: %w", auxDelivery, err)
	}
	s.EachGroup(func(g *keyspace.StreamGroup) bool {
		err = value.takeFromPlaceholder(g)
		return err == nil
	})
	if err == nil && value.in.offset() != value.in.size {
		err = fmt.Errorf("%w: it has more groups than the stream", ErrCorrupt)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", auxDelivery, err)
	}
	return nil
}

// takeFromPlaceholder reads a group's part of auxDelivery.
func (d *decoder) takeFromPlaceholder(g *keyspace.StreamGroup) error {
	placeholder := g.Consumer(nil)
	err := d.eachStreamID(func(id keyspace.StreamID) error {
		p, c, _ := g.Pending(id)
		if c == nil || c != placeholder {
			return fmt.Errorf("%w: released entry %v is not pending in group %s, or appears twice", ErrCorrupt, id, quote(g.Name()))
		}
		g.Release(id, p.Count)
		return nil
	})
	if err != nil {
		return err
	}
	added, err := d.in.byte()
	if err != nil || added == 0 {
		return err
	}
	if pending, found := g.DeleteConsumer(nil); !found || pending > 0 {
		return fmt.Errorf("%w: the released entries do not match group %s", ErrCorrupt, quote(g.Name()))
	}
	return nil
}

// streamProducers reads what ends every stream from Redis 8.6 on. Expired records are kept, like expired keys.
func (d *decoder) streamProducers(s *keyspace.Stream) error {
	p := &passer{in: d.in}
	seconds, records := p.length(), p.length()
	if p.err != nil {
		return p.err
	}
	if seconds < 1 || seconds > keyspace.MaxProducerSeconds || records < 1 || records > keyspace.MaxProducerRecords {
		return fmt.Errorf("%w: a stream keeps %d idempotent IDs for %d seconds", ErrCorrupt, records, seconds)
	}
	s.SetProducerLimits(keyspace.ProducerLimits{Seconds: int64(seconds), Records: int64(records)})
	name := func() (b []byte) {
		if p.err == nil {
			b, p.err = d.in.str(d.maxString)
		}
		return bytes.Clone(b)
	}
	p.times(p.length(), func() {
		pid := name()
		p.times(p.length(), func() {
			iid, id := name(), keyspace.StreamID{MS: p.length(), Seq: p.length()}
			if p.err == nil {
				s.Record(pid, iid, id)
			}
		})
	})
	s.SetProducerStats(keyspace.ProducerStats{Added: p.length(), Duplicates: p.length()})
	return p.err
}
