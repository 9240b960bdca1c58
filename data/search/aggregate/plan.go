package aggregate

import (
	"context"
	"iter"
	"runtime"
	"slices"
)

// A Plan is a compiled pipeline. It is immutable.
type Plan struct {
	// Inputs are the fields that the plan reads from each document.
	Inputs []Input
	// LoadAll reports that the plan also needs all stored fields of each document, for LOAD *.
	LoadAll bool
	// Needed is at least 1. Any documents beyond so many are only counted; see Document.Omitted.
	Needed int

	loaded      int // the Inputs that a LOAD names, which come first
	first, last *scope
	stages      []stageFactory
	maxMemory   int64
}

// Loads reports whether a LOAD asks for one of the Inputs, and not only another step.
func (p *Plan) Loads(input int) bool { return p.LoadAll || input < p.loaded }

// A Document is what a plan reads from one match of the query.
type Document struct {
	Values []Value // one for each of Plan.Inputs; the zero Value where the document has no such field
	All    Row     // if Plan.LoadAll
	// Omitted counts further matches that are not passed, once Plan.Needed documents have been.
	Omitted int
}

// Size is about the memory that a document takes.
func (d *Document) Size() int64 { return record{d.Values, d.All}.size() }

// A Result is the outcome of a run.
type Result struct {
	Total int // the rows that there would be without LIMIT and MAX after the last GROUPBY
	Rows  []Row
}

// A scope names the columns of the records between two GROUPBYs.
type scope struct {
	names   []string
	columns map[string]int
	inputs  []int // the column of each of Plan.Inputs
}

func newScope() *scope { return &scope{columns: map[string]int{}} }

// define returns the column with a name, and adds it if there is none.
func (s *scope) define(name string) (column int, added bool) {
	column, exists := s.columns[name]
	if !exists {
		column = len(s.names)
		s.columns[name], s.names = column, append(s.names, name)
	}
	return column, !exists
}

// A record is a row on its way through the stages.
type record struct {
	columns []Value
	all     Row
}

func (r record) size() int64 { return sizeOf(r.columns) + r.all.size() }

// A step is a parsed part of a pipeline.
type step interface {
	compile(*compiler) (stageFactory, error)
}

// A stage runs a step. It passes records to the next stage as they are pushed, or when it is flushed.
type stage struct {
	push  func(record) error
	flush func() error // may be nil
}

type stageFactory func(r *run, next func(record) error) stage

type compiler struct {
	plan     *Plan
	scope    *scope
	inSchema func(string) bool
}

// Compile resolves names and parses expressions. inSchema reports whether documents have a field with a name even
// though no LOAD mentions it: an attribute of the index, __key, or a score that the query yields.
func (p *Pipeline) Compile(inSchema func(name string) bool) (*Plan, error) {
	plan := &Plan{LoadAll: p.loadAll, Needed: p.needed(), first: newScope(), maxMemory: MaxMemory}
	c := &compiler{plan, plan.first, inSchema}
	for _, input := range p.loads {
		c.load(input)
	}
	plan.loaded = len(plan.Inputs)
	for _, s := range p.steps {
		factory, err := s.compile(c)
		if err != nil {
			return nil, err
		}
		plan.stages = append(plan.stages, factory)
	}
	plan.last = c.scope
	return plan, nil
}

func (c *compiler) load(input Input) int {
	column, added := c.scope.define(input.Name)
	if added {
		c.plan.Inputs, c.scope.inputs = append(c.plan.Inputs, input), append(c.scope.inputs, column)
	}
	return column
}

// resolve returns the column of a property, and loads it if necessary.
func (c *compiler) resolve(name string) (int, error) {
	if column, ok := c.scope.columns[name]; ok {
		return column, nil
	}
	switch {
	case c.scope != c.plan.first:
		return 0, errorf("Property `%.64s` not loaded nor in pipeline", name)
	case !c.plan.LoadAll && !c.inSchema(name):
		return 0, errorf("Property `%.64s` not loaded nor in schema", name)
	case len(c.plan.Inputs) >= MaxFields:
		return 0, errorf("The pipeline reads more than %d fields", MaxFields)
	}
	return c.load(Input{name, name}), nil
}

// A run is the state that the stages of one execution share.
type run struct {
	ctx       context.Context
	total     int
	memory    int64
	maxMemory int64
	work      int
	condition bool // it evaluates a Condition, and has no ctx
}

// hold accounts for memory that a stage keeps, or releases if n is negative.
func (r *run) hold(n int64) error {
	if r.memory += n; r.memory > r.maxMemory {
		return errorf("The aggregation exceeds the limit of %d bytes of memory: narrow the query, load fewer fields or add a LIMIT", r.maxMemory)
	}
	return nil
}

// spend counts work, in units of about one operation on a value. Now and then it yields the processor, and returns
// the context's error.
func (r *run) spend(work int) error {
	const slice = 2048
	switch r.work += work; {
	case r.condition && r.work > maxConditionWork:
		return ErrConditionTooCostly
	case r.condition, r.work < slice:
		return nil
	}
	r.work = 0
	runtime.Gosched()
	return r.ctx.Err()
}

// sortStable sorts in a way that yields the processor and can be canceled.
func sortStable[T any](r *run, s []T, compare func(a, b T) int) (err error) {
	slices.SortStableFunc(s, func(a, b T) int {
		if err == nil {
			err = r.spend(1)
		}
		if err != nil {
			return 0
		}
		return compare(a, b)
	})
	return err
}

// Run executes the plan over all documents. It ends at the first error, whether of documents, of a step or of ctx.
// It keeps no reference to a Document's Values, so the iterator may reuse that slice.
func (p *Plan) Run(ctx context.Context, documents iter.Seq2[Document, error]) (Result, error) {
	r := &run{ctx: ctx, maxMemory: p.maxMemory}
	var rows []Row
	push := func(rec record) error {
		row := p.last.row(rec)
		rows = append(rows, row)
		return r.hold(row.size())
	}
	var flushes []func() error
	for _, factory := range slices.Backward(p.stages) {
		s := factory(r, push)
		if push = s.push; s.flush != nil {
			flushes = append(flushes, s.flush)
		}
	}
	for d, err := range documents {
		if err != nil {
			return Result{}, err
		}
		rec := record{make([]Value, len(p.first.names)), d.All}
		for i, column := range p.first.inputs {
			rec.columns[column] = d.Values[i]
		}
		r.total += 1 + d.Omitted
		if err := r.spend(1 + len(rec.columns) + len(rec.all)); err != nil {
			return Result{}, err
		}
		if err := push(rec); err != nil {
			return Result{}, err
		}
	}
	for _, flush := range slices.Backward(flushes) {
		if err := flush(); err != nil {
			return Result{}, err
		}
	}
	return Result{r.total, rows}, nil
}

func (s *scope) row(rec record) Row {
	row := make(Row, 0, len(rec.columns)+len(rec.all))
	for column, v := range rec.columns {
		if v.kind != KindMissing {
			row = append(row, Field{s.names[column], v})
		}
	}
	for _, f := range rec.all {
		if column, named := s.columns[f.Name]; !named || rec.columns[column].kind == KindMissing {
			row = append(row, f)
		}
	}
	return row
}
