package keyspace

import "math"

// never is later than any expiry.
const never int64 = math.MaxInt64

// minTree is an array of times that finds its earliest in logarithmic time. Node i has the minimum of nodes
// 2i and 2i+1, and the second half of the nodes are the leaves. The zero value has no leaves.
type minTree []int64

func (t minTree) leaves() int { return len(t) / 2 }

// earliest returns the minimum of all leaves.
func (t minTree) earliest() int64 {
	if len(t) == 0 {
		return never
	}
	return t[1]
}

// earliestLeaf returns a leaf that has the minimum.
func (t minTree) earliestLeaf() int {
	i := 1
	for i < t.leaves() {
		if i *= 2; t[i+1] < t[i] {
			i++
		}
	}
	return i - t.leaves()
}

// lower sets a leaf to at, unless it is earlier already.
func (t minTree) lower(leaf int, at int64) {
	for i := t.leaves() + leaf; i > 0 && at < t[i]; i /= 2 {
		t[i] = at
	}
}

func (t minTree) set(leaf int, at int64) {
	i := t.leaves() + leaf
	for t[i] = at; i > 1; i /= 2 {
		t[i/2] = min(t[i], t[i^1])
	}
}

// leaf returns the time of a leaf, or never if the tree is too small to have it.
func (t minTree) leaf(i int) int64 {
	if i >= t.leaves() {
		return never
	}
	return t[t.leaves()+i]
}

// newMinTree returns a tree of n leaves, which must be a power of two.
func newMinTree(n int, leaf func(int) int64) minTree {
	t := make(minTree, 2*n)
	for i := range n {
		t[n+i] = leaf(i)
	}
	for i := n - 1; i > 0; i-- {
		t[i] = min(t[2*i], t[2*i+1])
	}
	return t
}
