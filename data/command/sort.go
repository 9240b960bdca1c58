package command

import (
	"bytes"
	"cmp"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/internal/resp"
)

func sortRows() []*Command {
	const access = KeyRO | KeyAccess
	unknown := func(keyword, why string, f KeyFlags) KeySpec {
		return KeySpec{Notes: "For the optional " + keyword + " keyword. It is marked 'unknown' because " + why,
			Flags: f, Begin: BeginUnknown, Find: FindUnknown}
	}
	patterns := unknown("BY/GET", "the key names derive from the content of the key we sort", access)
	store := unknown("STORE", "the keyword can appear anywhere in the argument array", KeyOW|KeyUpdate)
	// Keyspace: the keys that patterns name are known only while it runs.
	return []*Command{
		{Name: "sort", Group: "generic", Summary: "Sorts the elements of a list, set or sorted set, and may store the result",
			Since: "1.0.0", Arity: -2, Flags: Write | DenyOOM, Categories: CatSet | CatSortedSet | CatList | CatDangerous,
			KeySpecs: []KeySpec{Key(1, access), patterns, store}, Keyspace: true, GetKeys: sortKeys,
			Reply: ReplyUnbounded, Effects: EffectsUnbounded, Handler: cmdSort},
		{Name: "sort_ro", Group: "generic", Summary: "Sorts the elements of a list, set or sorted set",
			Since: "7.0.0", Arity: -2, Flags: ReadOnly, Categories: CatSet | CatSortedSet | CatList | CatDangerous,
			KeySpecs: []KeySpec{Key(1, access), patterns}, Keyspace: true, GetKeys: sortROKeys, Handler: cmdSortRO},
	}
}

func sortROKeys(dst []KeyPos, _ [][]byte) ([]KeyPos, error) {
	return appendSourceAndStored(dst, 0), nil
}

// sortKeys are the key that is sorted and the last one that is stored to. The value of an
// option is never an option itself, whatever its spelling.
func sortKeys(dst []KeyPos, args [][]byte) ([]KeyPos, error) {
	stored := 0
	for o := optionsOf(args, 2); o.Next(); {
		switch {
		case o.Is("LIMIT"):
			o.Values(2)
		case o.Is("GET"), o.Is("BY"):
			o.Value()
		case o.Is("STORE") && o.Value():
			stored = o.Pos
		}
	}
	return appendSourceAndStored(dst, stored), nil
}

func cmdSort(c *Ctx) { sortCommand(c, true) }

func cmdSortRO(c *Ctx) { sortCommand(c, false) }

// sorting is a SORT: its options, and what it works on.
type sorting struct {
	by           []byte   // pattern of weights; nil: by the elements themselves
	get          [][]byte // patterns of what is returned; none: the elements
	store        []byte   // destination; nil: the result is the reply
	unsorted     bool     // the order of the key is kept
	desc, alpha  bool
	start, count int64 // LIMIT; a negative count is all

	common  int        // bytes at the start of the alphabetical weights that are the same in all
	key     []byte     // the last one that a pattern has named
	tracker KeyTracker // of the keys that patterns name; nil: the reply is not cached
	*sortMemory
}

// sortMemory is reused, because collecting it as garbage would take a third of a SORT's time.
type sortMemory struct {
	sortees []sortee
	copies  slab // of elements and weights
}

var sortMemories = sync.Pool{New: func() any { return new(sortMemory) }}

// release keeps the memory for the next SORT, unless it is large.
func (m *sortMemory) release() {
	const mostSortees = 16 << 10
	if cap(m.sortees) > mostSortees {
		return
	}
	clear(m.sortees)
	m.sortees, m.copies = m.sortees[:0], m.copies[:0]
	sortMemories.Put(m)
}

// slab makes many small copies with few allocations.
type slab []byte

// copyOf returns a copy of b, which is never nil.
func (s *slab) copyOf(b []byte) []byte {
	const first, largest = 256, 32 << 10
	if len(b) > first {
		return large.Clone(b, 0)
	}
	if len(b) >= cap(*s)-len(*s) {
		*s = make([]byte, 0, min(2*cap(*s)+first, largest))
	}
	from := len(*s)
	*s = append(*s, b...)
	return (*s)[from:len(*s):len(*s)]
}

