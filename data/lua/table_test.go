package lua

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func run(t *testing.T, body func(*Thread)) {
	t.Helper()
	if err := NewVM(1<<26).Run(nil, body); err != nil {
		t.Fatal(err)
	}
}

func randomKey(r *rand.Rand) Value {
	switch r.IntN(8) {
	case 0:
		return Number(float64(r.IntN(40)) - 7.5)
	case 1:
		return Bool(r.IntN(2) == 0)
	case 2, 3:
		return String(fmt.Sprint("k", r.IntN(40)))
	}
	return Int(r.IntN(70) - 3)
}

func show(v Value) string { return fmt.Sprint(v.Type(), v.Truthy(), v.Text()) }

// A table holds what a map holds, traverses each entry once, and has a border as its length.
func TestTableAgainstMap(t *testing.T) {
	for seed := range uint64(200) {
		r, model := rand.New(rand.NewPCG(seed, 1)), map[string]string{}
		run(t, func(l *Thread) {
			table := l.NewTable(r.IntN(5), r.IntN(5))
			for step := range 300 {
				key, value := randomKey(r), Int(step)
				if model[show(key)] = show(value); r.IntN(3) == 0 {
					value = Nil
					delete(model, show(key))
				}
				table.Set(l, key, value)
				seen := 0
				for k, v := table.Next(l, Nil); !k.IsNil(); k, v = table.Next(l, k) {
					if seen++; step%20 == 0 && (model[show(k)] != show(v) || table.Get(k) != v) {
						t.Fatalf("seed %d, step %d: %s is %s", seed, step, show(k), show(v))
					}
				}
				n := table.Len()
				if seen != len(model) || n > 0 && table.GetInt(n).IsNil() || !table.GetInt(n+1).IsNil() {
					t.Fatalf("seed %d, step %d: %d entries of %d, length %d", seed, step, seen, len(model), n)
				}
			}
		})
	}
}

// layout is everything about a table that decides its order and its length, now and later.
func layout(t *Table) (parts []string) {
	parts = append(parts, fmt.Sprint(len(t.array), t.lastFree))
	for _, n := range t.nodes {
		parts = append(parts, fmt.Sprint(show(n.key), show(n.value), n.next))
	}
	return parts
}

// The shortcuts for decoders give the layout of assignments one by one.
func TestPoppedTablesEqualAssignedOnes(t *testing.T) {
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 2))
		run(t, func(l *Thread) {
			n, pairs, list := r.IntN(40), l.NewTable(0, 0), l.NewTable(0, 0)
			for i := range n {
				key := String(fmt.Sprint(r.IntN(5000)))
				pairs.Set(l, key, Int(i))
				l.Return(key, Int(i))
			}
			if got, want := layout(l.PopPairs(n)), layout(pairs); !slices.Equal(got, want) {
				t.Fatalf("seed %d: pairs %q, want %q", seed, got, want)
			}
			for i := range n {
				list.SetInt(l, i+1, True)
				l.Push(True)
			}
			if got, want := layout(l.PopList(n)), layout(list); !slices.Equal(got, want) || l.Top() != 0 {
				t.Fatalf("seed %d: list %q, want %q", seed, got, want)
			}
		})
	}
}
