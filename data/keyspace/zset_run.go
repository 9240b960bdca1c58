package keyspace

import (
	"bytes"
	"slices"
)

// zRun makes the tree of a sorted set from its members, in linear time as long as they
// come in order, up or down.
type zRun struct {
	leaves []*zNode // all but the last are full
	down   bool
	n      int
	last   *zrecord
	score  float64    // of last
	others []*zrecord // that came after one that was out of order
}

func (r *zRun) add(score float64, m *zrecord) {
	if len(r.others) > 0 || !r.follows(score, m) {
		r.others = append(r.others, m)
		return
	}
	if r.n%zFan == 0 {
		r.leaves = append(r.leaves, new(zNode))
	}
	leaf := r.leaves[len(r.leaves)-1]
	leaf.set(leaf.n, score, m)
	leaf.n++
	r.n++
	r.last, r.score = m, score
}

// follows reports whether a member comes next in the order; the second one decides which
// order that is.
func (r *zRun) follows(score float64, m *zrecord) bool {
	if r.n == 0 {
		return true
	}
	down := score < r.score || score == r.score && bytes.Compare(m.keyBytes(), r.last.keyBytes()) < 0
	if r.n == 1 {
		r.down = down
	}
	return down == r.down
}

// build puts all members into an empty tree.
func (r *zRun) build(t *zTree) {
	if r.down {
		slices.Reverse(r.leaves)
		for _, leaf := range r.leaves {
			slices.Reverse(leaf.scores[:leaf.n])
			slices.Reverse(leaf.records[:leaf.n])
		}
	}
	t.leaves = len(r.leaves)
	level := r.leaves
	for len(level) > 1 {
		var above []*zNode
		for i, n := range level {
			if i%zFan == 0 {
				above = append(above, t.newNode(true))
			}
			parent := above[len(above)-1]
			parent.n++
			parent.adopt(parent.n-1, n)
		}
		level = above
	}
	if len(level) == 1 {
		t.root = level[0]
	}
	for _, m := range r.others {
		t.insert(nil, scoreOf(m), m)
	}
	*r = zRun{}
}