// sortee is an element with what it is compared by.
type sortee struct {
	element []byte
	weight  []byte // of alphabetical order; nil: the pattern named nothing
	score   float64
	at      int // its place before, in sortWindow
}

func (s *sorting) parse(c *Ctx, mayStore bool) bool {
	s.count = -1
	for o := c.Options(2); o.Next(); {
		switch {
		case o.Is("ASC"):
			s.desc = false
		case o.Is("DESC"):
			s.desc = true
		case o.Is("ALPHA"):
			s.alpha = true
		case o.Is("LIMIT") && o.Values(2):
			var ok, okToo bool
			if s.start, ok = c.Int(o.Pos - 1); !ok {
				return false
			}
			if s.count, okToo = c.Int(o.Pos); !okToo {
				return false
			}
		case mayStore && o.Is("STORE") && o.Value():
			s.store = c.Args[o.Pos]
		case o.Is("BY") && o.Value():
			s.by = c.Args[o.Pos]
			s.unsorted = s.unsorted || bytes.IndexByte(cString(s.by), '*') < 0
			if bytes.IndexByte(cString(s.by), '*') >= 0 && c.speaksCluster() && !patternInSlot(s.by, c.Args[1]) {
				c.Error(errSortPattern("BY"))
				return false
			}
			if bytes.IndexByte(cString(s.by), '*') >= 0 && !c.mayReadAnyKey() {
				c.Error("ERR BY option of SORT denied due to insufficient ACL permissions.")
				return false
			}
		case o.Is("GET") && o.Value():
			if pattern := c.Args[o.Pos]; c.speaksCluster() && string(pattern) != "#" && !patternInSlot(pattern, c.Args[1]) {
				c.Error(errSortPattern("GET"))
				return false
			}
			if !c.mayReadAnyKey() {
				c.Error("ERR GET option of SORT denied due to insufficient ACL permissions.")
				return false
			}
			s.get = append(s.get, c.Args[o.Pos])
		default:
			c.SyntaxError()
			return false
		}
	}
	return true
}

// cString is b up to the first NUL, where C's string functions stop.
func cString(b []byte) []byte {
	if i := bytes.IndexByte(b, 0); i >= 0 {
		return b[:i]
	}
	return b
}

func sortCommand(c *Ctx, mayStore bool) {
	var s sorting
	if !s.parse(c, mayStore) {
		return
	}
	if !mayStore {
		s.tracker, _ = c.Session.(KeyTracker)
	}
	ref, found := c.LookupRead(c.Args[1])
	if found && !sortable(ref.Type()) {
		c.WrongType()
		return
	}
	if found && s.unsorted && ref.Type() == keyspace.TypeSet && (s.store != nil || c.Script) {
		// A set has no order that a replica would share.
		s.unsorted, s.alpha, s.by = false, true, nil
	}

	s.sortMemory = sortMemories.Get().(*sortMemory)
	defer s.release()
	var all []sortee
	if found {
		if z := ref.ZSet(); z != nil {
			z.Unpack() // as in Redis, SORT leaves it behind so
		}
		all = s.elements(ref)
	}
	if !s.unsorted {
		if !s.weigh(c, all) {
			c.Error("ERR One or more scores can't be converted into double")
			return
		}
	}
	start, end := s.limit(len(all))
	switch {
	case s.unsorted:
		all = all[start:end]
	case end-start > len(all)/4:
		s.common = commonStart(all)
		sortByPrefix(all, s.prefix, s.compare)
		all = all[start:end]
	default:
		all = sortWindow(all, start, end, s.compare)
	}
	if s.store != nil {
		s.storeResult(c, all)
		return
	}
	c.Out.Array(len(all) * max(1, len(s.get)))
	s.each(c, all, func(value []byte, found bool) { c.bulkOrNull(value, found) })
}

func sortable(t keyspace.Type) bool {
	return t == keyspace.TypeList || t == keyspace.TypeSet || t == keyspace.TypeZSet
}

