// Package pubsub knows who listens to which channels. It sends nothing: whom a message is for is
// its whole answer.
//
// There are channels, patterns of channels, and shard channels, which have a space of names of
// their own and no patterns. A listener is whatever the owner of a Table takes for one. Nothing is
// kept of a name that nobody listens to.
package pubsub

import (
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
)

// Kind is what a subscription names.
type Kind uint8

// The kinds.
const (
	Channel Kind = iota
	Pattern
	Shard
	kinds
)

// nameMemory is about what a subscription takes beside its name, on both of its sides.
const nameMemory = 160

// Table is the subscriptions of listeners of type L. The zero value is empty. It is for one
// goroutine at a time.
type Table[L comparable] struct {
	// Changed, if set, is called when a name gets its first listener or loses its last one.
	Changed func(k Kind, name string, has bool)

	names [kinds]map[string][]L // slices, because every message walks one
	of    map[L]*subscriptions
}

// subscriptions are those of one listener.
type subscriptions struct {
	names  [kinds]map[string]int // the listener's index among those of the name
	memory int64
}

// Len is the number of those who listen to something.
func (t *Table[L]) Len() int { return len(t.of) }

// Subscribe lets l hear of a name; false: it did already.
func (t *Table[L]) Subscribe(l L, k Kind, name string) bool {
	s := t.of[l]
	if s == nil {
		if t.of == nil {
			t.of = map[L]*subscriptions{}
		}
		s = &subscriptions{}
		t.of[l] = s
	}
	if _, there := s.names[k][name]; there {
		return false
	}
	if s.names[k] == nil {
		s.names[k] = map[string]int{}
	}
	s.names[k][name] = len(t.names[k][name])
	s.memory += nameMemory + int64(len(name))
	if t.names[k] == nil {
		t.names[k] = map[string][]L{}
	}
	if t.names[k][name] = append(t.names[k][name], l); len(t.names[k][name]) == 1 {
		t.changed(k, name, true)
	}
	return true
}

// Unsubscribe takes Subscribe back; false: l did not listen.
func (t *Table[L]) Unsubscribe(l L, k Kind, name string) bool {
	s := t.of[l]
	if s == nil {
		return false
	}
	at, there := s.names[k][name]
	if !there {
		return false
	}
	delete(s.names[k], name)
	s.memory -= nameMemory + int64(len(name))
	t.removeListener(k, name, at)
	if t.total(l) == 0 {
		delete(t.of, l)
	}
	return true
}

// removeListener replaces the name's listener at an index by its last one.
func (t *Table[L]) removeListener(k Kind, name string, at int) {
	listeners := t.names[k][name]
	last := len(listeners) - 1
	if last == 0 {
		delete(t.names[k], name)
		t.changed(k, name, false)
		return
	}
	if moved := listeners[last]; at != last {
		listeners[at], t.of[moved].names[k][name] = moved, at
	}
	t.names[k][name] = slices.Delete(listeners, last, last+1)
}

func (t *Table[L]) changed(k Kind, name string, has bool) {
	if t.Changed != nil {
		t.Changed(k, name, has)
	}
}

// Forget ends up to most subscriptions of l, and reports whether it has none left.
func (t *Table[L]) Forget(l L, most int) (done bool) {
	for k := range kinds {
		for t.Count(l, k) > 0 {
			for name := range t.of[l].names[k] {
				if most == 0 {
					return false
				}
				t.Unsubscribe(l, k, name)
				most--
				break
			}
		}
	}
	return true
}

func (t *Table[L]) total(l L) int {
	return t.Count(l, Channel) + t.Count(l, Pattern) + t.Count(l, Shard)
}

// Listens tells whether l has any subscription.
func (t *Table[L]) Listens(l L) bool { return t.of[l] != nil }

// Count is how many subscriptions of a kind l has.
func (t *Table[L]) Count(l L, k Kind) int {
	if s := t.of[l]; s != nil {
		return len(s.names[k])
	}
	return 0
}

// Memory is about what the subscriptions of l take.
func (t *Table[L]) Memory(l L) int64 {
	if s := t.of[l]; s != nil {
		return s.memory
	}
	return 0
}

// Of are the names that l listens to, in order.
func (t *Table[L]) Of(l L, k Kind) []string {
	if s := t.of[l]; s != nil {
		return slices.Sorted(maps.Keys(s.names[k]))
	}
	return nil
}

// Names is how many names of a kind somebody listens to.
func (t *Table[L]) Names(k Kind) int { return len(t.names[k]) }

// Matching are the names of a kind that somebody listens to and that match a pattern, in order; nil: all.
func (t *Table[L]) Matching(k Kind, pattern []byte) []string {
	var all []string
	for name := range t.names[k] {
		if pattern == nil || command.Match(pattern, []byte(name), false) {
			all = append(all, name)
		}
	}
	slices.Sort(all)
	return all
}

// Listeners is how many listen to a name.
func (t *Table[L]) Listeners(k Kind, name []byte) int { return len(t.names[k][string(name)]) }

// EachListener calls fn for whoever listens to a name. fn must not change the table.
func (t *Table[L]) EachListener(k Kind, name []byte, fn func(L)) {
	for _, l := range t.names[k][string(name)] {
		fn(l)
	}
}

// EachPattern calls fn for each pattern that a channel matches and whoever listens to it.
func (t *Table[L]) EachPattern(channel []byte, fn func(pattern string, l L)) {
	for pattern, listeners := range t.names[Pattern] {
		if !command.Match([]byte(pattern), channel, false) {
			continue
		}
		for _, l := range listeners {
			fn(pattern, l)
		}
	}
}
