package keyspace

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/internal/slot"
)

// checkSlotTables counts again all that the tables by slot keep count of. It returns their overflow buckets.
func checkSlotTables(t failer, db *DB) (overflows int64) {
	t.Helper()
	st := db.slots
	if st == nil {
		return 0
	}
	var total tally
	groups := make([]tally, len(st.groups))
	bytes := [...]int64{slotTablesSize + partSize*int64(len(st.parts)), 0}
	usage := map[int]int64{}
	slots := 0
	for id, p := range st.parts {
		var counts [kinds]int
		p.tables[allKeys].each(func(h *header) bool {
			at := slot.Of(h.keyBytes())
			if st.partOf(at) != p || h.boxed() && int(h.box().hashSlot) != at+1 {
				t.Fatalf("%q of slot %d is in the part of %s", h.keyBytes(), at, p.Range)
			}
			usage[at] += weigh(h)<<countBits + 1
			if h.expiringHash() != nil {
				counts[expiringHashes]++
			}
			return true
		})
		for k := range p.tables {
			tb := &p.tables[k]
			checkTable(t, tb)
			counts[k], bytes[k], overflows = tb.count, bytes[k]+tb.memory(), overflows+int64(tb.overflows)
		}
		if p.id != id || counts != p.counts || p.shared() && counts[allKeys] > partMost {
			t.Fatalf("part %d of %s has the ID %d and counts %v of %v", id, p.Range, p.id, p.counts, counts)
		}
		if slices.ContainsFunc(st.index[p.First:p.Last+1], func(i uint16) bool { return int(i) != id }) {
			t.Fatalf("the index does not lead to the part of %s", p.Range)
		}
		if len(db.ks.exempt.runs(p.Range)) > 1 || db.ks.exempt.class(p.First) != p.class {
			t.Fatalf("the part of %s has slots of another class than %d", p.Range, p.class)
		}
		for k, n := range counts {
			total[p.class][k] += n
			groups[id/partGroup][p.class][k] += n
		}
		slots += p.Last - p.First + 1
	}
	for i, page := range st.usage {
		if page == nil {
			continue
		}
		bytes[allKeys] += 8 * usagePage
		for j, word := range page {
			if word != 0 {
				usage[i*usagePage+j] -= word
			}
		}
	}
	for at, off := range usage {
		if off != 0 {
			t.Fatalf("the usage of slot %d is off by %#x", at, off)
		}
	}
	if slots != slot.Count || total != st.total || !slices.Equal(groups, st.groups) || bytes != st.bytes {
		t.Fatalf("%d slots, tally %v of %v, %v of %v bytes", slots, st.total, total, st.bytes, bytes)
	}
	if n := db.hashes.n + db.parked.n; n != total.upTo(hidden, expiringHashes) {
		t.Fatalf("%d hashes are scheduled, the tally is %v", n, total)
	}
	return overflows
}

// slotModel changes a Keyspace with tables by slot and a standalone one alike. The latter is the model.
type slotModel struct {
	*testing.T
	rng       *rand.Rand
	ks, plain *Keyspace
	// keys is how many different keys there are, and tags how many hash tags half of them have.
	keys, tags int
}

func (m *slotModel) key() []byte {
	n := m.rng.IntN(m.keys)
	if m.tags > 0 && n%2 == 0 {
		return fmt.Appendf(nil, "{%d}:%d", n/2%m.tags, n)
	}
	return fmt.Appendf(nil, "key:%d", n)
}

func (m *slotModel) class(key []byte) class { return m.ks.exempt.class(slot.Of(key)) }

