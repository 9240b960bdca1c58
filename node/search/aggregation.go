package search

import (
	"iter"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/search/aggregate"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/node/search/index"
)

// The properties that every document has in an aggregation.
const (
	keyProperty   = "__key"
	scoreProperty = "__score"
)

// Aggregation is a parsed FT.AGGREGATE.
type Aggregation struct {
	Request
	Pipeline aggregate.Pipeline
}

// ParseAggregation reads the arguments of FT.AGGREGATE, of which there are at least two.
func ParseAggregation(args []string) (*Aggregation, error) {
	g := &Aggregation{Request: Request{Index: args[0]}}
	a, addScores := schema.NewArgs(args[2:]), false
	g.readSteps(a, func(option string) {
		switch {
		case option == "ADDSCORES":
			addScores = true
		case option == "HIGHLIGHT", option == "SUMMARIZE":
			a.Fail("%s is not supported on FT.AGGREGATE", option)
		case !g.readOption(option, a):
			a.Unknown()
		}
	})
	if err := g.parseQuery(args[1], a); err != nil {
		return nil, err
	}
	for _, name := range g.distanceNames() {
		g.Pipeline.LoadFirst(name)
	}
	if addScores {
		g.Pipeline.LoadFirst(scoreProperty)
	}
	g.criteria.Scored = addScores || slices.ContainsFunc(args[2:], func(arg string) bool { return strings.Contains(arg, scoreProperty) })
	return g, nil
}

// readSteps reads the rest of a command, and calls other with each option that is no step of the pipeline.
func (g *Aggregation) readSteps(a *schema.Args, other func(option string)) {
	var words [][]byte
	for _, arg := range a.Rest() {
		words = append(words, []byte(arg))
	}
	for a.More() {
		switch n, err := g.Pipeline.ParseOption(words[len(words)-len(a.Rest()):]); {
		case err != nil:
			a.Fail("%v", err)
		case n > 0:
			a.Skip(n)
		default:
			other(a.Keyword())
		}
	}
}

// Compile resolves the names in the pipeline.
func (g *Aggregation) Compile(s *schema.Schema) (*aggregate.Plan, error) {
	return g.Pipeline.Compile(func(name string) bool { return s.Field(name) != nil || name == keyProperty })
}

// Run returns the final result if one view has all documents. allow selects the keys that may be seen; nil: all.
func (g *Aggregation) Run(r *index.Runner, v *View, allow func(key string) bool) (aggregate.Result, error) {
	plan, err := g.Compile(v.Schema())
	if err != nil {
		return aggregate.Result{}, err
	}
	if !r.Long() {
		return aggregate.Result{}, r.Err()
	}
	return plan.Run(r.Context(), g.Documents(r, v, allow, plan))
}

// Documents yields what one shard contributes to a plan. Those of a KNN query are the shard's K nearest, in order.
func (g *Aggregation) Documents(r *index.Runner, v *View, allow func(key string) bool, plan *aggregate.Plan) iter.Seq2[aggregate.Document, error] {
	return func(yield func(aggregate.Document, error) bool) {
		m, err := g.match(r, v, allow)
		if r.Fail(err); err == nil {
			inputs, needed := g.inputs(r, v, m, plan), m.Total()
			if g.criteria.Query.KNN == nil {
				needed = min(needed, plan.Needed)
			}
			left := needed
			for docs := range g.batches(r, m) {
				for _, d := range g.read(r, v, docs[:min(left, len(docs))], inputs, plan.LoadAll) {
					if left--; left == 0 {
						d.Omitted = m.Total() - needed
					}
					if !yield(d, nil) || left == 0 {
						return
					}
				}
			}
		}
		if r.Err() != nil {
			yield(aggregate.Document{}, r.Err())
		}
	}
}

