package keyspace

import (
	"bytes"
	"cmp"
	"unsafe"
)

// Limits of ProducerLimits, as in Redis.
const (
	MaxProducerSeconds = 86400
	MaxProducerRecords = 10000
)

// ProducerLimits say for how long a stream remembers which entry an idempotent ID has added, and how
// many such records it keeps for each producer (XCFGSET).
type ProducerLimits struct{ Seconds, Records int64 }

// DefaultProducerLimits are those of a new stream.
func DefaultProducerLimits() ProducerLimits { return ProducerLimits{Seconds: 100, Records: 100} }

// ProducerStats count over a stream's life. They are not logical state, and digests omit them:
// a duplicate changes no data and is not logged.
type ProducerStats struct{ Added, Duplicates uint64 }

// streamProducers is what a stream has once it is used with idempotent producers.
//
// A record expires when the time of its entry's ID is ProducerLimits.Seconds old. Lookups hide
// expired records, and ExpireRecords removes them.
type streamProducers struct {
	limits ProducerLimits
	stats  ProducerStats
	byName ordered[[]byte, *producer]
	byAge  ordered[*producerRecord, struct{}] // of all producers
}

// producer has at least one record.
type producer struct {
	name  []byte
	byIID ordered[[]byte, *producerRecord]
	byAge ordered[*producerRecord, struct{}]
}

type producerRecord struct {
	id  StreamID
	iid []byte
	of  *producer
}

// compareRecords depends on logical state only, so that every node removes the same records.
func compareRecords(a, b *producerRecord) int {
	if c := a.id.Compare(b.id); c != 0 {
		return c
	}
	return cmp.Or(bytes.Compare(a.of.name, b.of.name), bytes.Compare(a.iid, b.iid))
}

func (p *producer) own() int64 {
	return int64(allocSize(int(unsafe.Sizeof(*p))) + allocSize(cap(p.name)))
}

func (r *producerRecord) own() int64 {
	// Go adds a header to large allocations with pointers, which puts the maps' chunks into the next size class.
	const headers = 8
	return int64(allocSize(int(unsafe.Sizeof(*r))) + allocSize(cap(r.iid)) + headers)
}

func (ps *streamProducers) expired(r *producerRecord, nowMs uint64) bool {
	return nowMs >= r.id.MS && nowMs-r.id.MS >= uint64(ps.limits.Seconds)*1000
}

func (s *Stream) producersForWrite() *streamProducers {
	s.willChange()
	if s.producers == nil {
		s.producers = &streamProducers{
			limits: DefaultProducerLimits(),
			byName: newOrdered[[]byte, *producer](bytes.Compare, &s.parts),
			byAge:  newOrdered[*producerRecord, struct{}](compareRecords, &s.parts),
		}
		s.parts += int64(allocSize(int(unsafe.Sizeof(*s.producers))))
		s.reckon()
	}
	return s.producers
}

// HasProducers reports whether the stream has records of idempotent producers, or limits other
// than the default.
func (s *Stream) HasProducers() bool {
	ps := s.producers
	return ps != nil && (ps.byAge.n > 0 || ps.limits != DefaultProducerLimits())
}

// HasDeliveryState reports whether the stream HasProducers or released entries. Older RDB formats
// and format levels have no place for either.
func (s *Stream) HasDeliveryState() bool {
	has := s.HasProducers()
	s.EachGroup(func(g *StreamGroup) bool {
		has = has || g.released > 0
		return !has
	})
	return has
}

// HasDeliveryState reports whether any stream HasDeliveryState. It looks at every key.
func (ks *Keyspace) HasDeliveryState() (has bool) {
	for _, db := range ks.dbs {
		db.Stored().Each(func(_ []byte, ref Ref) bool {
			s := ref.Stream()
			has = s != nil && s.HasDeliveryState()
			return !has
		})
		if has {
			break
		}
	}
	return has
}

// ProducerLimits are the stream's limits.
func (s *Stream) ProducerLimits() ProducerLimits {
	if s.producers == nil {
		return DefaultProducerLimits()
	}
	return s.producers.limits
}

// SetProducerLimits reports whether the limits have changed, which removes all records. The caller
// has checked their range.
func (s *Stream) SetProducerLimits(l ProducerLimits) (changed bool) {
	if l == s.ProducerLimits() {
		return false
	}
	s.ForgetProducers()
	s.producersForWrite().limits = l
	return true
}

// ForgetProducers removes all records.
func (s *Stream) ForgetProducers() {
	for ps := s.producers; ps != nil && ps.byAge.n > 0; {
		s.undo().reserve(0)
		r, _, _ := lastOrdered(&ps.byAge)
		s.forget(r)
	}
	s.reckon()
}

