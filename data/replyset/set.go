// Package replyset stores how far each forwarded connection has written, and the replies that its relay may lack.
// A Set is shard state: a primary logs a Change in each unit that such a connection writes, so the next primary
// knows exactly which of its commands were committed.
//
// # Expiry
//
// Records belong to the generation of their last change, and a Set keeps the current generation and the previous one.
// The primary logs the start of each generation. So all nodes drop the same records at the same entry, and whether a
// record may have expired depends on no clock.
//
// # Memory
//
// A record with more than SmallReplies bytes of replies is large. Those bytes fill no generation, because that would
// drop records whose replies are still on their way. The primary frees them one record at a time instead (Holders).
// The offsets stay until their generation ends: a missing record means that the connection has not written.
//
// # Encoding
//
// A change is relative to the connection's record, or to an empty one. Its first word is:
//
//	8 bytes   the connection's ID, big-endian
//	uvarint   how far the request offset advances
//	uvarint   how far the reply offset advances
//	uvarint   twice the number of reply bytes that are kept from the record's end, plus 1 if its session is kept
//	the rest  replies to append
//
// A second word replaces the session. A snapshot has the generation's number, and for each record its ID, then as
// uvarints its age in generations, both offsets and the session's length, then the session and the replies.
//
// # References
//
// From level.References, a change omits the parts of its replies that are stored values. Each node reads them from its
// own data while it applies the unit (Resolver). The second word may then be empty. The third has an 8-byte checksum of
// the values, and for each:
//
//	uvarint   how many logged reply bytes lie between the previous value and this one
//	uvarint   how many of the unit's effects precede the state that has it
//	1 byte    its Kind and Style
//	uvarints  its database, its count, and the lengths of its key and field
//	bytes     the key and the field
//
// A replay that lacks a value, such as that of a snapshot builder, keeps the record's offsets without its replies. A
// connection that needs those is closed.
package replyset

import (
	"encoding/binary"
	"iter"
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/internal/broken"
)

const (
	// MaxMemory limits a Set, in bytes.
	MaxMemory = 32 << 20
	// DefaultBudget is how many bytes of large records may await their confirmation before writes wait.
	DefaultBudget = 8 << 20
	// MaxGeneration is the memory in bytes at which a generation is full. Two of them leave room for the budget, and
	// for the write that exceeds it.
	MaxGeneration = (MaxMemory - DefaultBudget - 2*MaxRecord) / 2
	// SmallReplies is the most bytes of replies in a record that is not large.
	SmallReplies = 512
	// recordMemory is what a record takes apart from its replies and session.
	recordMemory = 128
	idSize       = 8
)

// Record is a connection after its last write. Offsets count bytes from the connection's start.
type Record struct {
	In, Out uint64 // the offsets of requests and replies
	Replies []byte // those that end at Out
	Session []byte // opaque; empty if the relay has the current one

	changed uint64 // orders the records by their last change; 0 after Load
}

// From is the offset of the first stored reply.
func (r Record) From() uint64 { return r.Out - uint64(len(r.Replies)) }

func (r Record) memory() int { return recordMemory + len(r.Replies) + len(r.Session) }

// large is the size of the replies if the record is large, and otherwise 0.
func (r *Record) large() int {
	if len(r.Replies) <= SmallReplies {
		return 0
	}
	return len(r.Replies)
}

// Set holds records by connection ID. The zero value is empty. It is not safe for concurrent use.
type Set struct {
	generation uint64
	byAge      [2]map[uint64]*Record
	usage      [2]usage // of byAge
	changes    uint64
}

// usage is the memory of a generation.
type usage struct {
	total int
	large int // the replies of large records
}

func (u *usage) add(r *Record)    { u.total, u.large = u.total+r.memory(), u.large+r.large() }
func (u *usage) remove(r *Record) { u.total, u.large = u.total-r.memory(), u.large-r.large() }

// Memory is the size of all records, in bytes.
func (s *Set) Memory() int { return s.usage[0].total + s.usage[1].total }

// Len is the number of records.
func (s *Set) Len() int { return len(s.byAge[0]) + len(s.byAge[1]) }

// Get returns a connection's record, which is valid until the next change.
func (s *Set) Get(id uint64) (Record, bool) {
	for _, records := range s.byAge {
		if r := records[id]; r != nil {
			return *r, true
		}
	}
	return Record{}, false
}

// Generation is the number of the current generation.
func (s *Set) Generation() uint64 { return s.generation }

// Retains reports whether the Set has every record that was changed in or after a generation.
func (s *Set) Retains(generation uint64) bool { return generation+1 >= s.generation }

// Full reports whether the next generation must begin before the next change.
func (s *Set) Full() bool { return s.usage[0].total-s.usage[0].large >= MaxGeneration }

