// Package query parses the query language of FT.SEARCH and FT.AGGREGATE into a tree.
//
// It knows no index: field names are checked when the tree is evaluated. Parameters are
// substituted while parsing, and never read as syntax. Errors are replies.
package query

import (
	"github.com/redoubtdb/redoubt/data/search/text"
	"github.com/redoubtdb/redoubt/data/search/vector"
)

// Limits of a query.
const (
	// MaxLength bounds the bytes of a query, and separately those of the parameters that it uses as words, tags or numbers.
	MaxLength = 128 << 10
	// MaxDepth bounds the nesting of parentheses and operators. RedisVL nests one level for each alternative.
	MaxDepth = 1024
	// maxHeight bounds the nodes on a path from the root, because each keeps a set of documents during the evaluation.
	maxHeight = 4 * keptDepth
	// keptDepth is the nesting beyond which ((a|b)|c) is read as a|b|c. Some scorers see a difference.
	keptDepth = 64
	// MaxTerms bounds the words, tags and other conditions.
	MaxTerms = 10_000
)

// Query is a parsed query.
type Query struct {
	Root Node
	KNN  *KNN // nil: all documents that match Root

	source   source
	rewrites []func(Node) Node
}

// source is the arguments of Parse.
type source struct {
	text    string
	params  map[string]string
	dialect int
}

// Rewrite changes the root, also in the results of Split.
func (q *Query) Rewrite(change func(root Node) Node) {
	q.Root, q.rewrites = change(q.Root), append(q.rewrites, change)
}

// Split returns the query with its words divided as those of an index are.
func (q *Query) Split(sep *text.Separators) (*Query, error) {
	if sep == nil {
		return q, nil
	}
	split, err := q.source.parse(sep)
	if err != nil {
		return q, err
	}
	for _, change := range q.rewrites {
		split.Rewrite(change)
	}
	split.KNN = q.KNN
	return split, nil
}

// KNN selects the K nearest among the documents that match.
type KNN struct {
	K           int
	Field       string
	Param, Blob string // the parameter with the vector, and its value
	As          string // the name of the distance in results
	EFRuntime   int    // 0: the field's
	Policy      vector.Policy
}

// Proximity restricts the positions of the words in an intersection. A nil field is not specified.
type Proximity struct {
	Slop    *int // the most other words between them; negative: any number
	InOrder *bool
}

// Node is a condition on a document: one of the types below.
type Node interface{ node() }

type (
	// All matches every document.
	All struct{}
	// And matches what all of its nodes match.
	And []Node
	// Near is an And whose words must be close to each other.
	Near struct {
		Nodes And
		Proximity
	}
	// Or matches what any of its nodes matches.
	Or []Node
	// Not matches what its node does not.
	Not struct{ Node Node }
	// Optional matches every document, and raises the score of those that match its node.
	Optional struct{ Node Node }
	// Weighted multiplies the score of its node.
	Weighted struct {
		Node   Node
		Weight float64
	}
	// Term matches a word in any of Fields, or in any TEXT field if there are none.
	Term struct {
		Fields []string
		Pattern
	}
	// Phrase matches consecutive lower-case words, without stemming. Without words it matches an empty value.
	Phrase struct {
		Fields []string
		Words  []string
	}
	// Tags matches any of its patterns in a TAG field.
	Tags struct {
		Field    string
		Patterns []Pattern
	}
	// Range matches numbers from Min to Max, both included.
	Range struct {
		Field    string
		Min, Max float64
	}
	// Circle matches points within a distance.
	Circle struct {
		Field            string
		Lon, Lat, Meters float64
	}
	// Missing matches documents that lack a field.
	Missing struct{ Field string }
	// VectorRange matches vectors within a distance.
	VectorRange struct {
		Field       string
		Radius      float64
		Param, Blob string  // as in KNN
		Epsilon     float64 // 0: the field's
		As          string  // the name of the distance in results; empty: it is not returned
	}
)

func (All) node()         {}
func (And) node()         {}
func (Near) node()        {}
func (Or) node()          {}
func (Not) node()         {}
func (Optional) node()    {}
func (Weighted) node()    {}
func (Term) node()        {}
func (Phrase) node()      {}
func (Tags) node()        {}
func (Range) node()       {}
func (Circle) node()      {}
func (Missing) node()     {}
func (VectorRange) node() {}

// Walk calls fn with n and every node below it.
func Walk(n Node, fn func(Node)) {
	fn(n)
	for _, child := range children(n) {
		Walk(child, fn)
	}
}

func height(n Node) (h int) {
	for _, child := range children(n) {
		h = max(h, 1+height(child))
	}
	return h
}

func children(n Node) (below []Node) {
	switch n := n.(type) {
	case And:
		below = n
	case Near:
		below = n.Nodes
	case Or:
		below = n
	case Not:
		below = []Node{n.Node}
	case Optional:
		below = []Node{n.Node}
	case Weighted:
		below = []Node{n.Node}
	}
	return below
}
