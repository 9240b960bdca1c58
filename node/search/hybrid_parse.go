package search

import (
	"cmp"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/search/query"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/data/search/vector"
	"github.com/redoubtdb/redoubt/node/search/index"
)

// Defaults of FT.HYBRID, as in Redis.
const (
	defaultNeighbors = 10
	defaultWindow    = 20
	defaultConstant  = 60
	defaultAlpha     = 0.3
	defaultBeta      = 0.7
)

// ParseHybrid reads the arguments of FT.HYBRID, of which there is at least one.
func ParseHybrid(args []string) (*Hybrid, error) {
	h := &Hybrid{windows: [sides]int{defaultWindow, defaultWindow}, fusion: fusion{constant: defaultConstant, weights: [sides]float64{defaultAlpha, defaultBeta}}}
	h.Request = Request{Index: args[0], dialect: 2, criteria: index.Criteria{Scored: true, Scorer: index.BM25Std, UnscoredTags: true}}
	a := schema.NewArgs(args[1:])
	text := h.readSearch(a)
	vsim := readVectorClause(a)
	if a.Take("YIELD_SCORE_AS") {
		h.scoreNames[vectorSide] = a.String("YIELD_SCORE_AS")
	}
	h.readSteps(a, func(option string) {
		switch option {
		case "COMBINE":
			h.readCombine(a)
		case "PARAMS", "TIMEOUT", "EXPLAINSCORE", "FORMAT":
			h.readOption(option, a)
		case "NOSORT": // permits any order
		default:
			a.Unknown()
		}
	})
	if h.Pipeline.Cursor != nil && h.Pipeline.HasSteps() {
		a.Unsupported("WITHCURSOR in FT.HYBRID with a step other than LOAD")
	}
	err := h.parseQuery(text, a)
	if err == nil {
		err = cmp.Or(refuseVectors(h.criteria.Query, "SEARCH"), h.setVectorQuery(vsim))
	}
	if err != nil {
		return nil, err
	}
	return h, h.completePipeline()
}

// readSearch reads up to and including VSIM, and returns the text query.
func (h *Hybrid) readSearch(a *schema.Args) string {
	if a.Take("2"); !a.Take("SEARCH") { // the number of queries is optional
		a.Fail("SEARCH keyword is required")
	}
	text := a.String("SEARCH")
	for a.Err() == nil && !a.Take("VSIM") {
		if !a.More() {
			a.Fail("VSIM argument is required")
		}
		switch option := a.Keyword(); option {
		case "SCORER":
			h.readOption(option, a)
		case "YIELD_SCORE_AS":
			h.scoreNames[textSide] = a.String(option)
		default:
			a.Unknown()
		}
	}
	return text
}

// A vectorClause is what follows VSIM.
type vectorClause struct {
	knn    query.KNN
	within *query.VectorRange // replaces knn, except for its Field and Param
	filter string
}

// readPairs calls read with each name in a list of names and values, and fails unless the required ones are there.
func readPairs(a *schema.Args, list []string, read func(name string, pairs *schema.Args), required ...string) (seen map[string]bool) {
	pairs, seen := schema.NewArgs(list), map[string]bool{}
	for pairs.More() {
		name := pairs.Keyword()
		if seen[name] {
			pairs.Fail("Duplicate %s argument", name)
		}
		seen[name] = true
		read(name, pairs)
	}
	for _, name := range required {
		if !seen[name] {
			pairs.Fail("Missing required argument %s", name)
		}
	}
	if pairs.Err() != nil {
		a.Fail("%v", pairs.Err())
	}
	return seen
}

func readPositive(a *schema.Args, name string) int {
	n := a.Count(name)
	if n < 1 || n > MaxResults {
		a.Fail("Invalid %s value: it must be from 1 to %d", name, MaxResults)
	}
	return n
}

func readVectorClause(a *schema.Args) *vectorClause {
	field, ok := strings.CutPrefix(a.String("VSIM"), "@")
	if !ok {
		a.Fail("Missing @ prefix for vector field name")
	}
	c := &vectorClause{knn: query.KNN{K: defaultNeighbors, Field: field, Param: a.String("VSIM"), As: hybridDistance}, filter: "*"}
	if a.Take("KNN") {
		readPairs(a, a.List("KNN"), c.readKNN, "K")
	} else if a.Take("RANGE") {
		c.within = &query.VectorRange{Field: field, As: hybridDistance}
		readPairs(a, a.List("RANGE"), c.readRange, "RADIUS")
	}
	if !a.Take("FILTER") {
		return c
	}
	if !a.More() || strings.Trim(a.Peek(), "0123456789") != "" { // the count is optional
		c.filter = a.String("FILTER")
	} else if list := a.List("FILTER"); len(list) == 0 {
		a.Fail("Missing filter-expression for FILTER")
	} else {
		c.filter = list[0]
		readPairs(a, list[1:], c.readPolicy)
	}
	return c
}