// write makes n changes, of which a share deletes.
func (m *slotModel) write(n int, deletes float64) {
	for range n {
		key, other, op, at := m.key(), m.key(), m.rng.IntN(8), 1+m.rng.Int64N(1000)
		del := m.rng.Float64() < deletes
		for _, ks := range []*Keyspace{m.ks, m.plain} {
			switch db := ks.DB(0); {
			case del:
				db.Delete(key)
			case op == 0:
				if h, err := db.HashForWrite(key); err == nil {
					h.Set(other, key)
					h.SetExpire(other, at)
				}
			case op == 1:
				db.SetExpire(key, at)
			case op == 2:
				db.Rename(key, other)
			case op == 3:
				_, _ = db.AppendString(key, other) // it may be a hash
			case op == 4:
				db.SetStringExpireAt(key, other, at, FormAuto)
			default:
				db.SetString(key, other)
			}
			ks.Reclaim()
		}
	}
}

// reclassify freezes and hides ranges and the slots of some keys.
func (m *slotModel) reclassify() {
	var e exemptSlots
	for _, s := range []*slot.Set{&e.frozen, &e.hidden} {
		for range m.rng.IntN(3) {
			first := m.rng.IntN(slot.Count)
			*s = s.Union(slot.SetOf(slot.Range{First: first, Last: min(first+m.rng.IntN(4000), slot.Count-1)}))
			s.Add(slot.Of(m.key()))
		}
	}
	e.kept = e.hidden.Intersect(slot.SetOf(slot.Range{First: 3000, Last: slot.Count - 1}))
	m.ks.setExempt(&e)
}

// want returns the model's keys up to a class that satisfy a condition.
func (m *slotModel) want(most class, is func(Ref) bool) map[string]bool {
	keys := map[string]bool{}
	m.plain.DB(0).Each(func(key []byte, ref Ref) bool {
		if m.class(key) <= most && (is == nil || is(ref)) {
			keys[string(key)] = true
		}
		return true
	})
	return keys
}

func hasExpiry(ref Ref) bool         { return ref.ExpireAt() != NoExpire }
func hasExpiringFields(ref Ref) bool { return ref.h.expiringHash() != nil }

func (m *slotModel) same(what string, got, want map[string]bool) {
	if !maps.Equal(got, want) {
		m.Fatalf("%s has %d keys, want %d", what, len(got), len(want))
	}
}

func (m *slotModel) check() {
	checkKeyspace(m, m.ks)
	db, plain := m.ks.DB(0), m.plain.DB(0)
	if m.ks.Digest() != m.plain.Digest() || m.ks.DigestInSteps(nil) != m.plain.Digest() {
		m.Fatal("the digests differ")
	}
	visible := m.want(frozen, nil)
	got := [...]int{db.Len(), db.Expires(), db.ExpiringHashes(), db.Stored().Len(), db.Stored().Expires(), db.Stored().ExpiringHashes()}
	want := [...]int{len(visible), len(m.want(frozen, hasExpiry)), len(m.want(frozen, hasExpiringFields)), plain.Len(), plain.Expires(), plain.ExpiringHashes()}
	if got != want {
		m.Fatalf("counts %v, want %v", got, want)
	}
	seen := map[string]bool{}
	db.Each(func(key []byte, _ Ref) bool { seen[string(key)] = true; return true })
	m.same("Each", seen, visible)

	clear(seen)
	for db.expireCursor = 0; ; {
		for _, key := range db.ExpireSample(2000, 200).Due {
			seen[string(key)] = true
		}
		if db.expireCursor == 0 {
			break
		}
	}
	m.same("the expiry cycle", seen, m.want(active, hasExpiry))

	first := int64(math.MaxInt64)
	m.want(active, func(ref Ref) bool {
		if hasExpiringFields(ref) {
			first = min(first, ref.Hash().FirstExpiry())
		}
		return false
	})
	if ref, due := db.DueHash(2000); due != (first < 2000) || due && (m.ks.Exempt(ref.Key()) || ref.Hash().FirstExpiry() != first) {
		m.Fatalf("DueHash is %v, the first field expires at %d", due, first)
	}

	for range 50 {
		if key, _, ok := db.RandomKey(m.rng); ok != (len(visible) > 0) || ok && !visible[string(key)] {
			m.Fatalf("RandomKey is %q, %v", key, ok)
		}
		evictable, _, _ := db.RandomEvictable(m.rng)
		expiring, _, _ := db.RandomExpiring(m.rng)
		drawn := [][]byte{evictable, expiring}
		db.Sample(m.rng, m.rng.IntN(2) == 0, 5, func(ref Ref) { drawn = append(drawn, ref.Key()) })
		if i := slices.IndexFunc(drawn, func(key []byte) bool { return key != nil && m.class(key) != active }); i >= 0 {
			m.Fatalf("draw %d offers %q for eviction", i, drawn[i])
		}
	}
}

