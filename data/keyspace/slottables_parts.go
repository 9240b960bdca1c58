package keyspace

import "github.com/redoubtdb/redoubt/internal/slot"

// This file decides which slots share a part.

const (
	// partMost is the number of keys above which a shared part is divided. It bounds the time to do
	// that, and to find the keys of one slot.
	partMost = 1024
	// partMerged is the most keys of parts that are merged, far enough below partMost that keys may come and go.
	partMerged = partMost / 4
)

var allSlots = slot.Range{Last: slot.Count - 1}

// slotTables returns the tables by slot, which a database has from its first key on.
func (db *DB) slotTables() *slotTables {
	if db.slots == nil {
		db.slots = &slotTables{store: db.store, chains: db.chains, seed: db.cfg.HashSeed}
		db.slots.bytes[allKeys] = slotTablesSize
		for _, r := range db.ks.exempt.runs(allSlots) {
			db.slots.attach(db.slots.newPart(r, db.ks.exempt.class(r.First)))
		}
	}
	return db.slots
}

func (st *slotTables) newPart(r slot.Range, c class) *part {
	empty := table{arena: st.chains, tight: true}
	return &part{tables: [...]table{empty, empty}, Range: r, class: c}
}

// attach makes p the part of its slots.
func (st *slotTables) attach(p *part) {
	if len(st.parts)/partGroup == len(st.groups) {
		st.groups = append(st.groups, tally{})
	}
	st.parts = append(st.parts, nil)
	st.place(p, len(st.parts)-1)
	st.bytes[allKeys] += partSize
	st.settle(p, allKeys)
	st.settle(p, expiringKeys)
}

// detach is the opposite. The slots have no part until the next is attached.
func (st *slotTables) detach(p *part) {
	st.tally(p, -1)
	end := len(st.parts) - 1
	if last := st.parts[end]; last != p {
		st.tally(last, -1)
		st.place(last, p.id)
	}
	st.parts[end] = nil
	st.parts = st.parts[:end]
	st.bytes[allKeys] -= partSize + p.bytes[allKeys]
	st.bytes[expiringKeys] -= p.bytes[expiringKeys]
}

func (st *slotTables) place(p *part, id int) {
	p.id, st.parts[id] = id, p
	for i := p.First; i <= p.Last; i++ {
		st.index[i] = uint16(id)
	}
	st.tally(p, 1)
}

// tally adds the counts and the expiry bound of a part to those of all parts, or with a sign of -1 removes them.
func (st *slotTables) tally(p *part, sign int) {
	st.listBound(p, sign > 0)
	for k, n := range p.counts {
		st.total[p.class][k] += sign * n
		st.groups[p.id/partGroup][p.class][k] += sign * n
	}
}

// recut replaces consecutive parts by parts with other ranges, and moves their keys there.
func (st *slotTables) recut(old []*part, ranges []slot.Range, exempt *exemptSlots) {
	if u := st.store.undo(); u != nil {
		u.saveParts(st, old, ranges)
	}
	parts := make([]*part, len(ranges))
	for i, r := range ranges {
		keys := 0
		for hashSlot := r.First; hashSlot <= r.Last; hashSlot++ {
			n, _ := st.used(hashSlot)
			keys += n
		}
		parts[i] = st.newPart(r, exempt.class(r.First))
		parts[i].tables[allKeys].expect(keys)
	}
	for _, p := range old {
		st.detach(p)
	}
	for _, p := range parts {
		st.attach(p)
	}
	for _, p := range old {
		keys := &p.tables[allKeys]
		keys.eachTouched(0, keys.n, func(h *header) { st.enter(st.seed.slottedHash(h.keyBytes()), h) })
		keys.drop()
		p.tables[expiringKeys].drop()
	}
}

// enter adds a record of the database to the tables and counts of its part.
func (st *slotTables) enter(hash uint64, h *header) {
	st.insert(allKeys, hash, h)
	if h.hasExpire() {
		st.insert(expiringKeys, hash, h)
		st.noteExpiry(hash, h.expireAt())
	}
	if h.expiringHash() != nil {
		st.count(st.partOf(slotOf(hash)), expiringHashes, 1)
	}
}

