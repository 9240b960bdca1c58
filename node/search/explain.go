package search

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/search/aggregate"
	"github.com/redoubtdb/redoubt/data/search/query"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/node/search/index"
)

// Explain returns the reply to FT.EXPLAIN: the parsed query in Redis's notation. It fails where a search would.
func (s *Search) Explain(r *index.Runner, definition *schema.Schema) (string, error) {
	empty, err := index.New(definition)
	if err != nil {
		return "", err
	}
	v := empty.View(0)
	defer v.Close()
	m, err := v.Match(r, s.criteria)
	if err != nil {
		return "", err
	}
	e, q := explainer{&s.criteria, definition, r}, m.Query()
	lines := e.node(q.Root)
	if lines == nil {
		lines = []string{"<empty>"}
	}
	if k := q.KNN; k != nil {
		nearest := fmt.Sprintf("{K=%d nearest vectors to %s}", k.K, describeVector(k.Param, k.Field, k.As))
		if _, all := q.Root.(query.All); all {
			lines = []string{"VECTOR " + nearest}
		} else {
			lines = annotate(e.block("VECTOR {", lines), nearest)
		}
	}
	return strings.Join(lines, "\n") + "\n", r.Err()
}

type explainer struct {
	criteria   *index.Criteria
	definition *schema.Schema
	runner     *index.Runner
}

// node returns the lines of a node, or nil if it has only stop words.
func (e explainer) node(n query.Node) []string {
	line := func(format string, a ...any) []string { return []string{fmt.Sprintf(format, a...)} }
	switch n := n.(type) {
	case query.And:
		return e.list("INTERSECT {", n)
	case query.Or:
		return e.list("UNION {", n)
	case query.Near:
		return annotate(e.node(n.Nodes), fmt.Sprintf("{ $slop: %d; $inorder: %t; }", *cmp.Or(n.Slop, new(-1)), *cmp.Or(n.InOrder, new(false))))
	case query.Weighted:
		return annotate(e.node(n.Node), fmt.Sprintf("{ $weight: %g; }", n.Weight))
	case query.Not:
		return e.block("NOT{", e.node(n.Node))
	case query.Optional:
		return e.block("OPTIONAL{", e.node(n.Node))
	case query.Term:
		return e.term(n)
	case query.Phrase:
		return e.phrase(n)
	case query.Tags:
		var tags []string
		for _, p := range n.Patterns {
			tags = append(tags, describePattern(p))
		}
		return e.block("TAG:@"+n.Field+" {", tags)
	case query.Range:
		low, above := describeBound(n.Min, math.Inf(-1))
		high, below := describeBound(n.Max, math.Inf(1))
		return line("NUMERIC {%s %s @%s %s %s}", low, above, n.Field, below, high)
	case query.Circle:
		return line("GEO %s:{%f,%f --> %f m}", n.Field, n.Lon, n.Lat, n.Meters)
	case query.Missing:
		return line("ISMISSING{%s}", n.Field)
	case query.VectorRange:
		return line("VECTOR {Vectors that are within %g distance radius from %s}", n.Radius, describeVector(n.Param, n.Field, n.As))
	}
	return line("<WILDCARD>")
}

func (e explainer) list(head string, nodes []query.Node) (lines []string) {
	count := 0
	for _, n := range nodes {
		if more := e.node(n); more != nil {
			lines, count = append(lines, more...), count+1
		}
	}
	if count < 2 {
		return lines
	}
	return e.block(head, lines)
}

func (e explainer) block(head string, body []string) []string {
	const lineWork = 4
	if body == nil || !e.runner.Spend(lineWork*len(body)) {
		return nil
	}
	lines := []string{head}
	for _, line := range body {
		lines = append(lines, "  "+line)
	}
	return append(lines, "}")
}

func annotate(lines []string, attributes string) []string {
	if lines != nil {
		lines[len(lines)-1] += " => " + attributes
	}
	return lines
}

func (e explainer) term(n query.Term) []string {
	in := describeFields(n.Fields)
	stemmed := len(n.Fields) == 0 || slices.ContainsFunc(n.Fields, func(name string) bool {
		f := e.definition.Field(name)
		return f != nil && !f.NoStem
	})
	switch {
	case n.Form == query.Exact && e.criteria.Ignores(e.definition, n.Text):
		return nil
	case n.Form != query.Exact || e.criteria.Verbatim || !stemmed:
		return []string{in + describePattern(n.Pattern)}
	}
	stem := cmp.Or(e.criteria.Language, e.definition.Language).Stem(n.Text)
	forms := []string{in + n.Text, in + "+" + stem + "(expanded)"}
	if stem != n.Text {
		forms = append(forms, in+stem+"(expanded)")
	}
	return e.block(in+"UNION {", forms)
}

func (e explainer) phrase(n query.Phrase) (words []string) {
	in := describeFields(n.Fields)
	if len(n.Words) == 0 {
		return []string{in + `""`}
	}
	for _, word := range n.Words {
		if !e.criteria.Ignores(e.definition, word) {
			words = append(words, in+word)
		}
	}
	return e.block(in+"EXACT {", words)
}

// describeFields truncates a long list, since every word repeats it.
func describeFields(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("@%.256s:", strings.Join(names, "|"))
}

func describePattern(p query.Pattern) string {
	formats := [...]string{
		query.Exact: "%s", query.Prefix: "PREFIX{%s*}", query.Suffix: "SUFFIX{*%s}", query.Infix: "INFIX{*%s*}",
		query.Wildcard: "WILDCARD{%s}", query.Fuzzy: "FUZZY{%s}",
	}
	return fmt.Sprintf(formats[p.Form], cmp.Or(p.Text, `""`))
}

// describeBound returns one end of a range. If the number's neighbor in the direction outward is shorter, it shows that one as excluded.
func describeBound(n, outward float64) (number, relation string) {
	relation = "<="
	if next := math.Nextafter(n, outward); len(fmt.Sprint(next)) < len(fmt.Sprint(n)) {
		n, relation = next, "<"
	}
	if math.IsInf(n, 0) {
		return aggregate.FormatNumber(n), relation
	}
	return fmt.Sprintf("%f", n), relation
}

func describeVector(param, field, as string) string {
	description := fmt.Sprintf("`%s` in vector index associated with field @%s", param, field)
	if as != "" {
		description += ", yields distance as `" + as + "`"
	}
	return description
}
