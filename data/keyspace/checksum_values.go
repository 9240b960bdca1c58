package keyspace

import (
	"math"

	"github.com/redoubtdb/redoubt/data/jsondoc"
)

// A valueReader adds the elements of one value to a Checksum. While a value has one, its methods tell the reader of each
// element that they are about to change. A value that is deleted or renamed stays intact, and its reader continues.
type valueReader interface {
	// read adds elements until the checksum's work reaches limit.
	read(limit int) (more bool)
	checksum() *Checksum
}

// valueSum is what all readers have.
type valueSum struct {
	c   *Checksum
	sum *uint64
	key uint64 // the hash that those of the elements extend
}

func (v valueSum) checksum() *Checksum { return v.c }

// reader is nil unless a Checksum is reading the value.
func (b *box) reader() valueReader {
	if b.flags&flagReading == 0 {
		return nil
	}
	return b.keyspace().readers[b]
}

func (c *Checksum) reads(b *box) bool { return b.reader() != nil && b.reader().checksum() == c }

// attach gives a value a reader. It reads an inline collection at once, because its box does not outlive Reclaim.
func (c *Checksum) attach(b *box, r valueReader) {
	if _, small := b.inlinable(b.keyBytes()); c.ks == nil || small && b.state&(viewing|loose) != 0 {
		r.read(math.MaxInt)
		return
	}
	if b.reader() != nil && c.yields(b) {
		return
	}
	b.fix()
	b.finishReading() // by another Checksum
	if c.ks.readers == nil {
		c.ks.readers = map[*box]valueReader{}
	}
	c.ks.readers[b], c.values = r, append(c.values, b)
	b.flags |= flagReading
}

// release removes the checksum's reader from a value.
func (c *Checksum) release(b *box) {
	if c.reads(b) {
		b.flags &^= flagReading
		delete(c.ks.readers, b)
	}
}

// finishReading lets a Checksum read the rest of the value, before changes that are not announced.
func (b *box) finishReading() {
	if r := b.reader(); r != nil {
		if !r.checksum().yields(b) {
			r.read(math.MaxInt)
		}
		r.checksum().release(b)
	}
}

func (c *Checksum) addKey(db int, h *header) { c.addName(db, h).addValue(h) }

// addName adds all of a key but its value.
func (c *Checksum) addName(db int, h *header) valueSum {
	v := valueSum{c: c, sum: &c.sum}
	if c.tally != nil {
		v.sum = c.tally(db, h.keyBytes())
	}
	if c.added++; h.boxed() {
		c.largest = max(c.largest, h.box().size)
	}
	v.key = v.extend(mix(uint64(db), uint64(h.typ()), uint64(h.expireAt())), h.keyBytes())
	*v.sum += v.key
	return v
}

// addValue adds a compact value at once, and attaches a reader to any other.
func (v valueSum) addValue(h *header) {
	c := v.c
	switch o := (Ref{h: h}).Object().(type) {
	case nil:
		v.addMember(h.str())
	case *Hash:
		if o.fields == nil {
			o.EachWithExpiry(v.addField)
		} else {
			c.attach(&o.box, newTableReader(v, TypeHash, &o.fields.table, o.fields.cfg.HashSeed))
		}
	case *Set:
		if o.members == nil {
			o.Each(v.addMember)
		} else {
			c.attach(&o.box, newTableReader(v, TypeSet, &o.members.table, o.members.cfg.HashSeed))
		}
	case *ZSet:
		if o.large == nil {
			o.Each(v.addScored)
		} else {
			c.attach(&o.box, newTableReader(v, TypeZSet, &o.large.table, o.large.cfg.HashSeed))
		}
	case *List:
		c.attach(&o.box, &listReader{valueSum: v, list: o, unread: o.Len()})
	case *Stream:
		c.attach(&o.box, newStreamReader(v, o))
	case *JSON:
		c.attach(&o.box, &jsonReader{valueSum: v, unread: []jsonPart{{path: v.key, value: o.root}}})
	default:
		panic("keyspace: no checksum for a " + h.typ().String())
	}
}

