package search

import (
	"time"

	"github.com/redoubtdb/redoubt/data/search/query"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/node/search/index"
)

// Limits of a request.
const (
	// MaxResults bounds the offset plus the number in LIMIT of FT.SEARCH.
	MaxResults = 1_000_000
	// MaxArguments bounds the arguments of a request.
	MaxArguments = 16 << 10
)

// Request is what FT.SEARCH, FT.AGGREGATE and FT.HYBRID have in common.
type Request struct {
	Index     string        // a name or an alias
	Timeout   time.Duration // 0: none
	Tolerance Tolerance

	criteria index.Criteria
	dialect  int
	params   map[string]string
	valkey   bool // see FollowValkey
}

// readOption reads an option that the commands share, and reports whether it is one.
func (q *Request) readOption(option string, a *schema.Args) bool {
	switch option {
	case "VERBATIM":
		q.criteria.Verbatim = true
	case "LANGUAGE":
		q.criteria.Language = a.Language()
	case "TIMEOUT":
		const longest = 1 << 40
		q.Timeout = time.Duration(min(a.Count(option), longest)) * time.Millisecond
	case "DIALECT":
		if q.dialect = a.Count(option); q.dialect < 1 || q.dialect > 4 {
			a.Fail("DIALECT requires a non negative integer >=1 and <= 4")
		}
	case "SCORER":
		if q.criteria.Scorer = index.Scorer(a.Keyword()); !q.criteria.Scorer.Valid() {
			a.Fail("No such scorer %s", q.criteria.Scorer)
		}
	case "SLOP":
		if q.criteria.Proximity.Slop = nil; !a.Take("-1") {
			q.criteria.Proximity.Slop = new(a.Count(option))
		}
	case "INORDER":
		q.criteria.Proximity.InOrder = new(true)
	case "NOSTOPWORDS":
		q.criteria.KeepStopWords = true
	case "PARAMS":
		q.readParams(a)
	case "WITHCOUNT", "WITHOUTCOUNT": // the count is always exact
	case "EXPANDER", "EXPLAINSCORE", "PAYLOAD", "WITHPAYLOADS", "FORMAT":
		a.Unsupported(option)
	default:
		return q.Tolerance.readOption(option)
	}
	return true
}

func (q *Request) readParams(a *schema.Args) {
	list := a.List("PARAMS")
	if len(list)%2 != 0 || q.params != nil {
		a.Fail("Parameters must be specified once, in PARAM VALUE pairs")
		return
	}
	q.params = map[string]string{}
	for i := 0; i < len(list); i += 2 {
		if _, known := q.params[list[i]]; known {
			a.Fail("Duplicate parameter `%.100s`", list[i])
		}
		q.params[list[i]] = list[i+1]
	}
}

// parseQuery follows the options, which may hold its parameters.
func (q *Request) parseQuery(text string, a *schema.Args) (err error) {
	if a.Err() != nil {
		return a.Err()
	}
	q.criteria.Lenient = q.dialect < 2
	q.criteria.Query, err = query.Parse(text, q.params, q.dialect)
	return err
}

// asArrays reports whether the values of JSON documents are returned as arrays of all matches.
func (q *Request) asArrays() bool { return q.dialect >= 3 }

// distanceNames are the names under which the query yields distances.
func (q *Request) distanceNames() (names []string) {
	query.Walk(q.criteria.Query.Root, func(n query.Node) {
		if r, ok := n.(query.VectorRange); ok && r.As != "" {
			names = append(names, r.As)
		}
	})
	if knn := q.criteria.Query.KNN; knn != nil {
		names = append(names, knn.As)
	}
	return names
}

func (q *Request) match(r *index.Runner, v *View, allow func(key string) bool) (*index.Matches, error) {
	return v.Match(r, q.restricted(allow))
}

// restricted returns the criteria for a search that may see only some keys.
func (q *Request) restricted(allow func(key string) bool) index.Criteria {
	c := q.criteria
	c.Allow = Both(c.Allow, allow)
	return c
}

// Both returns the keys that two filters allow. A nil filter allows all.
func Both(a, b func(key string) bool) func(key string) bool {
	switch {
	case a == nil:
		return b
	case b == nil:
		return a
	}
	return func(key string) bool { return a(key) && b(key) }
}