// scanWhileWriting checks that Scan, ScanSlot and ScanSlots return all keys that stay, while parts are divided and merged.
func (m *slotModel) scanWhileWriting(deletes float64) {
	db, at := m.ks.DB(0), slot.Of(m.key())
	missing := m.want(frozen, nil)
	missingInSlot := m.want(hidden, func(ref Ref) bool { return slot.Of(ref.Key()) == at })
	around := slot.Range{First: max(0, at-m.rng.IntN(3000)), Last: min(slot.Count-1, at+m.rng.IntN(3000))}
	inRange := func(key []byte) bool { return around.First <= slot.Of(key) && slot.Of(key) <= around.Last }
	missingInRange := m.want(hidden, func(ref Ref) bool { return inRange(ref.Key()) })
	m.ks.Added = func(_ int, key []byte) { // it was absent for a time
		delete(missingInRange, string(key))
		delete(missing, string(key))
		delete(missingInSlot, string(key))
	}
	defer func() { m.ks.Added = nil }()
	var cursor, slotCursor, rangeCursor uint64
	for done, slotDone, rangeDone := false, false, false; !done || !slotDone || !rangeDone; m.write(m.keys/40, deletes) {
		if !done {
			cursor = db.Scan(cursor, m.keys/50, func(key []byte, _ Ref) {
				if delete(missing, string(key)); m.ks.Hidden(key) {
					m.Fatalf("Scan returns the hidden key %q", key)
				}
			})
			done = cursor == 0
		}
		if !slotDone {
			slotCursor = db.ScanSlot(at, slotCursor, m.keys/100, func(key []byte, _ Ref) {
				if delete(missingInSlot, string(key)); slot.Of(key) != at {
					m.Fatalf("ScanSlot(%d) returns %q", at, key)
				}
			})
			slotDone = slotCursor == 0
		}
		if !rangeDone {
			rangeCursor = db.ScanSlots(around, rangeCursor, m.keys/100, func(key []byte, _ Ref) {
				if delete(missingInRange, string(key)); !inRange(key) {
					m.Fatalf("ScanSlots(%v) returns %q", around, key)
				}
			})
			rangeDone = rangeCursor == 0
		}
		if cursor >= 1<<53 {
			m.Fatalf("the cursor %d is no exact number in JavaScript", cursor)
		}
	}
	maps.Copy(missing, missingInSlot)
	maps.Copy(missing, missingInRange)
	for key := range missing {
		if _, stays := db.Lookup([]byte(key)); stays {
			m.Fatalf("a scan has missed %q", key)
		}
	}
}

func (m *slotModel) deleteSlot() {
	db, at := m.ks.DB(0), slot.Of(m.key())
	keys := m.want(hidden, func(ref Ref) bool { return slot.Of(ref.Key()) == at })
	for left := len(keys); left > 0; left -= 100 {
		if n, bytes := db.SlotLen(at), m.ks.SlotMemory(at); n != left || bytes < int64(16*left) {
			m.Fatalf("slot %d has %d keys in %d bytes, want %d keys", at, n, bytes, left)
		}
		if n := db.DeleteFromSlot(at, 100); n != min(left, 100) {
			m.Fatalf("deleted %d of %d keys", n, left)
		}
	}
	if db.DeleteFromSlot(at, 1) != 0 || m.ks.SlotMemory(at) != 0 {
		m.Fatalf("slot %d is not empty", at)
	}
	for key := range keys {
		m.plain.DB(0).Delete([]byte(key))
	}
}