// expectElements adds the length that a value claims, and its reader subtracts 1 for each element. That leaves the
// checksum as it is, unless the length is wrong.
func (v valueSum) expectElements(n int) { *v.sum += uint64(n) * (v.key | 1) }

// The next three return true so that they can be passed to iterators.

func (v valueSum) addMember(member []byte) bool {
	*v.sum += v.extend(v.key, member)
	return true
}

func (v valueSum) addScored(member []byte, score float64) bool {
	*v.sum += v.extend(mix(v.key, math.Float64bits(score)), member)
	return true
}

func (v valueSum) addField(field, value []byte, expireAt int64) bool {
	*v.sum += v.extend(v.extend(mix(v.key, uint64(expireAt)), field), value)
	return true
}

// tableReader reads a hash, set or sorted set in its table form.
type tableReader struct {
	valueSum
	typ    Type
	table  *table
	seed   *HashSeed
	cursor uint64
	early  *earlyCells // members after the cursor that were added, or found absent, out of turn
}

func newTableReader(v valueSum, typ Type, t *table, seed *HashSeed) *tableReader {
	v.expectElements(t.count)
	return &tableReader{valueSum: v, typ: typ, table: t, seed: seed}
}

func (r *tableReader) add(h *header) {
	r.expectElements(-1)
	switch r.typ {
	case TypeHash:
		r.addField(h.keyBytes(), h.str(), h.expireAt())
	case TypeZSet:
		r.addScored(h.keyBytes(), scoreOf(h))
	default:
		r.addMember(h.keyBytes())
	}
}

func (r *tableReader) read(limit int) bool {
	visit := func(h *header) {
		// A table that has shrunk returns members again.
		if hash := r.seed.hash(h.keyBytes()); !r.early.has(hash) && !passed(r.cursor, hash) {
			r.add(h)
		}
	}
	for ; r.c.work < limit; r.c.work += elementWork {
		if r.cursor = r.table.scan(r.cursor, 1, visit); r.cursor == 0 {
			return false
		}
	}
	return true
}

// memberWillChange precedes adding, changing or removing a member of a hash, set or sorted set.
func (b *box) memberWillChange(member []byte) {
	if b.flags&flagReading != 0 {
		b.readMemberEarly(member)
	}
}

func (b *box) readMemberEarly(member []byte) {
	r := b.reader().(*tableReader)
	hash := r.seed.hash(member)
	if r.early.has(hash) || passed(r.cursor, hash) {
		return
	}
	if r.early == nil {
		r.early = newEarlyCells(r.table.mask)
	}
	r.early.read(r.table, hash, r.seed.hash, func(h *header, its uint64) {
		if !passed(r.cursor, its) {
			r.add(h)
		}
	})
}

// listReader reads a list. The unread elements are consecutive. Their place is kept as a distance from the end that
// the last change did not touch.
type listReader struct {
	valueSum
	list     *List
	first    int // the index that the first unread element had at the start
	unread   int
	distance int
	fromBack bool
	early    map[int]struct{} // replaced elements, by their index at the start
}

// start is the present index of the first unread element.
func (r *listReader) start() int {
	if r.fromBack {
		return r.list.Len() - r.distance - r.unread
	}
	return r.distance
}

// add adds up to n unread elements after the first skip ones, and returns how many.
func (r *listReader) add(skip, n, limit int) (added int) {
	if n <= 0 {
		return 0
	}
	for it := r.list.From(r.start() + skip); added < n && r.c.work < limit; added++ {
		element, _ := it.Next()
		index := r.first + skip + added
		if _, early := r.early[index]; !early {
			*r.sum += r.extend(mix(r.key, uint64(index)), element)
		}
	}
	return added
}

// readFront reads up to n unread elements from their front.
func (r *listReader) readFront(n, limit int) {
	after := r.list.Len() - r.start() - r.unread
	n = r.add(0, min(n, r.unread), limit)
	r.first, r.unread, r.distance, r.fromBack = r.first+n, r.unread-n, after, true
}

