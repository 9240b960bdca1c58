package keyspace

import (
	"runtime"
	"sync"
	"sync/atomic"
)

const (
	// sharedFrom is the number of keys or elements from which on a part of a digest is
	// worth another processor.
	sharedFrom = 1 << 14
	// digestBuckets and digestMembers are how much of a table or a tree is digested at a time.
	digestBuckets = 1 << 10
	digestMembers = 1 << 12
)

// Digest computes the digest of all databases and libraries, in one pass over all keys, hidden ones too. All
// processors take part; nobody may change the data meanwhile.
func (ks *Keyspace) Digest() Digest {
	defer runtime.KeepAlive(ks)
	var s sum
	for _, db := range ks.dbs {
		s.join(db.digest())
	}
	newDigester().besideKeys(ks, &s)
	return s.digest()
}

// digest is the sum of a database's keys.
func (db *DB) digest() sum {
	var mu sync.Mutex
	var large []*header // their elements are shared out, one value after the other
	add := func(d *digester, h *header, s *sum) {
		if h.boxed() && h.typ() != TypeString && h.object().Len() >= sharedFrom {
			mu.Lock()
			defer mu.Unlock()
			large = append(large, h)
			return
		}
		s.add(d.record(db.id, h))
	}
	// Boxes are read in the order of their pins, which after a load is that of their memory. Their
	// places cancel out, unless the table leads to other boxes than those.
	var tables []*table
	db.eachTable(hidden, func(t *table) bool {
		tables = append(tables, t)
		return true
	})
	s := digestTables(tables, func(d *digester, h *header, s *sum) {
		if h.boxed() && db.arena != nil && h.box().state&loose == 0 {
			s[0] += uint64(h.box().pin) + 1
		} else {
			add(d, h, s)
		}
	})
	s.join(onAllCores(len(db.pins.chunks), func(d *digester, part int, s *sum) {
		for _, b := range db.pins.chunks[part] {
			s[0] -= uint64(b.pin) + 1
			add(d, &b.header, s)
		}
	}))
	d := newDigester()
	for _, h := range large {
		s.add(d.largeRecord(db.id, h))
	}
	return s
}

// largeRecord is record of a value with many elements. Those of lists and streams are
// digested one after the other, since their order counts.
func (d *digester) largeRecord(db int, h *header) [digestSize]byte {
	var s sum
	switch o := h.object().(type) {
	case *Hash:
		if o.fields == nil {
			return d.record(db, h)
		}
		s = o.fields.digest(func(d *digester, r *header, s *sum) { d.addField(s, r.keyBytes(), r.str(), r.expireAt()) })
	case *Set:
		if o.members == nil {
			return d.record(db, h)
		}
		s = o.members.digest(func(d *digester, r *header, s *sum) { d.addPair(s, r.keyBytes(), nil) })
	case *ZSet:
		n := o.Len()
		s = onAllCores((n+digestMembers-1)/digestMembers, func(d *digester, part int, s *sum) {
			first := part * digestMembers
			o.digestRange(d, first, min(digestMembers, n-first), s)
		})
	default:
		return d.record(db, h)
	}
	content := s.digest()
	return d.sum(db, h, content[:])
}

// digest adds up what fn adds for each record of the table, on all processors.
func (t *table) digest(fn func(d *digester, h *header, s *sum)) sum {
	return digestTables([]*table{t}, fn)
}

// digestTables is table.digest of several tables.
func digestTables(tables []*table, fn func(d *digester, h *header, s *sum)) sum {
	type piece struct {
		*table
		first uint64
	}
	var pieces []piece
	for _, t := range tables {
		for first := uint64(0); first < t.n; first += digestBuckets {
			pieces = append(pieces, piece{t, first})
		}
	}
	return onAllCores(len(pieces), func(d *digester, i int, s *sum) {
		t, first := pieces[i].table, pieces[i].first
		t.eachTouched(first, min(first+digestBuckets, t.n), func(h *header) { fn(d, h, s) })
	})
}

// eachTouched is eachIn of records that are all read. They are brought into the processor's
// cache some at a time, see touch.
func (t *table) eachTouched(from, to uint64, fn func(*header)) {
	var next [2 * ahead]*header
	n := 0
	flush := func() {
		touchRecords(next[:n])
		for _, h := range next[:n] {
			fn(h)
		}
		n = 0
	}
	t.eachIn(from, to, func(h *header) bool {
		next[n] = h
		if n++; n == len(next) {
			flush()
		}
		return true
	})
	flush()
}

// touchMost bounds how many bytes of a value are touched: the processor itself sees from
// there on where reading goes.
const (
	touchMost = 512
	cacheLine = 64
)

//go:noinline
func touchRecords(records []*header) (all uint8) {
	for _, h := range records {
		all |= h.flags
	}
	for _, h := range records { // that are there by now, unlike their ends
		if h.boxed() {
			continue
		}
		for i, value := 0, h.str(); i < min(len(value), touchMost); i += cacheLine {
			all |= value[i]
		}
	}
	return all
}

// onAllCores calls fn for each part from 0 up to n, on all processors, and adds up the sums.
func onAllCores(n int, fn func(d *digester, part int, s *sum)) sum {
	var all sum
	var next atomic.Int64
	work := func(s *sum) {
		d := newDigester()
		for part := int(next.Add(1)) - 1; part < n; part = int(next.Add(1)) - 1 {
			fn(d, part, s)
		}
		d.flush(s)
	}
	workers := min(n, runtime.GOMAXPROCS(0))
	if workers <= 1 {
		work(&all)
		return all
	}
	sums := make([]sum, workers)
	var wg sync.WaitGroup
	for i := range sums {
		wg.Go(func() {
			var s sum // its own cache line
			work(&s)
			sums[i] = s
		})
	}
	wg.Wait()
	for i := range sums {
		all.join(sums[i])
	}
	return all
}

// join adds the elements of another multiset.
func (s *sum) join(o sum) {
	for i := range s {
		s[i] += o[i]
	}
}