// Age begins the next generation, and drops the records of the previous one.
func (s *Set) Age() {
	*s = Set{generation: s.generation + 1, byAge: [2]map[uint64]*Record{1: s.byAge[0]}, usage: [2]usage{1: s.usage[0]}, changes: s.changes}
}

// Reset empties the Set and sets its generation.
func (s *Set) Reset(generation uint64) { *s = Set{generation: generation} }

// Change is one write's update of a record, as it is logged.
type Change struct {
	Update     []byte
	Session    []byte // may be empty
	References []byte // empty: Update has all bytes of the replies
}

// Apply copies a change into the Set, and reports whether it is well formed. Tools that replay only a part of the log
// may lack the record that it continues. That is no error, because they resume no connection. A change that still
// has references leaves the record without replies.
func (s *Set) Apply(c Change) bool {
	var in, out, keep uint64
	id, replies, ok := parse(c.Update, &in, &out, &keep)
	if !ok {
		return false
	}
	if len(c.References) > 0 {
		if broken.Is(broken.UnresolvedSkipped) {
			return true
		}
		keep, replies = keep&1, nil
	}
	r := s.renew(id)
	s.usage[0].remove(r)
	r.In, r.Out = r.In+in, r.Out+out
	r.Replies = extend(r.Replies, int(min(keep>>1, uint64(len(r.Replies)))), replies)
	if keep&1 == 0 {
		r.Session = slices.Clone(c.Session)
	}
	s.usage[0].add(r)
	s.changes++
	r.changed = s.changes
	return true
}

// free drops the replies of a record that exists, and returns the change for the log.
func (s *Set) free(id uint64) Change {
	const keepSession = 1
	c := Change{Update: appendHead(nil, id, 0, 0, keepSession)}
	s.Apply(c)
	if broken.Is(broken.OffsetsFreed) {
		s.usage[0].remove(s.byAge[0][id])
		delete(s.byAge[0], id)
	}
	return c
}

// renew returns a connection's record, which it creates in or moves to the current generation.
func (s *Set) renew(id uint64) *Record {
	r := s.byAge[0][id]
	if r != nil {
		return r
	}
	if r = s.byAge[1][id]; r == nil {
		r = new(Record)
	} else {
		s.usage[1].remove(r)
	}
	delete(s.byAge[1], id)
	s.put(0, id, r)
	return r
}

func (s *Set) put(age, id uint64, r *Record) {
	if s.byAge[age] == nil {
		s.byAge[age] = map[uint64]*Record{}
	}
	s.byAge[age][id] = r
	s.usage[age].add(r)
}

// extend returns the last keep bytes of b, followed by more. It reuses b unless most of that would be unused.
func extend(b []byte, keep int, more []byte) []byte {
	const slack = 64
	switch kept := b[len(b)-keep:]; {
	case cap(b) > 2*(keep+len(more))+slack:
		return slices.Concat(kept, more)
	case keep < len(b):
		b = append(b[:0], kept...)
	}
	return append(b, more...)
}

// Encoded yields the records for a snapshot, in a fixed order. Each is valid until the next.
func (s *Set) Encoded() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		var b []byte
		for age, records := range s.byAge {
			for _, id := range slices.Sorted(maps.Keys(records)) {
				r := records[id]
				b = appendHead(b[:0], id, uint64(age), r.In, r.Out, uint64(len(r.Session)))
				if b = append(append(b, r.Session...), r.Replies...); !yield(b) {
					return
				}
			}
		}
	}
}

// Load adds a record of Encoded, and reports whether it is well formed.
func (s *Set) Load(b []byte) bool {
	var r Record
	var age, session uint64
	id, rest, ok := parse(b, &age, &r.In, &r.Out, &session)
	if !ok || age >= uint64(len(s.byAge)) || session > uint64(len(rest)) {
		return false
	}
	r.Session, r.Replies = slices.Clone(rest[:session]), slices.Clone(rest[session:])
	s.put(age, id, &r)
	return true
}

func appendHead(b []byte, id uint64, numbers ...uint64) []byte {
	return appendNumbers(binary.BigEndian.AppendUint64(b, id), numbers...)
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

// parse is the inverse of appendHead.
func parse(b []byte, numbers ...*uint64) (id uint64, rest []byte, ok bool) {
	if len(b) < idSize {
		return 0, nil, false
	}
	rest, ok = parseNumbers(b[idSize:], numbers...)
	return binary.BigEndian.Uint64(b), rest, ok
}

func parseNumbers(b []byte, numbers ...*uint64) (rest []byte, ok bool) {
	for _, p := range numbers {
		n, size := binary.Uvarint(b)
		if size <= 0 {
			return nil, false
		}
		*p, b = n, b[size:]
	}
	return b, true
}
