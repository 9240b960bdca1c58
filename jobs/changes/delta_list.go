package changes

import (
	"bytes"
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
)

// Splice deletes elements of a list at an index, and inserts others in their place.
type Splice struct {
	At     int     `json:"at"`
	Delete int     `json:"delete,omitempty"`
	Insert []Bytes `json:"insert,omitempty"`
}

// listDiff is the diff of an effect on the list at key.
func listDiff(name string, args [][]byte, key []byte, before *keyspace.List) diff {
	n := before.Len()
	// splices is called with the list after the effect.
	var splices func(after *keyspace.List) []Splice
	switch name {
	case "lpush", "lpushx", "rpush", "rpushx":
		splices = func(l *keyspace.List) []Splice { return []Splice{pushed(l, name[0] == 'l', l.Len()-n)} }
	case "lpop", "rpop":
		splices = func(l *keyspace.List) []Splice { return []Splice{popped(n, name == "lpop", n-l.Len())} }
	case "lmove":
		splices = func(l *keyspace.List) (all []Splice) {
			if bytes.Equal(key, args[1]) {
				all = append(all, popped(n, command.EqualFold(args[3], "LEFT"), 1))
			}
			if bytes.Equal(key, args[2]) {
				all = append(all, pushed(l, command.EqualFold(args[4], "LEFT"), 1))
			}
			return all
		}
	case "lset":
		splices = func(*keyspace.List) []Splice {
			return []Splice{{At: index(args[2], n), Delete: 1, Insert: []Bytes{clone(args[3])}}}
		}
	case "linsert":
		at := 0
		before.Search(args[3], true, 0, func(i int) bool { at = i; return false })
		if command.EqualFold(args[2], "AFTER") {
			at++
		}
		splices = func(*keyspace.List) []Splice { return []Splice{{At: at, Insert: []Bytes{clone(args[4])}}} }
	case "lrem":
		all := removals(before, number(args[2]), args[3])
		splices = func(*keyspace.List) []Splice { return all }
	case "ltrim":
		splices = func(l *keyspace.List) []Splice {
			first := index(args[2], n)
			all := []Splice{{At: 0, Delete: first}, {At: l.Len(), Delete: n - first - l.Len()}}
			return slices.DeleteFunc(all, func(s Splice) bool { return s.Delete == 0 })
		}
	default:
		return nil
	}
	return func(e *Edit, after keyspace.Ref) bool {
		e.Splices = splices(after.List())
		want := n
		for _, s := range e.Splices {
			want += len(s.Insert) - s.Delete
		}
		return want == e.Length
	}
}

// index resolves an argument that counts from the end of a list of n elements if it is negative.
func index(arg []byte, n int) int {
	i := number(arg)
	if i < 0 {
		i += n
	}
	return max(i, 0)
}

// pushed is the splice that added the count elements at one end of l.
func pushed(l *keyspace.List, front bool, count int) Splice {
	s := Splice{Insert: make([]Bytes, count)}
	it := l.Iterate(front)
	for i := range s.Insert {
		element, _ := it.Next()
		s.Insert[i] = clone(element)
	}
	if !front {
		s.At = l.Len() - count
		slices.Reverse(s.Insert)
	}
	return s
}

// popped is the splice that removes count elements from one end of a list of n.
func popped(n int, front bool, count int) Splice {
	if front {
		return Splice{Delete: count}
	}
	return Splice{At: n - count, Delete: count}
}

// removals are the splices of LREM. They run from the end of the list, so that each index is that of the list before.
func removals(l *keyspace.List, count int, element []byte) (all []Splice) {
	var found []int
	l.Search(element, count >= 0, 0, func(i int) bool {
		found = append(found, i)
		return len(found) != count && len(found) != -count
	})
	slices.Sort(found)
	for _, i := range slices.Backward(found) {
		if last := len(all) - 1; last >= 0 && all[last].At == i+1 {
			all[last] = Splice{At: i, Delete: all[last].Delete + 1}
		} else {
			all = append(all, Splice{At: i, Delete: 1})
		}
	}
	return all
}
