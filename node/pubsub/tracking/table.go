package tracking

import (
	"maps"
	"slices"
	"strings"
)

// Nobody is whoever changes a key when no client does.
const Nobody = 0

// Table records which clients must be told that a key has changed. It knows clients by ID, and may name some that
// have disconnected. The zero value is empty. It is not safe for concurrent use.
type Table struct {
	keys     map[string]*readers
	items    int
	prefixes map[string]*prefix
	changed  bool // some prefix has gathered something
}

// readers are the clients that have read a key. Most often there are few.
type readers struct {
	few  []int64
	many map[int64]struct{} // in the place of few when there are more
}

const fewReaders = 16

func (r *readers) add(client int64) (added bool) {
	if r.many != nil {
		_, there := r.many[client]
		r.many[client] = struct{}{}
		return !there
	}
	if slices.Contains(r.few, client) {
		return false
	}
	if r.few = append(r.few, client); len(r.few) > fewReaders {
		r.many = map[int64]struct{}{}
		for _, c := range r.few {
			r.many[c] = struct{}{}
		}
		r.few = nil
	}
	return true
}

func (r *readers) all() []int64 {
	if r.many != nil {
		return slices.Collect(maps.Keys(r.many))
	}
	return r.few
}

// prefix is who hears of keys that begin with it, and which have changed, by whom last.
type prefix struct {
	clients map[int64]struct{}
	changed map[string]int64
}

// Read says that a client has read a key.
func (t *Table) Read(client int64, key []byte) {
	r := t.keys[string(key)]
	if r == nil {
		if t.keys == nil {
			t.keys = map[string]*readers{}
		}
		r = &readers{}
		t.keys[string(key)] = r
	}
	if r.add(client) {
		t.items++
	}
}

// Changed says that a client, or Nobody, has changed a key. It returns who has read it since it changed last.
func (t *Table) Changed(key []byte, by int64) []int64 {
	for name, p := range t.prefixes {
		if strings.HasPrefix(string(key), name) {
			p.changed[string(key)] = by
			t.changed = true
		}
	}
	return t.forget(string(key))
}

func (t *Table) forget(key string) []int64 {
	r := t.keys[key]
	if r == nil {
		return nil
	}
	delete(t.keys, key)
	all := r.all()
	t.items -= len(all)
	return all
}

// Drop forgets any one key that was read, and returns who did.
func (t *Table) Drop() (key string, readers []int64) {
	for key := range t.keys {
		return key, t.forget(key)
	}
	return "", nil
}

// Forget forgets all that was read.
func (t *Table) Forget() { t.keys, t.items = nil, 0 }

// Follow lets a client hear of keys with a prefix.
func (t *Table) Follow(client int64, name string) {
	p := t.prefixes[name]
	if p == nil {
		if t.prefixes == nil {
			t.prefixes = map[string]*prefix{}
		}
		p = &prefix{clients: map[int64]struct{}{}, changed: map[string]int64{}}
		t.prefixes[name] = p
	}
	p.clients[client] = struct{}{}
}

// Unfollow takes Follow back.
func (t *Table) Unfollow(client int64, name string) {
	if p := t.prefixes[name]; p != nil {
		if delete(p.clients, client); len(p.clients) == 0 {
			delete(t.prefixes, name)
		}
	}
}

// Change is keys of a prefix that have changed.
type Change struct {
	Clients []int64 // who hears of it
	keys    map[string]int64
}

// Keys are those that have changed, in order, but for those that a client has changed last.
func (c *Change) Keys(but int64) []string {
	var all []string
	for key, by := range c.keys {
		if but == Nobody || by != but {
			all = append(all, key)
		}
	}
	slices.Sort(all)
	return all
}

// Take returns what has gathered, by prefixes in order.
func (t *Table) Take() []Change {
	if !t.changed {
		return nil
	}
	t.changed = false
	var all []Change
	for _, name := range slices.Sorted(maps.Keys(t.prefixes)) {
		if p := t.prefixes[name]; len(p.changed) > 0 {
			all = append(all, Change{slices.Sorted(maps.Keys(p.clients)), p.changed})
			p.changed = map[string]int64{}
		}
	}
	return all
}

// Size is how many keys are remembered, with how many readers together, and how many prefixes.
func (t *Table) Size() (keys, items, prefixes int) { return len(t.keys), t.items, len(t.prefixes) }