// elements are copies of what the key holds, in its order; in reverse with DESC, which
// is all that DESC means when nothing is sorted.
func (s *sorting) elements(ref keyspace.Ref) []sortee {
	object := ref.Object()
	all := slices.Grow(s.sortees, object.Len())
	add := func(e []byte) bool {
		all = append(all, sortee{element: s.copies.copyOf(e)})
		return true
	}
	switch v := object.(type) {
	case *keyspace.List:
		it := v.Iterate(true)
		for e, ok := it.Next(); ok; e, ok = it.Next() {
			add(e)
		}
	case *keyspace.Set:
		v.Each(add)
	case *keyspace.ZSet:
		v.Each(func(member []byte, _ float64) bool { return add(member) })
	}
	if s.unsorted && s.desc && ref.Type() != keyspace.TypeSet {
		slices.Reverse(all)
	}
	s.sortees = all
	return all
}

// weigh finds what the elements are compared by; false when a number is none.
func (s *sorting) weigh(c *Ctx, all []sortee) bool {
	good := true
	for i := range all {
		e := &all[i]
		weight, found := e.element, true
		if s.by != nil {
			weight, found = s.byPattern(c, s.by, e.element)
		}
		switch {
		case !found:
		case s.alpha:
			if s.store == nil {
				weight = cString(weight) // Redis compares with strcoll, unless it stores the result
			}
			if s.by != nil {
				weight = s.copies.copyOf(weight)
			}
			e.weight = weight
		default:
			var ok bool
			e.score, ok = resp.ParseSortWeight(weight)
			good = good && ok
		}
	}
	return good
}

// commonStart is how many bytes all alphabetical weights share at their start, as in "user:1" and "user:2".
func commonStart(all []sortee) int {
	var common []byte
	for i := range all {
		switch weight := all[i].weight; {
		case weight == nil:
		case common == nil:
			common = weight
		default:
			n := 0
			for n < len(common) && n < len(weight) && common[n] == weight[n] {
				n++
			}
			common = common[:n]
		}
	}
	return len(common)
}

// compare orders two elements as Redis does: equal numbers by the elements' bytes, and text by its bytes.
func (s *sorting) compare(a, b sortee) int {
	var n int
	switch {
	case !s.alpha:
		if n = cmp.Compare(a.score, b.score); n == 0 {
			n = bytes.Compare(a.element, b.element)
		}
	case s.by != nil && (a.weight == nil || b.weight == nil):
		n = cmp.Compare(presence(a.weight), presence(b.weight))
	default:
		n = bytes.Compare(a.weight, b.weight)
	}
	if s.desc {
		return -n
	}
	return n
}

// prefix abbreviates what compare looks at, for sortByPrefix.
func (s *sorting) prefix(e *sortee) uint64 {
	switch {
	case !s.alpha:
		return reversedIf(s.desc, floatPrefix(e.score))
	case e.weight == nil:
		return reversedIf(s.desc, 0)
	}
	return reversedIf(s.desc, bytesPrefix(e.weight[s.common:]))
}

func presence(weight []byte) int {
	if weight == nil {
		return 0
	}
	return 1
}

// limit is what LIMIT asks for of so many elements.
func (s *sorting) limit(elements int) (start, end int) {
	n := int64(elements)
	from := min(max(s.start, 0), n)
	to := n
	if s.count >= 0 {
		to = min(from+min(s.count, n), n)
	}
	return int(from), int(to)
}

// sortWindow returns what is from start to end when all are in order, equal ones as they were. It uses the memory of all.
func sortWindow(all []sortee, start, end int, compare func(a, b sortee) int) []sortee {
	if start == end {
		return nil
	}
	if first := len(all) / 16; start == 0 || end <= first { // that looks at most of them once
		return sortFirst(all, end, compare)[start:]
	}
	for i := range all {
		all[i].at = i
	}
	strictly := func(a, b sortee) int { return cmp.Or(compare(a, b), a.at-b.at) }
	divide(all, start, strictly)
	window := all[start:]
	divide(window, end-start, strictly)
	window = window[:end-start]
	slices.SortFunc(window, strictly)
	return window
}