// grown divides the part of a new key if that has become too large.
func (st *slotTables) grown(hash uint64, exempt *exemptSlots) {
	if p := st.partOf(slotOf(hash)); p.counts[allKeys] > partMost && p.shared() && !st.store.reverting() {
		st.recut([]*part{p}, st.halves(p), exempt)
	}
}

// halves divides a shared part after the slot of its median key. If that slot has many keys, it is a
// range of its own.
func (st *slotTables) halves(p *part) []slot.Range {
	median, keys := p.First-1, 0
	for sum := 0; 2*sum < p.counts[allKeys]; sum += keys {
		median++
		keys, _ = st.used(median)
	}
	var ranges []slot.Range
	first := p.First
	if keys >= partMerged && median > first {
		ranges, first = append(ranges, slot.Range{First: first, Last: median - 1}), median
	}
	ranges = append(ranges, slot.Range{First: first, Last: median})
	if median < p.Last {
		ranges = append(ranges, slot.Range{First: median + 1, Last: p.Last})
	}
	return ranges
}

// shrunk merges the part of a deleted key with its neighbors if they have become small.
func (st *slotTables) shrunk(hash uint64, exempt *exemptSlots) {
	p := st.partOf(slotOf(hash))
	if p.counts[allKeys] > partMerged/2 || st.store.reverting() {
		return
	}
	if p.First > 0 {
		if before := st.partOf(p.First - 1); before.class == p.class && before.counts[allKeys]+p.counts[allKeys] <= partMerged {
			p = before
		}
	}
	st.mergeFrom(p, exempt)
}

// mergeFrom merges p with as many of the following parts as fit, and returns the result.
func (st *slotTables) mergeFrom(p *part, exempt *exemptSlots) *part {
	var run []*part
	keys := p.counts[allKeys]
	for next := st.after(p); next != nil && next.class == p.class; next = st.after(next) {
		if keys += next.counts[allKeys]; keys > partMerged {
			break
		}
		run = append(run, next)
	}
	if run == nil {
		return p
	}
	st.recut(append(run, p), []slot.Range{{First: p.First, Last: run[len(run)-1].Last}}, exempt)
	return st.partOf(p.First)
}

// mergeAll merges all neighbors that are small.
func (st *slotTables) mergeAll(exempt *exemptSlots) {
	for p := st.partOf(0); p != nil; {
		p = st.after(st.mergeFrom(p, exempt))
	}
}

// reclassify gives each part the class of its slots, and divides those whose slots differ.
func (st *slotTables) reclassify(exempt *exemptSlots) {
	for first := 0; first < slot.Count; {
		p := st.partOf(first)
		if runs := exempt.runs(p.Range); len(runs) > 1 {
			st.recut([]*part{p}, runs, exempt)
		} else if c := exempt.class(first); c != p.class {
			st.tally(p, -1)
			p.class = c
			st.tally(p, 1)
		}
		first = p.Last + 1
	}
	st.mergeAll(exempt)
}

// expect divides empty tables for keys that are spread evenly over some slots.
func (st *slotTables) expect(keys, expires int, over slot.Set, exempt *exemptSlots) {
	slots := over.Len()
	if slots == 0 || keys <= 0 {
		return
	}
	width := max(1, partMost*3/4*slots/keys)
	for len(st.parts) > 0 {
		st.detach(st.parts[len(st.parts)-1])
	}
	for _, run := range exempt.runs(allSlots) {
		for first, last, n := run.First, run.First, 0; last <= run.Last; last++ {
			if over.Has(last) {
				n++
			}
			if n == width || last == run.Last {
				p := st.newPart(slot.Range{First: first, Last: last}, exempt.class(first))
				p.tables[allKeys].expect(keys * n / slots)
				p.tables[expiringKeys].expect(expires * n / slots)
				st.attach(p)
				first, n = last+1, 0
			}
		}
	}
}

// fit gives back what expect has made for keys that did not come.
func (st *slotTables) fit(exempt *exemptSlots) {
	for _, p := range st.parts {
		for k := range expiringKeys + 1 {
			p.tables[k].fit()
			st.settle(p, k)
		}
	}
	st.mergeAll(exempt)
}