func (m *slotModel) flush() {
	m.ks.FlushAll()
	for key := range m.want(hidden, func(ref Ref) bool { return m.ks.exempt == nil || !m.ks.exempt.kept.Has(slot.Of(ref.Key())) }) {
		m.plain.DB(0).Delete([]byte(key))
	}
}

func TestSlotTablesAgainstModel(t *testing.T) {
	for seed, tags := range []int{0, 0, 1, 3, 40, 1} {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			m := &slotModel{
				T: t, rng: rand.New(rand.NewPCG(uint64(seed), 0)), keys: 6000, tags: tags,
				ks: New(Config{Databases: 1, Slots: seed%2 == 0}), plain: New(Config{Databases: 1}),
			}
			m.write(3000, 0)
			m.ks.divideBySlot()
			for round := range 6 {
				m.reclassify()
				m.check()
				deletes := float64(round % 2)
				m.scanWhileWriting(deletes)
				m.write(10_000, deletes)
				m.deleteSlot()
				m.check()
				if round%2 == 0 {
					m.flush()
					m.check()
				}
			}
		})
	}
}

func TestScanContinuesInAMergedPart(t *testing.T) {
	db := New(Config{Slots: true}).DB(0)
	for i := range 20_000 {
		db.SetString(fmt.Append(nil, i), nil)
	}
	seen := map[string]bool{}
	visit := func(key []byte, _ Ref) { seen[string(key)] = true }
	cursor := db.Scan(0, 7000, visit)
	for i := 200; i < 20_000; i++ {
		db.Delete(fmt.Append(nil, i))
	}
	if n := len(db.slots.parts); n > 3 {
		t.Errorf("200 keys are in %d parts", n)
	}
	for cursor != 0 {
		cursor = db.Scan(cursor, 10, visit)
	}
	for i := range 200 {
		if !seen[fmt.Sprint(i)] {
			t.Fatalf("Scan has missed %d", i)
		}
	}
	for cursor = math.MaxUint64; cursor != 0; { // any cursor is valid
		cursor = db.Scan(cursor, 10, visit)
	}
}

func TestRandomKeysAreFairAcrossSlots(t *testing.T) {
	db, rng := New(Config{Slots: true}).DB(0), rand.New(rand.NewPCG(1, 2))
	for i := range 9000 {
		db.SetString(fmt.Appendf(nil, "{hot}%d", i), nil)
	}
	for i := range 1000 {
		db.SetString(fmt.Append(nil, i), nil)
	}
	const draws = 10_000
	random, sampled, samples := 0, 0, 0
	for range draws {
		if key, _, _ := db.RandomKey(rng); key[0] == '{' {
			random++
		}
		samples += db.Sample(rng, false, 5, func(ref Ref) {
			if ref.Key()[0] == '{' {
				sampled++
			}
		})
	}
	for _, share := range []float64{float64(random) / draws, float64(sampled) / float64(samples)} {
		if math.Abs(share-0.9) > 0.03 {
			t.Errorf("a slot with 0.9 of the keys has %.3f of the draws", share)
		}
	}
}

// A move of slots deletes the keys that it has scanned, which shrinks and merges their tables.
func TestScanSlotsWhileDeleting(t *testing.T) {
	for _, slots := range []slot.Range{allSlots, {First: 0, Last: 0}, {First: 4000, Last: 12182}, {First: 12182, Last: 12182}, {First: 16000, Last: slot.Count - 1}} {
		ks := New(Config{Slots: true})
		db, want := ks.DB(0), 0
		for i := range 10_000 {
			db.SetString(fmt.Appendf(nil, "key%d", i), nil)
			db.SetString(fmt.Appendf(nil, "{foo}%d", i), nil) // in slot 12182
		}
		for at := slots.First; at <= slots.Last; at++ {
			want += db.SlotLen(at)
		}
		seen := 0
		for cursor, done := uint64(0), false; !done; done = cursor == 0 {
			var refs []Ref
			cursor = db.ScanSlots(slots, cursor, 100, func(_ []byte, ref Ref) { refs = append(refs, ref) })
			for _, ref := range refs {
				if at := slot.Of(ref.Key()); at < slots.First || at > slots.Last || !db.Delete(ref.Key()) {
					t.Fatalf("the scan of slots %v returns %q, which is in slot %d or deleted", slots, ref.Key(), at)
				}
			}
			seen += len(refs)
		}
		if seen != want {
			t.Errorf("the scan of slots %v returns %d keys, want %d", slots, seen, want)
		}
		checkKeyspace(t, ks)
	}
}

