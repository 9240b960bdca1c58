package aggregate

import (
	"cmp"
	"math"
	"math/rand/v2"
	"strings"
)

// MaxSampleSize is the limit of RANDOM_SAMPLE.
const MaxSampleSize = 1000

// A reducer computes one value from the rows of a group.
type reducer interface {
	// add takes a row, and returns by how many bytes the reducer has grown.
	add(columns []Value) int64
	result(*run) (Value, error)
}

type reduceClause struct {
	function, name string
	args           []string
}

// generatedName returns the name that Redis gives to a reducer without AS.
func (r reduceClause) generatedName() string {
	args := make([]string, len(r.args))
	for i, arg := range r.args {
		args[i] = strings.TrimLeft(arg, "@")
	}
	return strings.ToLower("__generated_alias" + r.function + strings.Join(args, ","))
}

// statistics are the reducers that need only a summary of the numbers.
var statistics = map[string]func(*summary) float64{
	"SUM": func(s *summary) float64 {
		if s.count == 0 {
			return math.NaN()
		}
		return s.sum
	},
	"AVG":    func(s *summary) float64 { return s.sum / s.count },
	"MIN":    func(s *summary) float64 { return s.lowest },
	"MAX":    func(s *summary) float64 { return s.highest },
	"STDDEV": func(s *summary) float64 { return math.Sqrt(s.squares / max(s.count-1, 1)) },
}

func (r reduceClause) compile(c *compiler) (newReducer func() reducer, err error) {
	function := strings.ToUpper(r.function)
	a := &arguments{rest: r.args, step: function}
	property := func() (column int) {
		if name := strings.TrimPrefix(a.next(), "@"); a.err == nil {
			column, a.err = c.resolve(name)
		}
		return column
	}
	switch function {
	case "COUNT":
		if a.len() > 0 {
			return nil, Error("Count accepts 0 values only")
		}
		newReducer = func() reducer { return new(counter) }
	case "COUNT_DISTINCT", "COUNT_DISTINCTISH", "TOLIST":
		column := property()
		newReducer = func() reducer { return &distinct{column: column, list: function == "TOLIST"} }
	case "QUANTILE":
		column := property()
		fraction, ok := String(a.next()).Float()
		if !ok || fraction < 0 || fraction > 1 {
			a.fail("Percentage must be between 0.0 and 1.0")
		}
		if a.len() > 0 {
			a.integer() // the resolution of Redis's estimate; this result is exact
		}
		newReducer = func() reducer { return &quantile{column: column, fraction: fraction} }
	case "FIRST_VALUE":
		template := firstValue{column: property(), by: -1}
		if a.accept("BY") {
			template.by, template.descending = property(), !a.accept("ASC") && a.accept("DESC")
		}
		newReducer = func() reducer { return new(template) }
	case "RANDOM_SAMPLE":
		template := sample{column: property(), size: a.integer()}
		if template.size > MaxSampleSize {
			a.fail("Sample size too large: the limit is %d", MaxSampleSize)
		}
		newReducer = func() reducer { return new(template) }
	default:
		statistic := statistics[function]
		if statistic == nil {
			return nil, errorf("No such reducer: %.64s", r.function)
		}
		template := summary{column: property(), statistic: statistic, lowest: math.Inf(1), highest: math.Inf(-1)}
		newReducer = func() reducer { return new(template) }
	}
	if a.len() > 0 {
		a.fail("Unknown argument `%.64s`", a.rest[0])
	}
	return newReducer, a.err
}

type counter int

func (c *counter) add([]Value) int64 {
	*c++
	return 0
}

func (c *counter) result(*run) (Value, error) { return Number(float64(*c)), nil }

// A summary ignores values that are not numbers.
type summary struct {
	column                      int
	statistic                   func(*summary) float64
	count, sum, lowest, highest float64
	mean, squares               float64 // for Welford's variance
}

func (s *summary) add(columns []Value) int64 {
	for v := range columns[s.column].flatten {
		if f, ok := v.Float(); ok {
			s.count, s.sum, s.lowest, s.highest = s.count+1, s.sum+f, min(s.lowest, f), max(s.highest, f)
			delta := f - s.mean
			s.mean += delta / s.count
			s.squares += float64(delta * (f - s.mean))
		}
	}
	return 0
}

func (s *summary) result(*run) (Value, error) { return Number(s.statistic(s)), nil }

// distinct counts the different values exactly, or lists them with arrays flattened.
type distinct struct {
	column int
	list   bool
	seen   map[string]struct{}
	values []Value
}

func (d *distinct) add(columns []Value) (grown int64) {
	if !d.list {
		return d.insert(columns[d.column])
	}
	for v := range columns[d.column].flatten {
		if n := d.insert(v); n > 0 {
			d.values, grown = append(d.values, v), grown+n+v.size()
		}
	}
	return grown
}

func (d *distinct) insert(v Value) (grown int64) {
	const mapOverhead, entryOverhead = 192, 32
	key := v.appendKey(make([]byte, 0, 64))
	if _, seen := d.seen[string(key)]; seen || v.absent() {
		return 0
	}
	if d.seen == nil {
		d.seen, grown = map[string]struct{}{}, mapOverhead
	}
	d.seen[string(key)] = struct{}{}
	return grown + int64(len(key)) + entryOverhead
}

func (d *distinct) result(*run) (Value, error) {
	if d.list {
		return Array(d.values...), nil
	}
	return Number(float64(len(d.seen))), nil
}

// quantile returns the value of the nearest rank.
type quantile struct {
	column   int
	fraction float64
	numbers  []float64
}

func (q *quantile) add(columns []Value) int64 {
	before := cap(q.numbers)
	for v := range columns[q.column].flatten {
		if f, ok := v.Float(); ok {
			q.numbers = append(q.numbers, f)
		}
	}
	return 8 * int64(cap(q.numbers)-before)
}

func (q *quantile) result(r *run) (Value, error) {
	if len(q.numbers) == 0 {
		return Number(math.NaN()), nil
	}
	err := sortStable(r, q.numbers, cmp.Compare[float64])
	rank := int(math.Ceil(q.fraction * float64(len(q.numbers))))
	return Number(q.numbers[max(rank, 1)-1]), err
}

// firstValue takes the value of the first row, or of the row that sorts first by another column.
type firstValue struct {
	column, by int // by is negative without BY
	descending bool
	value, key Value
}

func (f *firstValue) add(columns []Value) int64 {
	var key Value
	if f.by >= 0 {
		key = columns[f.by]
	}
	if f.value.kind != KindMissing && !f.precedes(key) {
		return 0
	}
	before := f.value.size() + f.key.size()
	f.value, f.key = columns[f.column].orNull(), key
	return f.value.size() + f.key.size() - before
}

func (f *firstValue) precedes(key Value) bool {
	if key.absent() || f.key.absent() {
		return !key.absent()
	}
	order, _ := compare(key, f.key)
	return order != 0 && order > 0 == f.descending
}

func (f *firstValue) result(*run) (Value, error) { return f.value, nil }

// sample is a reservoir sample.
type sample struct {
	column, size, seen int
	values             []Value
}

func (s *sample) add(columns []Value) (grown int64) {
	v := columns[s.column]
	if v.kind == KindMissing {
		return 0
	}
	if s.seen++; len(s.values) < s.size {
		s.values, grown = append(s.values, v), v.size()
	} else if i := rand.IntN(s.seen); i < s.size {
		s.values[i], grown = v, v.size()-s.values[i].size()
	}
	return grown
}

func (s *sample) result(*run) (Value, error) { return Array(s.values...), nil }