func (r *listReader) read(limit int) bool {
	// Finding the place takes time for each node. Steps of a fixed size would therefore make the whole quadratic.
	const workPerNode = 4
	r.readFront(r.unread, max(limit, r.c.work+workPerNode*r.list.nodes()))
	return r.unread > 0
}

// endWillChange precedes a change that leaves all but the n elements at one end as they are.
func (l *List) endWillChange(front bool, n int) {
	if l.flags&flagReading != 0 {
		l.readEndEarly(front, n)
	}
}

func (l *List) readEndEarly(front bool, n int) {
	r := l.reader().(*listReader)
	start := r.start()
	if front {
		r.readFront(n-start, math.MaxInt)
		return
	}
	stay := min(r.unread, max(0, l.Len()-n-start))
	r.add(stay, r.unread-stay, math.MaxInt)
	r.unread, r.distance, r.fromBack = stay, start, false
}

// matchesWillChange precedes a change at or next to the elements that Remove would remove.
func (l *List) matchesWillChange(count int, element []byte) {
	if l.flags&flagReading == 0 {
		return
	}
	front, reach, found := count >= 0, 0, 0
	l.Search(element, front, l.Len(), func(i int) bool {
		if reach, found = i+1, found+1; !front {
			reach = l.Len() - i
		}
		return found != count && found != -count
	})
	l.readEndEarly(front, reach)
}

// elementWillChange precedes the replacement of element i.
func (l *List) elementWillChange(i int) {
	r, reading := l.reader().(*listReader)
	if !reading || i < r.start() || i >= r.start()+r.unread {
		return
	}
	if r.early == nil {
		r.early = map[int]struct{}{}
	}
	r.add(i-r.start(), 1, math.MaxInt)
	noteEarly(r.c, r.early, r.first+i-r.start())
}

// jsonReader reads a document.
type jsonReader struct {
	valueSum
	unread []jsonPart // a stack
	cloned bool       // unread shares nothing with the document that could change
	text   []byte
}

// jsonPart is a value in a document.
type jsonPart struct {
	path   uint64 // a hash of its location
	value  jsondoc.Value
	next   int // the first unread child of a large container
	cursor int // of that child in an object
}

// jsonPiece is the size up to which a part of a document is hashed as its text.
const jsonPiece = 64 << 10

func (r *jsonReader) read(limit int) bool {
	for len(r.unread) > 0 && r.c.work < limit {
		p := r.unread[len(r.unread)-1]
		r.unread = r.unread[:len(r.unread)-1]
		switch {
		case p.value.Size() <= jsonPiece:
			r.text = p.value.Append(r.text[:0]) // never large, so it can be reused
			*r.sum += r.extend(p.path, r.text)
			r.c.work += 16 * len(r.text) // formatting is much slower than hashing
		case p.value.Kind() == jsondoc.String:
			*r.sum += r.extend(mix(p.path, uint64(jsondoc.String)), stringBytes(p.value.Str()))
		case p.value.Kind() == jsondoc.Object:
			if name, child, cursor, ok := p.value.NextMember(p.cursor); ok {
				p.next, p.cursor = p.next+1, cursor
				p.path = r.extend(p.path, stringBytes(name)) // so the order of members counts
				r.unread = append(r.unread, p, jsonPart{path: mix(p.path, uint64(jsondoc.Object)), value: child})
			}
		default:
			if child, ok := p.value.Index(p.next); ok {
				p.next++
				r.unread = append(r.unread, p, jsonPart{path: mix(p.path, uint64(jsondoc.Array), uint64(p.next)), value: child})
			}
		}
	}
	return len(r.unread) > 0
}

// detachReader precedes an edit. The reader continues on a clone, which shares the document's packed parts.
func (j *JSON) detachReader() {
	if r, reading := j.reader().(*jsonReader); reading && !r.cloned {
		for i := range r.unread {
			if v := r.unread[i].value; v.IsContainer() {
				r.unread[i].value, r.unread[i].cursor = v.Clone(), r.unread[i].next
			}
		}
		r.cloned = true
	}
}
