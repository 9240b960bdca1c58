package index

import (
	"errors"
	"maps"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/data/search/vector"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// Doc is one version of an indexed key.
type Doc struct {
	Key string

	object   keyspace.Object // nil: it has changed, see ErrChanged. The engine's lock guards it and readings; all else is immutable while a view is open
	values   []value         // by field
	readings *reading
	expires  int64 // 0: never
	born     uint64
	id       uint32
	length   uint32 // words in all TEXT fields, weighted
	score    float32

	topFrequency uint32 // of its commonest word, weighted
}

func (d *Doc) memory() int64 {
	const docBytes = 96 + 8 + 40 // the struct, and its places in the table and the map
	n := docBytes + int64(len(d.Key)) + d.readings.memory()
	for i := range d.values {
		n += d.values[i].memory()
	}
	return n
}

// Index is the derived form of one definition. The engine's lock guards it.
type Index struct {
	schema      *schema.Schema
	fields      []*field
	texts       []*field // the TEXT fields that are indexed
	generations generations
	keepingAll  int // open views that need large values preserved too

	byKey     shrinkingMap[*Doc]
	docs      docTable
	live      docSet
	unused    *roaring.Bitmap // IDs below nextID; the lowest is reused first, which keeps sets dense
	nextID    uint32
	deadlines numbers // of the documents that expire
	length    int64   // of all documents
	docBytes  int64
	slots     map[uint16]share // by hash slot
	topScore  float32          // no document has had a higher one

	failures Failures
	// beyondLimits has the keys that belong in the index but have exceeded a limit, each with its error.
	beyondLimits map[string]string
}

// Failures describes the writes that left a document out of the index, since it was built on this node.
type Failures struct {
	Count     int64
	LastError string
	LastKey   string
}

// New returns an empty index.
func New(s *schema.Schema) (*Index, error) {
	x := &Index{schema: s, slots: map[uint16]share{}, beyondLimits: map[string]string{}, unused: roaring.New()}
	for _, def := range s.Fields {
		f, err := newField(s, def)
		if err != nil {
			return nil, err
		}
		if x.fields = append(x.fields, f); f.Type == schema.Text && !f.NoIndex {
			x.texts = append(x.texts, f)
		}
	}
	return x, nil
}

// Schema returns the definition.
func (x *Index) Schema() *schema.Schema { return x.schema }

// FieldSizes returns how many documents have each field.
func (x *Index) FieldSizes() (sizes []int) {
	for _, f := range x.fields {
		sizes = append(sizes, f.size)
	}
	return sizes
}

// VectorIndexes returns the vector indexes whose Run the caller must keep running.
func (x *Index) VectorIndexes() (all []*vector.Index) {
	for _, f := range x.fields {
		if f.vectors != nil {
			all = append(all, f.vectors)
		}
	}
	return all
}

// hasType reports whether a key's value, which may be the zero Ref, has the type that s indexes.
func hasType(s *schema.Schema, ref keyspace.Ref) bool {
	if s.JSON {
		return ref.JSON() != nil
	}
	return ref.Hash() != nil
}

// Accepts reports whether an index of s holds a key.
func Accepts(s *schema.Schema, ref keyspace.Ref) bool {
	if !hasType(s, ref) || !s.Covers(ref.Key()) {
		return false
	}
	if passes, _, _ := passesFilter(s, ref); !passes {
		return false
	}
	_, err := extract(s, ref.Object(), nil)
	return err == nil
}

// Has reports whether a key is indexed.
func (x *Index) Has(key []byte) bool { return x.byKey.get(string(key)) != nil }

// Update brings a key that the schema covers up to date. ref is the result of its Lookup.
// Update returns the number of bytes that it has read.
func (x *Index) Update(key string, ref keyspace.Ref) int {
	delete(x.beyondLimits, key)
	old := x.byKey.get(key)
	if !hasType(x.schema, ref) {
		x.remove(old)
		return 0
	}
	passes, bytes, err := passesFilter(x.schema, ref)
	if !passes {
		x.exclude(key, old, err)
		return bytes
	}
	object := ref.Keep() // first, because the index shares a JSON document's strings
	var known *reading
	if old != nil {
		known = old.readings
	}
	read, err := extract(x.schema, object, known)
	if bytes += read.bytes - read.skipped; err != nil {
		x.exclude(key, old, err)
		return bytes
	}
	d := &Doc{Key: key, object: object, readings: read.readings, expires: max(ref.LivesUntil(), 0), born: x.generations.current, score: float32(read.score)}
	var replaced share
	if old == nil {
		old = x.blank(x.newID())
		x.live.add(&x.generations, old.id)
	} else {
		d.Key = old.Key
		replaced = share{old.memory(), int64(old.length), 1}
	}
	d.id, d.values = old.id, make([]value, len(x.fields))
	for i, f := range x.fields {
		if read.inputs[i].unchanged != nil {
			d.values[i] = old.values[i]
			continue
		}
		d.values[i] = f.update(x, d.id, old.values[i], &read.inputs[i])
		f.setMissing(&x.generations, d.id, !read.inputs[i].present)
	}
	x.measure(d, old, read.inputs)
	updateDeadline(&x.generations, &x.deadlines, d.id, old.expires, d.expires)
	x.docs.set(&x.generations, d.id, d)
	x.byKey.set(d.Key, d)
	x.account(key, share{d.memory() - replaced.bytes, int64(d.length) - replaced.length, 1 - replaced.docs})
	return bytes
}

// exclude removes a key's document, which may be nil, and records the failure if there is one.
func (x *Index) exclude(key string, d *Doc, failure error) {
	if x.remove(d); failure != nil {
		x.failures = Failures{x.failures.Count + 1, failure.Error(), key}
	}
	if _, ok := errors.AsType[limitError](failure); ok {
		x.beyondLimits[key] = failure.Error()
	}
}

// BeyondLimits returns the first of the keys that a limit keeps out of the index, with the reason. Searches would miss them.
func (x *Index) BeyondLimits() (key, reason string, found bool) {
	if len(x.beyondLimits) == 0 {
		return "", "", false
	}
	key = slices.Min(slices.Collect(maps.Keys(x.beyondLimits)))
	return key, x.beyondLimits[key], true
}

// measure derives what scores need from a document that replaces old.
func (x *Index) measure(d, old *Doc, inputs []input) {
	x.topScore = max(x.topScore, d.score)
	if !slices.ContainsFunc(x.texts, func(f *field) bool { return d.values[f.Number].bits != old.values[f.Number].bits }) {
		d.length, d.topFrequency = old.length, old.topFrequency
		return
	}
	for _, f := range x.texts {
		d.length = f.addWords(d.length, uint32(len(d.values[f.Number].terms)-inputs[f.Number].gaps()))
	}
	x.countWords(d)
}

// blank returns a document without fields.
func (x *Index) blank(id uint32) *Doc {
	d := &Doc{id: id, values: make([]value, len(x.fields))}
	for i := range d.values {
		d.values[i].bits = absent
	}
	return d
}

func (x *Index) newID() uint32 {
	if x.unused.IsEmpty() {
		x.nextID++
		return x.nextID - 1
	}
	id := x.unused.Minimum()
	x.unused.Remove(id)
	return id
}

func (x *Index) remove(d *Doc) {
	if d == nil {
		return
	}
	for i, f := range x.fields {
		f.update(x, d.id, d.values[i], &input{})
		f.setMissing(&x.generations, d.id, false)
	}
	updateDeadline(&x.generations, &x.deadlines, d.id, d.expires, 0)
	x.docs.set(&x.generations, d.id, nil)
	x.live.remove(&x.generations, d.id)
	x.unused.Add(d.id)
	x.byKey.delete(d.Key)
	x.account(d.Key, share{-d.memory(), -int64(d.length), -1})
}

// A share is what some documents add to an index.
type share struct {
	bytes, length int64
	docs          int
}

func (s *share) add(other share) {
	*s = share{s.bytes + other.bytes, s.length + other.length, s.docs + other.docs}
}

// account adds to the share of a key's document.
func (x *Index) account(key string, change share) {
	if change == (share{}) {
		return
	}
	x.docBytes += change.bytes
	x.length += change.length
	at := uint16(slot.Of([]byte(key)))
	change.add(x.slots[at])
	if x.slots[at] = change; change.docs == 0 {
		delete(x.slots, at)
	}
}

// AddSlotMemory divides the index's memory among the hash slots, by the size of their documents.
func (x *Index) AddSlotMemory(shares *[slot.Count]int64) {
	stats := x.Stats()
	scale := float64(stats.Memory()) / float64(max(x.docBytes, 1))
	for at, s := range x.slots {
		shares[at] += int64(scale * float64(s.bytes))
	}
}

// Viewed reports whether a view is open.
func (x *Index) Viewed() bool { return x.generations.views > 0 }

// maxPreserved is the size beyond which a value is copied only for a view that has asked for that. Most searches
// never read a given document, and a small write to a large one must not pay for a copy.
const maxPreserved = 32 << 10

// Preserve is called before a key's value may change in place. If an open view can see that value, the view
// gets a copy or loses it, and Preserve reports true: the caller must Update the key, even if it does not change.
func (x *Index) Preserve(ks *keyspace.Keyspace, key []byte, o keyspace.Object) bool {
	d := x.byKey.get(string(key))
	if d == nil || d.object != o || !x.generations.shared(d.born) {
		return false
	}
	if d.object = nil; o.MemoryUsed() <= maxPreserved || x.keepingAll > 0 {
		d.object = ks.Copy(o)
	}
	return true
}

// Stats are the sizes of an index.
type Stats struct {
	Docs, MaxID    int
	Terms, Records int
	PendingVectors int // not yet in a graph

	// Estimates of memory.
	InvertedBytes, VectorBytes, DocBytes int64

	Failures Failures
}

// Memory is the estimate for the whole index.
func (s *Stats) Memory() int64 { return s.InvertedBytes + s.VectorBytes + s.DocBytes }

// Stats takes time in proportion to the number of fields.
func (x *Index) Stats() Stats {
	s := Stats{Docs: x.byKey.len(), MaxID: int(x.nextID), DocBytes: x.docBytes + entryBytes*int64(x.deadlines.n), Failures: x.failures}
	for _, f := range x.fields {
		s.Records += f.ordered.n
		s.InvertedBytes += entryBytes * int64(f.ordered.n+f.deadlines.n)
		if d := f.dictionary; d != nil {
			s.Terms += d.postings.n
			s.Records += d.records
			s.InvertedBytes += d.memory()
		}
		if f.vectors != nil {
			v := f.vectors.Stats()
			s.VectorBytes += v.Memory
			s.PendingVectors += v.Pending
		}
	}
	return s
}
