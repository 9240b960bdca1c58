// Package leftout keeps account of what an import leaves out because Redoubt has no equivalent,
// and adapts the requests that follow, so that all other keys end up as they are at the source.
//
// It holds the name of every such key, unless it is Bounded.
package leftout

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/redoubtdb/redoubt/data/rdb"
)

// List is what was left out of one source. The zero List is empty; it is safe for concurrent
// use. A nil *List leaves out nothing: it answers with an *rdb.UnsupportedError instead.
type List struct {
	mu    sync.Mutex
	kinds map[string]*kind // by rdb.Skipped.What
	// absent are the keys that the source has and the target has not, by database.
	absent   map[int]map[string]value
	overflow *overflow // nil: all keys are held
}

type kind struct {
	requests int
	keyless  bool           // some of it belongs to no key
	partly   map[place]bool // keys that came without it, by their names of then

	// Counts of keys, in a Bounded List.
	held                      map[bool]int // by rdb.Skipped.Kept
	storedWhole, storedPartly int
}

type place struct {
	db  int
	key string
}

// value is what is known of an absent key.
type value struct {
	kind     *kind
	expireAt int64 // Unix milliseconds; 0: never
}

// Add notes something of a file. It suits rdb.LoadOptions.Skip.
func (l *List) Add(s rdb.Skipped) error {
	if l == nil {
		return &rdb.UnsupportedError{Skipped: s}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.overflow != nil {
		return l.addBounded(s)
	}
	l.add(s)
	return nil
}

func (l *List) add(s rdb.Skipped) *kind {
	if l.kinds == nil {
		l.kinds, l.absent = map[string]*kind{}, map[int]map[string]value{}
	}
	k := l.kinds[s.What]
	if k == nil {
		k = &kind{partly: map[place]bool{}, held: map[bool]int{}}
		l.kinds[s.What] = k
	}
	switch _, known := l.absent[s.DB][string(s.Key)]; {
	case s.Key == nil:
		k.keyless = true
	case s.Kept:
		k.partly[place{s.DB, string(s.Key)}] = true
	case !known:
		l.put(s.DB, s.Key, value{k, s.ExpireAt})
	}
	return k
}

func (l *List) put(db int, key []byte, v value) {
	if l.absent[db] == nil {
		l.absent[db] = map[string]value{}
	}
	l.absent[db][string(key)] = v
}

// read calls fn under the lock, unless there is no list.
func (l *List) read(fn func()) {
	if l != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		fn()
	}
}

// Has reports whether a key, or a part of it, was left out.
func (l *List) Has(db int, key string) (has bool) {
	l.read(func() {
		_, has = l.absent[db][key]
		for _, k := range l.kinds {
			has = has || k.partly[place{db, key}]
		}
	})
	return has
}

// Keys is how many keys of a database the target lacks at most. A key that goes with its last
// element, by a request that is left out, is still counted.
func (l *List) Keys(db int) (n int) {
	l.read(func() { n = len(l.absent[db]) })
	return n
}

// Count is the number of keys and other things that are left out.
func (l *List) Count() (n int) {
	l.read(func() {
		for _, keys := range l.absent {
			n += len(keys)
		}
		for _, k := range l.kinds {
			if n += len(k.partly); k.keyless {
				n++
			}
		}
	})
	return n
}

// named is how many keys of a kind Lines names.
const named = 20

// Lines has a printable line for each kind: what it is, how much, and in which keys.
func (l *List) Lines() (lines []string) {
	l.read(func() {
		whole := map[*kind][]place{}
		for db, keys := range l.absent {
			for key, v := range keys {
				whole[v.kind] = append(whole[v.kind], place{db, key})
			}
		}
		for _, what := range slices.Sorted(maps.Keys(l.kinds)) {
			lines = append(lines, l.kinds[what].line(what, whole[l.kinds[what]]))
		}
	})
	return lines
}

func (k *kind) line(what string, whole []place) string {
	var parts []string
	switch {
	case len(whole) > 0:
		parts = append(parts, listed(whole, k.storedWhole))
	case len(k.partly) > 0:
		parts = append(parts, "partially imported: "+listed(slices.Collect(maps.Keys(k.partly)), k.storedPartly))
	case !k.keyless:
		parts = append(parts, "only keys that were deleted or replaced later")
	}
	if k.requests > 0 {
		parts = append(parts, counted(k.requests, "request"))
	}
	if len(parts) == 0 {
		return what
	}
	return what + ": " + strings.Join(parts, ", ")
}

// listed names some of the keys, and counts them with a number of others.
func listed(keys []place, others int) string {
	slices.SortFunc(keys, func(a, b place) int { return cmp.Or(cmp.Compare(a.db, b.db), cmp.Compare(a.key, b.key)) })
	var names []string
	for _, p := range keys[:min(len(keys), named)] {
		name := fmt.Sprintf("%.100q", p.key)
		if p.db != 0 {
			name += fmt.Sprintf(" in database %d", p.db)
		}
		names = append(names, name)
	}
	total := len(keys) + others
	if total > len(names) {
		names = append(names, fmt.Sprintf("and %d more", total-len(names)))
	}
	return fmt.Sprintf("%s (%s)", counted(total, "key"), strings.Join(names, ", "))
}

func counted(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}