func (c *vectorClause) readKNN(name string, a *schema.Args) {
	switch name {
	case "K":
		c.knn.K = readPositive(a, name)
	case "EF_RUNTIME":
		c.knn.EFRuntime = readPositive(a, name)
	default:
		a.Unknown()
	}
}

func (c *vectorClause) readRange(name string, a *schema.Args) {
	switch name {
	case "RADIUS":
		c.within.Radius = a.Number(name)
	case "EPSILON":
		c.within.Epsilon = a.Number(name)
	default:
		a.Unknown()
	}
}

func (c *vectorClause) readPolicy(name string, a *schema.Args) {
	switch {
	case name == "BATCH_SIZE": // has no effect, as in a query
		readPositive(a, name)
	case name != "POLICY":
		a.Unknown()
	case a.Take("ADHOC"):
		c.knn.Policy = vector.BruteForce
	case a.Take("BATCHES"):
		c.knn.Policy = vector.Graph
	default:
		a.Fail("POLICY must be ADHOC or BATCHES")
	}
}

func (h *Hybrid) readCombine(a *schema.Args) {
	f, method := &h.fusion, a.Keyword()
	if f.linear = method == "LINEAR"; !f.linear && method != "RRF" {
		a.Fail("Unknown COMBINE method `%s`; use RRF or LINEAR", method)
	}
	seen := readPairs(a, a.List(method), func(name string, a *schema.Args) {
		switch {
		case name == "WINDOW":
			window := readPositive(a, name)
			h.windows = [sides]int{window, window}
		case name == "YIELD_SCORE_AS":
			f.scoreName = a.String(name)
		case name == "ALPHA" && f.linear:
			f.weights[textSide] = a.Number(name)
		case name == "BETA" && f.linear:
			f.weights[vectorSide] = a.Number(name)
		case name == "CONSTANT" && !f.linear:
			if f.constant = a.Number(name); f.constant < 0 {
				a.Fail("Invalid CONSTANT value: it must not be negative")
			}
		default:
			a.Unknown()
		}
	})
	if seen["ALPHA"] != seen["BETA"] {
		a.Fail("LINEAR needs both ALPHA and BETA, or neither")
	}
	if f.scoreName == "" && a.Take("YIELD_SCORE_AS") {
		f.scoreName = a.String("YIELD_SCORE_AS")
	}
}

// setVectorQuery follows the options, which hold the parameters and the window.
func (h *Hybrid) setVectorQuery(c *vectorClause) error {
	name, isParam := strings.CutPrefix(c.knn.Param, "$")
	blob, found := h.params[name]
	switch {
	case !isParam:
		return schema.Reply("Invalid vector argument: pass the vector in PARAMS, and name it here with a $")
	case !found:
		return schema.Replyf("No such parameter `%.100s`", name)
	}
	q, err := query.Parse(c.filter, h.params, h.dialect)
	if err == nil {
		err = refuseVectors(q, "FILTER")
	}
	if err != nil {
		return err
	}
	if h.similar.Query, h.field = q, c.knn.Field; c.within != nil {
		c.within.Blob = blob
		q.Rewrite(func(root query.Node) query.Node { return query.And{root, *c.within} })
		return nil
	}
	h.windows[vectorSide] = min(h.windows[vectorSide], c.knn.K)
	q.KNN, c.knn.K, c.knn.Blob = &c.knn, h.windows[vectorSide], blob
	return nil
}

func refuseVectors(q *query.Query, clause string) error {
	found := q.KNN != nil
	query.Walk(q.Root, func(n query.Node) {
		_, isRange := n.(query.VectorRange)
		found = found || isRange
	})
	if found {
		return schema.Replyf("Vector expressions are not allowed in FT.HYBRID %s", clause)
	}
	return nil
}

// completePipeline adds the steps that the command implies.
func (h *Hybrid) completePipeline() error {
	names := []string{h.fusion.scoreName, h.scoreNames[vectorSide], h.scoreNames[textSide]}
	if !h.Pipeline.HasLoad() {
		names = append(names, keyProperty)
		names[0] = cmp.Or(names[0], scoreProperty)
	}
	for i, name := range names {
		if name == "" {
			continue
		}
		if slices.Contains(names[:i], name) {
			return schema.Replyf("Property `%.100s` specified more than once", name)
		}
		h.Pipeline.LoadFirst(name)
	}
	if h.Pipeline.Cursor != nil {
		h.Pipeline.LoadFirst(sideProperty)
	} else {
		h.Pipeline.LimitByDefault()
	}
	return nil
}
