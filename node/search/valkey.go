package search

import (
	"math"
	"slices"
	"strconv"

	"github.com/redoubtdb/redoubt/data/search/aggregate"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/node/search/index"
)

// Tolerance says which shards a result may leave out. The zero Tolerance needs all.
type Tolerance struct {
	Unavailable bool // SOMESHARDS
	Outdated    bool // INCONSISTENT: those with another definition of the index
}

func (t *Tolerance) readOption(option string) (known bool) {
	switch option {
	case "SOMESHARDS", "ALLSHARDS":
		t.Unavailable = option == "SOMESHARDS"
	case "INCONSISTENT", "CONSISTENT":
		t.Outdated = option == "INCONSISTENT"
	default:
		return false
	}
	return true
}

// FollowValkey gives a parsed request the results of valkey-search.
func (q *Request) FollowValkey() error {
	if q.dialect < 2 {
		return schema.Reply("DIALECT requires a non negative integer >=2 and <= 4")
	}
	q.valkey, q.criteria.NeedsCondition = true, true
	return nil
}

func (q *Request) source(v *View, name string) (index.Source, error) {
	source, err := v.Source(name)
	source.NamedBooleans = q.valkey
	return source, err
}

func (s *Search) valkeySortKey(key index.SortKey) string {
	if s.order.By != "" && key.Kind == index.NumberKey {
		return exactNumber(key.Number)
	}
	return key.Text
}

// exactNumber is aggregate.FormatNumber without rounding.
func exactNumber(n float64) string {
	if n == math.Trunc(n) && math.Abs(n) < 1<<63 || math.IsInf(n, 0) || math.IsNaN(n) {
		return aggregate.FormatNumber(n)
	}
	plain, scientific := strconv.FormatFloat(n, 'f', -1, 64), strconv.FormatFloat(n, 'e', -1, 64)
	if len(scientific) < len(plain) {
		return scientific
	}
	return plain
}

// Finish adapts a result to the request's dialect, in place. Valkey counts the rows that it returns, omits nulls, and does
// not round numbers.
func (g *Aggregation) Finish(r *index.Runner, result *aggregate.Result) {
	if !g.valkey {
		return
	}
	result.Total = len(result.Rows)
	for i := 0; i < len(result.Rows) && r.Spend(1+len(result.Rows[i])); i++ {
		row := slices.DeleteFunc(result.Rows[i], func(f aggregate.Field) bool { return f.Value.Kind() == aggregate.KindNull })
		for j, f := range row {
			if _, shown := f.Value.Shown(); !shown && f.Value.Kind() == aggregate.KindNumber {
				n, _ := f.Value.Float()
				row[j].Value = aggregate.String(exactNumber(n))
			}
		}
		result.Rows[i] = row
	}
}
