package index

import (
	"math"
	"slices"
	"sort"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redoubtdb/redoubt/data/search/schema"
)

// valueDistance is the distance in words between two values of a JSON field, as in Redis.
const valueDistance = 100

// maxPositions bounds the memory of a query that repeats a word which a document repeats too.
const maxPositions = 8 << 20

// positions returns where a document has the words of each clause, and omits the clauses that it has no word of.
// Its TEXT fields count as one text without stop words.
func (m *Matches) positions(d *Doc, clauses []clause) [][]int {
	lists, position, count := make([][]int, len(clauses)), 0, 0
	next := 0 // the first field that is not yet counted
	for _, f := range m.leaves.fields {
		for ; next < f.Number; next++ {
			if m.view.fields[next].Type == schema.Text {
				position += len(d.values[next].terms)
			}
		}
		next++
		v := &d.values[f.Number]
		if f.Type != schema.Text || !v.lives(m.view.now) || !m.runner.Spend(visitWork+len(clauses)+len(v.terms)/16) {
			continue
		}
		for _, term := range v.terms {
			if position++; term == gap {
				position += valueDistance - 2
			}
			for _, u := range f.usesOf(term) {
				if !m.runner.Spend(1 + len(clauses)/16) {
					return nil
				}
				i := slices.IndexFunc(clauses, func(c clause) bool { return c.first <= u.leaf && u.leaf < c.end })
				if i >= 0 && m.leaves.all[u.leaf].guard.admits(d.id) {
					lists[i] = append(lists[i], position)
				}
				if count++; count > maxPositions {
					m.runner.Fail(schema.Replyf("ERR the words of a query may occur %d times in a document when their positions count", maxPositions))
				}
			}
		}
	}
	return slices.DeleteFunc(lists, func(list []int) bool { return list == nil })
}

// near returns the documents in which the words of some clauses have at most slop other words between them.
func (m *Matches) near(docs *roaring.Bitmap, clauses []clause, slop int, inOrder bool) *roaring.Bitmap {
	return m.filter(docs, func(d *Doc) bool {
		lists := m.positions(d, clauses)
		if len(lists) < 2 {
			return true
		}
		for m.runner.Spend(len(lists)) {
			if inOrder && !putInOrder(lists) {
				break
			}
			first, last := 0, 0
			for i, list := range lists {
				if last = max(last, list[0]); list[0] < lists[first][0] {
					first = i
				}
			}
			if width := last - lists[first][0]; width-(len(lists)-1) <= slop && (width > 0 || inOrder) {
				return true
			}
			if lists[first] = lists[first][1:]; len(lists[first]) == 0 {
				break
			}
		}
		return false
	})
}

// putInOrder drops positions until no list begins before the previous one. It reports false if one runs out.
func putInOrder(lists [][]int) bool {
	for i := 1; i < len(lists); i++ {
		at, _ := slices.BinarySearch(lists[i], lists[i-1][0])
		if lists[i] = lists[i][at:]; len(lists[i]) == 0 {
			return false
		}
	}
	return true
}

// spread is what TFIDF and BM25 divide a score by. The query's top clauses are taken in pairs, and it is the Euclidean
// norm of the pairs' least distances in the document. found are the document's leaves, in ascending order.
func (m *Matches) spread(d *Doc, found []int) float64 {
	clauses := m.root.children
	if !m.root.intersection {
		clauses = m.root.matching(found)
	}
	if m.runner.Spend(len(m.root.children)); len(clauses) < 2 {
		return 1
	}
	squares := 0
	for lists := m.positions(d, clauses); len(lists) >= 2; lists = lists[2:] {
		distance := leastDistance(lists[0], lists[1])
		squares += distance * distance
	}
	if squares == 0 {
		return float64(len(clauses) - 1)
	}
	return math.Floor(math.Sqrt(float64(squares)))
}

// own returns the clause's part of some leaves, which are in ascending order.
func (c clause) own(leaves []int) []int {
	return leaves[sort.SearchInts(leaves, c.first):sort.SearchInts(leaves, c.end)]
}

// matching returns the alternatives of a union that have any of some leaves.
func (c clause) matching(leaves []int) (matching []clause) {
	for _, child := range c.children {
		if len(child.own(leaves)) > 0 {
			matching = append(matching, child)
		}
	}
	if c.children == nil {
		for _, leaf := range c.own(leaves) {
			matching = append(matching, clause{first: leaf, end: leaf + 1})
		}
	}
	return matching
}

func leastDistance(a, b []int) int {
	least := math.MaxInt
	for len(a) > 0 && len(b) > 0 {
		if a[0] > b[0] {
			a, b = b, a
		}
		least, a = min(least, b[0]-a[0]), a[1:]
	}
	return least
}