// ProducerStats are the stream's counters.
func (s *Stream) ProducerStats() ProducerStats {
	if s.producers == nil {
		return ProducerStats{}
	}
	return s.producers.stats
}

// SetProducerStats sets the counters.
func (s *Stream) SetProducerStats(stats ProducerStats) {
	if stats != s.ProducerStats() {
		s.producersForWrite().stats = stats
	}
}

func (s *Stream) record(pid, iid []byte) *producerRecord {
	if s.producers == nil {
		return nil
	}
	if p := getOrdered(&s.producers.byName, pid); p != nil {
		if r := getOrdered(&(*p).byIID, iid); r != nil {
			return *r
		}
	}
	return nil
}

// Recorded returns the ID of the entry that a producer has added under an idempotent ID, unless
// that record has expired by nowMs. The entry itself may be gone.
func (s *Stream) Recorded(pid, iid []byte, nowMs uint64) (StreamID, bool) {
	r := s.record(pid, iid)
	if r == nil || s.producers.expired(r, nowMs) {
		return StreamID{}, false
	}
	return r.id, true
}

// Record remembers that a producer has added an entry under an idempotent ID, in place of any earlier
// record of that. Beyond ProducerLimits.Records, the producer's record with the lowest ID is removed.
func (s *Stream) Record(pid, iid []byte, id StreamID) {
	u := s.willChange()
	if old := s.record(pid, iid); old != nil {
		s.forget(old)
	}
	ps := s.producersForWrite()
	var p *producer
	if known := getOrdered(&ps.byName, pid); known != nil {
		p = *known
	} else {
		p = &producer{
			name:  bytes.Clone(pid),
			byIID: newOrdered[[]byte, *producerRecord](bytes.Compare, &s.parts),
			byAge: newOrdered[*producerRecord, struct{}](compareRecords, &s.parts),
		}
		putOrdered(u, &ps.byName, p.name, p)
		s.parts += p.own()
	}
	r := &producerRecord{id: id, iid: bytes.Clone(iid), of: p}
	s.parts += r.own()
	putOrdered(u, &ps.byAge, r, struct{}{})
	putOrdered(u, &p.byAge, r, struct{}{})
	putOrdered(u, &p.byIID, r.iid, r)
	ps.stats.Added++
	if int64(p.byAge.n) > ps.limits.Records {
		oldest, _, _ := firstOrdered(&p.byAge)
		s.forget(oldest)
	}
	s.reckon()
}

func (s *Stream) forget(r *producerRecord) {
	u := s.willChange()
	ps, p := s.producers, r.of
	removeOrdered(u, &ps.byAge, r)
	removeOrdered(u, &p.byAge, r)
	removeOrdered(u, &p.byIID, r.iid)
	s.parts -= r.own()
	if p.byAge.n == 0 { // its maps hold no memory now
		removeOrdered(u, &ps.byName, p.name)
		s.parts -= p.own()
	}
}

// ExpireRecords removes up to limit records that have expired by nowMs, the oldest first.
func (s *Stream) ExpireRecords(nowMs uint64, limit int) {
	for ps := s.producers; ps != nil && limit > 0; limit-- {
		r, _, ok := firstOrdered(&ps.byAge)
		if !ok || !ps.expired(r, nowMs) {
			break
		}
		s.forget(r)
	}
	s.reckon()
}

// Tracked counts the records that have not expired by nowMs, and their producers. At time 0 none has.
func (s *Stream) Tracked(nowMs uint64) (producers, records int) {
	ps := s.producers
	if ps == nil {
		return 0, 0
	}
	producers, records = ps.byName.n, ps.byAge.n
	eachOrdered(&ps.byAge, func(r *producerRecord, _ *struct{}) bool {
		if !ps.expired(r, nowMs) {
			return false
		}
		records--
		if newest, _, _ := lastOrdered(&r.of.byAge); newest == r {
			producers--
		}
		return true
	})
	return producers, records
}

// EachRecord calls fn with every record, expired ones included, by producer and then by ID.
// first is the number of the producer's records at the first of them, and otherwise 0.
func (s *Stream) EachRecord(fn func(pid, iid []byte, id StreamID, first int)) {
	if s.producers == nil {
		return
	}
	eachOrdered(&s.producers.byName, func(_ []byte, p **producer) bool {
		first := (*p).byAge.n
		eachOrdered(&(*p).byAge, func(r *producerRecord, _ *struct{}) bool {
			fn(r.of.name, r.iid, r.id, first)
			first = 0
			return true
		})
		return true
	})
}
