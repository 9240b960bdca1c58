package keyspace

// Elements are fields or members on the way into a large value. They are made without
// touching it, so that the next ones can be made while others are taken in.
type Elements struct {
	account // of long values
	records []*header
	hashes  []uint64
	scores  []float64 // of members of a sorted set
}

// NewElements returns an empty run of elements for values of the batch.
func (b *Batch) NewElements() *Elements { return &Elements{account: account{cfg: b.cfg}} }

// Len is the number of elements.
func (e *Elements) Len() int { return len(e.records) }

// AddField adds a field of a hash, or with no value a member of a set.
func (e *Elements) AddField(field, value []byte) {
	e.records = append(e.records, newField(&e.account, field, value))
	e.hashes = append(e.hashes, e.hashOf(field))
}

// AddScored adds a member of a sorted set. The score must not be NaN.
func (e *Elements) AddScored(member []byte, score float64) {
	if score == 0 {
		score = 0 // not negative, see ZSet.Set
	}
	e.records = append(e.records, newMember(&e.account, member, score))
	e.hashes = append(e.hashes, e.hashOf(member))
	e.scores = append(e.scores, score)
}

func (e *Elements) clear() {
	clear(e.records)
	e.records, e.hashes, e.scores, e.mem = e.records[:0], e.hashes[:0], e.scores[:0], 0
}

// Filler makes a hash, set or sorted set that is too large for a compact form, in time
// linear in its size where the members of a sorted set come in order, up or down.
type Filler struct {
	obj    Object
	table  *table
	owner  *account
	sorted *zRun
	large  *largeZSet
}

// FillHash returns a filler for a hash of n fields, nil when it may have a compact form.
func (b *Batch) FillHash(n int) *Filler {
	if n <= b.cfg.HashMaxListpackEntries {
		return nil
	}
	h := newHash(&b.account)
	h.convert()
	h.fields.expect(n)
	return &Filler{obj: h, table: &h.fields.table, owner: &h.fields.account}
}

// FillSet is FillHash of a set of n members.
func (b *Batch) FillSet(n int) *Filler {
	if n <= max(b.cfg.SetMaxListpackEntries, b.cfg.SetMaxIntsetEntries) {
		return nil
	}
	s := newSet(&b.account)
	s.toTable()
	s.members.expect(n)
	return &Filler{obj: s, table: &s.members.table, owner: &s.members.account}
}

// FillZSet is FillHash of a sorted set of n members.
func (b *Batch) FillZSet(n int) *Filler {
	if n <= b.cfg.ZSetMaxListpackEntries {
		return nil
	}
	z := newZSet(&b.account)
	z.convert()
	z.large.expect(n)
	return &Filler{obj: z, table: &z.large.table, owner: &z.large.account, large: z.large, sorted: &zRun{}}
}

// Take moves the elements into the value. It ends at the first that is there already, and
// returns it; both are of no use then.
func (f *Filler) Take(e *Elements) (name []byte, found bool) {
	for first := 0; first < len(e.records); first += ahead {
		last := min(first+ahead, len(e.records))
		f.table.touch(e.hashes[first:last])
		for i := first; i < last; i++ {
			r := e.records[i]
			if f.table.find(e.hashes[i], r.keyBytes()) != nil {
				return r.keyBytes(), true
			}
			if r.boxed() {
				r.box().moveTo(f.owner)
			}
			f.owner.mem += inlineWeight(r)
			f.table.insert(f.owner.cfg.HashSeed, e.hashes[i], r)
			if f.sorted != nil {
				f.sorted.add(e.scores[i], r)
			}
		}
	}
	e.clear()
	return nil, false
}

// Object is the value, when all elements are in it.
func (f *Filler) Object() Object {
	f.table.fit()
	if f.sorted != nil {
		f.sorted.build(&f.large.tree)
	}
	f.obj.reckon()
	return f.obj
}