// divide puts the n elements that come first before the others. No two are equal.
func divide(all []sortee, n int, compare func(a, b sortee) int) {
	for from, to := 0, len(all); from < n && n < to; {
		middle := all[from+rand.IntN(to-from)]
		i, j := from, to-1
		for i <= j {
			for compare(all[i], middle) < 0 {
				i++
			}
			for compare(middle, all[j]) < 0 {
				j--
			}
			if i <= j {
				all[i], all[j] = all[j], all[i]
				i++
				j--
			}
		}
		switch { // up to j they come before those from i on; what is between is in its place
		case n <= j:
			to = j + 1
		case n > i:
			from = i
		default:
			return
		}
	}
}

// sortFirst returns the first k elements of all in order, equal ones as they were. It uses the memory of
// all, and looks at most elements once if k is small.
func sortFirst(all []sortee, k int, compare func(a, b sortee) int) []sortee {
	const spare = 64 // to sort less often
	full := k + max(k, spare)
	if k == 0 {
		return nil
	}
	if full >= len(all) {
		slices.SortStableFunc(all, compare)
		return all[:k]
	}
	best, bounded := all[:0], false
	for _, e := range all {
		if bounded && compare(e, best[k-1]) >= 0 {
			continue
		}
		if best = append(best, e); len(best) == full {
			slices.SortStableFunc(best, compare)
			best, bounded = best[:k], true
		}
	}
	slices.SortStableFunc(best, compare)
	return best[:k]
}

// each calls fn with the result, value by value.
func (s *sorting) each(c *Ctx, all []sortee, fn func(value []byte, found bool)) {
	for i := range all {
		if len(s.get) == 0 {
			fn(all[i].element, true)
		}
		for _, pattern := range s.get {
			fn(s.byPattern(c, pattern, all[i].element))
		}
	}
}

// storeChunk is how many elements one RPUSH of the effects has.
const storeChunk = 1024

// storeResult makes the result a list. Its effects name the elements: the order of
// equal ones need not be what another version would make of it.
func (s *sorting) storeResult(c *Ctx, all []sortee) {
	var values [][]byte
	s.each(c, all, func(value []byte, found bool) {
		if !found {
			value = nil
		}
		values = append(values, s.copies.copyOf(value))
	})
	_, existed := c.LookupWrite(s.store)
	if existed {
		c.db().Delete(s.store)
		c.Effect(wordDEL, s.store)
	}
	if len(values) == 0 {
		if existed {
			c.Changed(EventGeneric, "del", s.store)
		}
		c.Out.Int(0)
		return
	}
	l, _ := c.db().ListForWrite(s.store) // the key is absent
	l.Push(false, values...)
	for chunk := range slices.Chunk(values, storeChunk) {
		c.Effect(append([][]byte{wordRPUSH, s.store}, chunk...)...)
	}
	c.Changed(EventList, "sortstore", s.store)
	c.Out.Int(int64(len(values)))
}

// byPattern looks up what a pattern of BY or GET names for an element: the string
// at the key that the element makes of the pattern, or with "->" a field of the hash
// there; "#" is the element itself. The value is valid until the next change.
func (s *sorting) byPattern(c *Ctx, pattern, element []byte) ([]byte, bool) {
	if string(pattern) == "#" {
		return element, true
	}
	star := bytes.IndexByte(cString(pattern), '*')
	if star < 0 {
		return nil, false
	}
	name, field := pattern, []byte(nil)
	if i := bytes.Index(pattern[star+1:], []byte("->")); i >= 0 && star+1+i+2 < len(pattern) {
		name, field = pattern[:star+1+i], pattern[star+1+i+2:]
	}
	s.key = append(s.key[:0], name[:star]...)
	s.key = large.Append(s.key, element)
	s.key = append(s.key, name[star+1:]...)
	ref, found := c.LookupRead(s.key)
	if s.tracker != nil {
		s.tracker.TrackKey(s.key)
	}
	switch {
	case !found:
		return nil, false
	case field != nil:
		return c.live(ref.Hash()).Get(field) // deleting one that is due would move the values found so far
	case ref.Type() != keyspace.TypeString:
		return nil, false
	}
	return ref.Str(), true
}
