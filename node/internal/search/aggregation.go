package search

import (
	"iter"
	"slices"

	"github.com/redoubtdb/redoubt/internal/data/search/schema"
	"github.com/redoubtdb/redoubt/node/internal/search/aggregate"
	"github.com/redoubtdb/redoubt/node/internal/search/index"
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
	var words, steps [][]byte
	for _, arg := range args[2:] {
		words = append(words, []byte(arg))
	}
	a, addScores := schema.NewArgs(args[2:]), false
	for a.More() {
		rest := words[len(words)-len(a.Rest()):]
		n, err := g.Pipeline.ParseOption(rest)
		if err != nil {
			return nil, err
		}
		if a.Skip(n); n > 0 {
			steps = append(steps, rest[:n]...)
		} else if option := a.Keyword(); option == "ADDSCORES" {
			addScores = true
		} else if !g.readOption(option, a) {
			a.Unknown()
		}
	}
	if err := g.parseQuery(args[1], a); err != nil {
		return nil, err
	}
	yielded := g.distanceNames()
	if addScores {
		yielded = append(yielded, scoreProperty)
	}
	return g, g.loadFirst(yielded, steps)
}

// loadFirst puts a LOAD of what the query yields before the steps of the pipeline.
func (g *Aggregation) loadFirst(names []string, steps [][]byte) error {
	if len(names) == 0 {
		return nil
	}
	for _, name := range names {
		steps = slices.Insert(steps, 0, []byte("LOAD"), []byte("1"), []byte("@"+name))
	}
	for g.Pipeline = (aggregate.Pipeline{}); len(steps) > 0; {
		n, err := g.Pipeline.ParseOption(steps)
		if err != nil {
			return err
		}
		steps = steps[n:]
	}
	return nil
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
			inputs := g.inputs(r, v, m, plan)
			for docs := range g.batches(r, m) {
				for _, d := range g.read(r, v, docs, inputs, plan.LoadAll) {
					if !yield(d, nil) {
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
	docs := make([]*index.Doc, len(hits))
	for i, hit := range hits {
		docs[i] = hit.Doc
	}
	return slices.Chunk(docs, index.BatchSize)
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
		case f != nil && f.Type == schema.Numeric:
			in.indexed = func(d *index.Doc) aggregate.Value { return number(v.Number(d, f)) }
		case f == nil && wanted.Source == keyProperty:
			in.indexed = func(d *index.Doc) aggregate.Value { return aggregate.String(d.Key) }
		case f == nil && wanted.Source == scoreProperty:
			in.indexed = func(d *index.Doc) aggregate.Value { return aggregate.Number(m.Score(d)) }
		default:
			var err error
			in.source, err = v.Source(wanted.Source)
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
					read[i].Values[j] = g.value(c, in.source)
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

func (g *Aggregation) value(c *index.Content, source index.Source) aggregate.Value {
	if n, ok := c.Number(source); ok && !g.asArrays() {
		return aggregate.Number(n)
	}
	if text, ok := c.Get(source, g.asArrays()); ok {
		return aggregate.String(text)
	}
	return aggregate.Value{}
}