// A slot's count of keys carries into its bytes at 65,536, and its table has several segments.
func TestLargeSlot(t *testing.T) {
	ks := New(Config{Slots: true})
	const n = 70_000
	for i := range n {
		ks.DB(0).SetString(fmt.Appendf(nil, "{a}%d", i), nil)
	}
	checkKeyspace(t, ks)
	at := slot.Of([]byte("a"))
	if keys, bytes := ks.DB(0).SlotLen(at), ks.SlotMemory(at); keys != n || bytes > ks.MemoryUsed() || bytes < ks.MemoryUsed()-2*slotTablesSize {
		t.Errorf("the slot has %d keys and %d of %d bytes", keys, bytes, ks.MemoryUsed())
	}
	if deleted := ks.DB(0).DeleteFromSlot(at, math.MaxInt); deleted != n || ks.MemoryUsed() > 2*slotTablesSize {
		t.Errorf("deleted %d keys, and %d bytes are left", deleted, ks.MemoryUsed())
	}
	checkKeyspace(t, ks)
}

func TestSlotTablesTakeLittleMoreMemory(t *testing.T) {
	if used := New(Config{Slots: true}).MemoryUsed(); used != 0 {
		t.Errorf("empty databases take %d bytes", used)
	}
	for _, at := range []int64{NoExpire, 1} {
		plain, ks, loaded := New(Config{}), New(Config{Slots: true}), New(Config{Slots: true})
		const n = 100_000
		loaded.DB(0).Expect(n, n)
		batch := loaded.DB(0).NewBatch()
		for i := range n {
			key := fmt.Appendf(nil, "key:%012d", i)
			plain.DB(0).SetStringExpireAt(key, key, at, FormAuto)
			ks.DB(0).SetStringExpireAt(key, key, at, FormAuto)
			batch.AddString(key, key, at)
		}
		loaded.DB(0).Take(batch, false)
		loaded.DB(0).Fit()
		checkKeyspace(t, loaded)
		for name, ks := range map[string]*Keyspace{"written": ks, "loaded": loaded} {
			ratio := float64(ks.MemoryUsed()) / float64(plain.MemoryUsed())
			if t.Logf("%s, expiry %d: %.3f of %d bytes per key", name, at, ratio, plain.MemoryUsed()/n); ratio > 1.05 {
				t.Error("that is more than 1.05")
			}
		}
	}
}

// BenchmarkSlots compares both modes on a million keys, which are warmed in runs as the engine does it.
func BenchmarkSlots(b *testing.B) {
	keys := make([][]byte, 1<<20)
	for i, n := range rand.Perm(len(keys)) {
		keys[i] = fmt.Appendf(nil, "key:%012d", n)
	}
	for _, slots := range []bool{false, true} {
		ks := New(Config{Slots: slots})
		db := ks.DB(0)
		run := func(name string, op func(key []byte)) {
			b.Run(fmt.Sprintf("%s/slots=%v", name, slots), func(b *testing.B) {
				for i := 0; b.Loop(); i = (i + 1) % len(keys) {
					if i%WarmAtOnce == 0 {
						ks.Reclaim()
						db.Warm(keys[i : i+WarmAtOnce])
					}
					op(keys[i])
				}
			})
		}
		run("set", func(key []byte) { db.SetString(key, key) })
		run("get", func(key []byte) { db.Lookup(key) })
	}
}
