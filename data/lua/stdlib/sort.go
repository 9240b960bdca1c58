package stdlib

import "github.com/redoubtdb/redoubt/data/lua"

// sorter is a quicksort with the median of three as its pivot. The sort is not stable, so a program
// sees the order of its comparisons and swaps: they are those of Lua 5.1.
type sorter struct {
	l     *lua.Thread
	t     *lua.Table
	order lua.Value // nil: the operator <
}

func sort(l *lua.Thread) int {
	s := sorter{l: l, t: l.CheckTable(1)}
	n := s.t.Len()
	if !l.Arg(2).IsNil() {
		s.order = l.CheckFunction(2)
	}
	s.sort(1, n)
	return 0
}

func (s *sorter) less(a, b lua.Value) bool {
	if s.order.IsNil() {
		s.l.Work(4)
		return s.l.Less(a, b)
	}
	return s.l.Call1(s.order, a, b).Truthy()
}

// swap stores a, which was read at i, and b, which was read at j, in each other's place.
func (s *sorter) swap(i, j int, a, b lua.Value) {
	s.t.SetInt(s.l, i, b)
	s.t.SetInt(s.l, j, a)
}

// orderMiddle puts the element mid in order with the elements low and high. It reads mid only once,
// which a comparison that changes the table can observe.
func (s *sorter) orderMiddle(low, mid, high int) {
	m := s.t.GetInt(mid)
	if first := s.t.GetInt(low); s.less(m, first) {
		s.swap(mid, low, m, first)
	} else if last := s.t.GetInt(high); s.less(last, m) {
		s.swap(mid, high, m, last)
	}
}

// sort sorts the elements low to high. It recurses only into the smaller part.
func (s *sorter) sort(low, high int) {
	for low < high {
		if first, last := s.t.GetInt(low), s.t.GetInt(high); s.less(last, first) {
			s.swap(low, high, first, last)
		}
		if high-low == 1 {
			return
		}
		mid := (low + high) / 2
		if s.orderMiddle(low, mid, high); high-low == 2 {
			return
		}
		if pivot := s.partition(low, mid, high); pivot-low < high-pivot {
			s.sort(low, pivot-1)
			low = pivot + 1
		} else {
			s.sort(pivot+1, high)
			high = pivot - 1
		}
	}
}

// partition moves the element mid to its final place, which it returns. The elements low and high
// are on the right sides of it already, and stop the scans unless the order is inconsistent.
func (s *sorter) partition(low, mid, high int) int {
	pivot := s.t.GetInt(mid)
	s.swap(mid, high-1, pivot, s.t.GetInt(high-1))
	for i, j := low+1, high-2; ; i, j = i+1, j-1 {
		a := s.t.GetInt(i)
		for ; s.less(a, pivot); a = s.t.GetInt(i) {
			s.checkOrder(i <= high)
			i++
		}
		b := s.t.GetInt(j)
		for ; s.less(pivot, b); b = s.t.GetInt(j) {
			s.checkOrder(j >= low)
			j--
		}
		if j < i {
			s.swap(high-1, i, s.t.GetInt(high-1), s.t.GetInt(i))
			return i
		}
		s.swap(i, j, a, b)
	}
}

func (s *sorter) checkOrder(consistent bool) {
	if !consistent {
		s.l.Errorf("invalid order function for sorting")
	}
}
