package search

import (
	"cmp"
	"iter"
	"slices"

	"github.com/redoubtdb/redoubt/data/search/aggregate"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/data/search/vector"
	"github.com/redoubtdb/redoubt/node/search/index"
)

// Hybrid is a parsed FT.HYBRID. It runs a text query and a vector query on one view, fuses the best documents of
// both, and passes them through the steps of an aggregation.
type Hybrid struct {
	Aggregation // with the text query

	similar    index.Criteria // the vector query
	field      string         // that it searches
	windows    [sides]int     // the documents that each side contributes
	scoreNames [sides]string  // YIELD_SCORE_AS; may be empty
	fusion     fusion
}

// The two queries of a hybrid search.
const (
	textSide = iota
	vectorSide
	sides
)

// hybridDistance names the distances of the vector query.
const hybridDistance = "__hybrid_distance"

// A fusion combines the results of both sides: by reciprocal rank, or as a weighted sum of scores.
type fusion struct {
	linear    bool
	constant  float64
	weights   [sides]float64
	scoreName string
}

// part is what one side adds to a document's score. Ranks begin at 1.
func (f *fusion) part(side, rank int, score float64) float64 {
	if f.linear {
		return float64(f.weights[side] * score)
	}
	return 1 / (f.constant + float64(rank))
}

// similarity turns a distance into a score that is 1 for equal unit vectors, and lower for others.
func similarity(metric vector.Metric, distance float64) float64 {
	if metric == vector.L2 {
		return 1 / (1 + distance)
	}
	return 1 - float64(distance/2)
}

// Compile resolves the names in the pipeline.
func (h *Hybrid) Compile(s *schema.Schema) (*aggregate.Plan, error) {
	return h.Pipeline.Compile(func(name string) bool { return s.Field(name) != nil || name == keyProperty || name == scoreProperty })
}

// Run returns the final result if one view has all documents. allow selects the keys that may be seen; nil: all.
func (h *Hybrid) Run(r *index.Runner, v *View, allow func(key string) bool) (aggregate.Result, error) {
	plan, err := h.Compile(v.Schema())
	if r.Fail(err); !r.Long() {
		return aggregate.Result{}, r.Err()
	}
	return plan.Run(r.Context(), h.Merge(plan, h.Documents(r, v, allow, plan)))
}

// A candidate is one of the best documents of one side.
type candidate struct {
	aggregate.Document
	key   string
	side  int
	score float64
}

// pack appends the candidate's own fields to the values of its document, as which shards send it.
func (c candidate) pack() aggregate.Document {
	c.Values = append(c.Values, aggregate.String(c.key), aggregate.Number(float64(c.side)), aggregate.Number(c.score))
	return c.Document
}

func unpackCandidate(d aggregate.Document, plan *aggregate.Plan) candidate {
	own := d.Values[len(plan.Inputs):]
	side, _ := own[1].Float()
	score, _ := own[2].Float()
	return candidate{d, own[0].Text(), int(side), score}
}

func compareCandidates(a, b candidate) int {
	return cmp.Or(cmp.Compare(b.score, a.score), index.CompareKeys(a.key, b.key))
}

// Documents yields the candidates of one shard, for Merge.
func (h *Hybrid) Documents(r *index.Runner, v *View, allow func(key string) bool, plan *aggregate.Plan) iter.Seq2[aggregate.Document, error] {
	return func(yield func(aggregate.Document, error) bool) {
		for side := range sides {
			m, hits := h.best(r, v, allow, side)
			for batch := range slices.Chunk(hits, index.BatchSize) {
				for i, d := range h.read(r, v, docsOf(batch), h.inputs(r, v, m, plan), plan.LoadAll) {
					if !yield(candidate{d, batch[i].Key, side, batch[i].SortKey.Number}.pack(), nil) {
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

// best returns the window of one side, with the scores as sort keys. An error fails the runner.
func (h *Hybrid) best(r *index.Runner, v *View, allow func(key string) bool, side int) (*index.Matches, []index.Hit) {
	c, order := h.criteria, index.Order{}
	if side == vectorSide {
		c, order = h.similar, index.Order{By: hybridDistance}
	}
	c.Allow = allow
	m, err := v.Match(r, c)
	if r.Fail(err); err != nil {
		return nil, nil
	}
	hits, err := m.Top(order, h.windows[side])
	if r.Fail(err); side == vectorSide {
		for i := range hits {
			hits[i].SortKey.Number = similarity(v.Schema().Field(h.field).Vector.Metric, hits[i].SortKey.Number)
		}
	}
	return m, hits
}

// Merge returns the input of a plan, best first, given the Documents of all shards.
func (h *Hybrid) Merge(plan *aggregate.Plan, shards iter.Seq2[aggregate.Document, error]) iter.Seq2[aggregate.Document, error] {
	return func(yield func(aggregate.Document, error) bool) {
		var bySide [sides][]candidate
		var held int64
		for d, err := range shards {
			if held += d.Size(); held > aggregate.MaxMemory {
				err = schema.Replyf("ERR the candidates of a hybrid search may take %d bytes; load fewer fields or lower WINDOW", aggregate.MaxMemory)
			}
			if err != nil {
				yield(aggregate.Document{}, err)
				return
			}
			c := unpackCandidate(d, plan)
			bySide[c.side] = append(bySide[c.side], c)
		}
		for side, candidates := range bySide {
			slices.SortFunc(candidates, compareCandidates)
			bySide[side] = candidates[:min(h.windows[side], len(candidates))]
		}
		combine := h.fuse
		if h.Pipeline.Cursor != nil {
			combine = h.label
		}
		for _, c := range combine(plan, bySide) {
			if !yield(c.Document, nil) {
				return
			}
		}
	}
}

// set gives a value to the inputs of a plan that read a property, unless its name is empty.
func (c candidate) set(plan *aggregate.Plan, name string, value float64) {
	for i, in := range plan.Inputs {
		if name != "" && in.Source == name {
			c.Values[i] = aggregate.Number(value)
		}
	}
}

func (h *Hybrid) fuse(plan *aggregate.Plan, bySide [sides][]candidate) (fused []candidate) {
	places := map[string]int{}
	for side, candidates := range bySide {
		for i, c := range candidates {
			at, known := places[c.key]
			if !known {
				at, places[c.key] = len(fused), len(fused)
				fused = append(fused, candidate{Document: c.Document, key: c.key})
			}
			fused[at].score += h.fusion.part(side, i+1, c.score)
			fused[at].set(plan, h.scoreNames[side], c.score)
		}
	}
	for _, c := range fused {
		c.set(plan, scoreProperty, c.score)
		c.set(plan, h.fusion.scoreName, c.score)
	}
	slices.SortFunc(fused, compareCandidates)
	return fused
}