func (g *Aggregation) batches(r *index.Runner, m *index.Matches) iter.Seq[[]*index.Doc] {
	knn := g.criteria.Query.KNN
	if knn == nil {
		return m.Batches()
	}
	hits, err := m.Top(index.Order{By: knn.As}, knn.K)
	r.Fail(err)
	return slices.Chunk(docsOf(hits), index.BatchSize)
}

// An input reads one value of a document, from the index or else from the document's content.
type input struct {
	indexed func(*index.Doc) aggregate.Value
	source  index.Source
}

func (g *Aggregation) inputs(r *index.Runner, v *View, m *index.Matches, plan *aggregate.Plan) []input {
	number := func(n float64, ok bool) aggregate.Value {
		if !ok {
			return aggregate.Value{}
		}
		return aggregate.Number(n)
	}
	inputs := make([]input, len(plan.Inputs))
	for i, wanted := range plan.Inputs {
		in, f := &inputs[i], v.Schema().Field(wanted.Source)
		distances := slices.IndexFunc(m.Distances(), func(ds index.Distances) bool { return ds.Name == wanted.Source })
		switch {
		case distances >= 0:
			in.indexed = func(d *index.Doc) aggregate.Value { return number(m.Distances()[distances].Of(d)) }
		case f != nil && f.Type == schema.Numeric && (f.Sortable || f.Path == nil || !g.asArrays()):
			in.indexed = func(d *index.Doc) aggregate.Value { return number(v.Number(d, f)) }
		case f != nil && f.Sortable && !f.SortsByCase() && f.Type != schema.Geo && !plan.Loads(i): // in lower case, as in Redis
			in.indexed = func(d *index.Doc) aggregate.Value { return valueOf(v.SortKey(d, f)) }
		case f == nil && wanted.Source == keyProperty:
			in.indexed = func(d *index.Doc) aggregate.Value { return aggregate.String(d.Key) }
		case f == nil && wanted.Source == scoreProperty:
			in.indexed = func(d *index.Doc) aggregate.Value { return aggregate.Number(m.Score(d)) }
		default:
			var err error
			in.source, err = g.source(v, wanted.Source)
			r.Fail(err)
		}
	}
	return inputs
}

// read returns nothing if the runner fails.
func (g *Aggregation) read(r *index.Runner, v *View, docs []*index.Doc, inputs []input, all bool) []aggregate.Document {
	read := make([]aggregate.Document, len(docs))
	for i := 0; i < len(docs) && r.Spend(10*(1+len(inputs))); i++ {
		read[i].Values = make([]aggregate.Value, len(inputs))
		for j, in := range inputs {
			if in.indexed != nil {
				read[i].Values[j] = in.indexed(docs[i])
			}
		}
	}
	if all || slices.ContainsFunc(inputs, func(in input) bool { return in.indexed == nil }) {
		v.Load(r, docs, func(i int, c *index.Content) {
			for j, in := range inputs {
				if in.indexed == nil {
					read[i].Values[j] = loadValue(c, in.source, g.asArrays() && v.Schema().JSON)
				}
			}
			if all {
				c.Each(g.asArrays(), func(name, value string) {
					read[i].All = append(read[i].All, aggregate.Field{Name: name, Value: aggregate.String(value)})
				})
			}
		})
	}
	if r.Err() != nil {
		return nil
	}
	return read
}

// loadValue reads a value. With asArray, replies show all JSON matches, and steps compute with the first.
func loadValue(c *index.Content, source index.Source, asArray bool) aggregate.Value {
	if n, ok := c.Number(source); ok && !asArray {
		return aggregate.Number(n)
	}
	switch text, ok := c.Get(source, asArray); {
	case !ok:
		return aggregate.Value{}
	case asArray:
		return valueOf(c.First(source)).ShownAs(text)
	default:
		return aggregate.String(text)
	}
}

func valueOf(key index.SortKey) aggregate.Value {
	switch key.Kind {
	case index.NumberKey:
		return aggregate.Number(key.Number)
	case index.TextKey:
		return aggregate.String(key.Text)
	}
	return aggregate.Value{}
}
