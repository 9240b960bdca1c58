package command

import (
	"cmp"
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
)

// sortByPrefix has the result of slices.SortStableFunc. An item's prefix abbreviates its sort key: an item
// with a lower prefix must sort first, and equal items must have equal prefixes.
//
// It sorts plain integers, each a prefix with the item's index in its low bits, and calls compare only
// where the remaining bits are equal. Each item moves once.
func sortByPrefix[T any](items []T, prefix func(*T) uint64, compare func(a, b T) int) {
	var few [128]uint64
	order := slices.Grow(few[:0], len(items))[:len(items)]
	index := uint64(1)<<bits.Len(uint(len(items))) - 1
	for i := range items {
		order[i] = prefix(&items[i])&^index | uint64(i)
	}
	slices.Sort(order)
	for from, to := 0, 0; from < len(order); from = to {
		for tied := order[from] &^ index; to < len(order) && order[to]&^index == tied; to++ {
			order[to] &= index
		}
		if to-from > 1 {
			slices.SortFunc(order[from:to], func(a, b uint64) int { return cmp.Or(compare(items[a], items[b]), cmp.Compare(a, b)) })
		}
	}
	permute(items, order)
}

// permute moves item order[i] to position i, cycle by cycle. It overwrites order.
func permute[T any](items []T, order []uint64) {
	for start := range uint64(len(items)) {
		if order[start] == start {
			continue
		}
		first, at := items[start], start
		for next := order[at]; next != start; at, next = next, order[next] {
			items[at], order[at] = items[next], at
		}
		items[at], order[at] = first, at
	}
}

// floatPrefix maps numbers to prefixes in the order of cmp.Compare.
func floatPrefix(f float64) uint64 {
	switch {
	case f >= 0:
		return math.Float64bits(f) | 1<<63
	case f < 0:
		return ^math.Float64bits(f)
	}
	return 0 // NaN
}

// bytesPrefix maps strings to prefixes in the order of bytes.Compare.
func bytesPrefix(b []byte) uint64 {
	if len(b) >= 8 {
		return binary.BigEndian.Uint64(b)
	}
	var prefix uint64
	for i, c := range b {
		prefix |= uint64(c) << (56 - 8*uint(i))
	}
	return prefix
}

// reversedIf returns the prefix for a descending order, if that is asked for.
func reversedIf(descending bool, prefix uint64) uint64 {
	if descending {
		return ^prefix
	}
	return prefix
}
