// Package aggregate runs the steps of FT.AGGREGATE over documents, and keeps the cursors of its results. It knows
// no index.
//
// The caller passes the command's options to Pipeline.ParseOption, and compiles the pipeline into a Plan. The plan
// says which fields it needs from each document, so that other shards can send just those. Plan.Run takes the
// documents and returns the rows. It can take long, and must not be called from an event loop with many documents.
//
// The dialect is Redis's, including the way in which SORTBY and LIMIT combine. Anything else is refused by name.
package aggregate

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Limits of a pipeline.
const (
	MaxSteps           = 256  // GROUPBY, REDUCE, APPLY, FILTER, SORTBY and LIMIT together
	MaxFields          = 1024 // loaded fields, and arguments of any one step
	MaxSortFields      = 8
	MaxExpressionSize  = 16 << 10
	MaxExpressionDepth = 128
	MaxFormattedSize   = 1 << 20   // of a string that format or timefmt returns
	MaxMemory          = 256 << 20 // of the groups, sort buffers and results of one run
)

// sortedByDefault is the number of rows that SORTBY keeps without MAX or LIMIT.
const sortedByDefault = 10

// A Pipeline is the parsed steps of one command. The zero value has none.
type Pipeline struct {
	// Cursor is set by WITHCURSOR.
	Cursor *CursorOptions

	loads   []Input
	loadAll bool
	steps   []step
	count   int          // toward MaxSteps
	arrange *arrangeStep // since the last GROUPBY
	grouped bool
}

// An Input is a field that a plan needs from each document.
type Input struct {
	Source string // an attribute, a hash field or a JSONPath, without a leading @
	Name   string // in the results
}

// arguments is the unparsed rest of a command. The first error ends it.
type arguments struct {
	rest []string
	raw  [][]byte // in place of rest, at the top level
	step string
	err  error
}

func (a *arguments) len() int { return len(a.rest) + len(a.raw) }

func (a *arguments) fail(format string, args ...any) {
	if a.err == nil {
		a.err = errorf("Bad arguments for "+a.step+": "+format, args...)
	}
	a.rest, a.raw = nil, nil
}

func (a *arguments) next() (s string) {
	switch {
	case len(a.rest) > 0:
		s, a.rest = a.rest[0], a.rest[1:]
	case len(a.raw) == 0:
		a.fail("Expected an argument, but none provided")
	case len(a.raw[0]) > MaxExpressionSize:
		a.fail("an argument exceeds the limit of %d bytes", MaxExpressionSize)
	default:
		s, a.raw = string(a.raw[0]), a.raw[1:]
	}
	return s
}

// accept consumes the next argument if it is a keyword.
func (a *arguments) accept(keyword string) bool {
	found := len(a.rest) > 0 && strings.EqualFold(a.rest[0], keyword) ||
		len(a.raw) > 0 && len(a.raw[0]) == len(keyword) && strings.EqualFold(string(a.raw[0]), keyword)
	if found {
		a.next()
	}
	return found
}

// integer consumes a non-negative integer. Larger ones than any result can have are reduced.
func (a *arguments) integer() int {
	n, err := strconv.ParseUint(a.next(), 10, 64)
	if err != nil {
		a.fail("Could not convert argument to expected type")
		return 0
	}
	return int(min(n, 1<<29))
}

// list consumes a count, and that many arguments.
func (a *arguments) list() (list []string) {
	n := a.integer()
	if n > MaxFields {
		a.fail("more than %d arguments", MaxFields)
	}
	for ; n > 0 && a.err == nil; n-- {
		list = append(list, a.next())
	}
	return list
}

// within parses a list as arguments of their own.
func (a *arguments) within(parse func(*arguments)) {
	inner := &arguments{rest: a.list(), step: a.step}
	for a.err == nil && inner.len() > 0 {
		parse(inner)
	}
	if a.err == nil {
		a.err = inner.err
	}
}

// ParseOption parses the option at the start of args if it is LOAD, GROUPBY, APPLY, FILTER, SORTBY, LIMIT or
// WITHCURSOR, and returns the number of arguments that it took. It returns 0 for any other option.
func (p *Pipeline) ParseOption(args [][]byte) (int, error) {
	a := &arguments{raw: args}
	for _, option := range []struct {
		name  string
		parse func(*arguments)
	}{
		{"LOAD", p.parseLoad}, {"GROUPBY", p.parseGroupBy}, {"APPLY", p.parseApply}, {"FILTER", p.parseFilter},
		{"SORTBY", p.parseSortBy}, {"LIMIT", p.parseLimit}, {"WITHCURSOR", p.parseCursor},
	} {
		if a.accept(option.name) {
			a.step = option.name
			if option.parse(a); a.err != nil {
				return 0, a.err
			}
			break
		}
	}
	return len(args) - a.len(), nil
}

// HasLoad reports whether the pipeline has a LOAD.
func (p *Pipeline) HasLoad() bool { return p.loadAll || len(p.loads) > 0 }

// HasSteps reports whether the pipeline does more than LOAD.
func (p *Pipeline) HasSteps() bool { return len(p.steps) > 0 }

// LoadFirst loads a property before all others.
func (p *Pipeline) LoadFirst(name string) { p.loads = slices.Insert(p.loads, 0, Input{name, name}) }

// LimitByDefault keeps ten rows, unless a SORTBY or LIMIT follows the last GROUPBY.
func (p *Pipeline) LimitByDefault() { p.arrangement(&arguments{}) }

// needed returns Plan.Needed.
func (p *Pipeline) needed() int {
	for _, s := range p.steps {
		if window, ok := s.(*arrangeStep); ok && len(window.keys) == 0 {
			return max(window.offset+window.limit, 1)
		}
		if _, ok := s.(applyStep); !ok {
			break
		}
	}
	return math.MaxInt
}

func (p *Pipeline) countStep(a *arguments) {
	if p.count++; p.count > MaxSteps {
		a.fail("the pipeline exceeds the limit of %d steps", MaxSteps)
	}
}

func (p *Pipeline) add(a *arguments, s step) {
	p.countStep(a)
	p.steps = append(p.steps, s)
}

func (p *Pipeline) parseLoad(a *arguments) {
	switch {
	case p.grouped:
		a.err = Error("LOAD cannot be applied after projectors or reducers")
	case a.accept("*"):
		p.loadAll = true
	default:
		a.within(func(a *arguments) {
			source := strings.TrimPrefix(a.next(), "@")
			input := Input{source, source}
			if a.accept("AS") {
				input.Name = a.next()
			}
			if p.loads = append(p.loads, input); len(p.loads) > MaxFields {
				a.fail("more than %d fields", MaxFields)
			}
		})
	}
}

func (p *Pipeline) parseGroupBy(a *arguments) {
	g := &groupStep{}
	for _, property := range a.list() {
		name, ok := strings.CutPrefix(property, "@")
		if !ok {
			a.fail("Unknown property `%.64s`. Did you mean `@%.64s`?", name, name)
		}
		g.by = append(g.by, name)
	}
	p.add(a, g)
	p.grouped, p.arrange = true, nil
	for a.accept("REDUCE") {
		a.step = "REDUCE"
		p.countStep(a)
		r := reduceClause{function: a.next(), args: a.list()}
		if a.accept("AS") {
			r.name = a.next()
		} else {
			r.name = r.generatedName()
		}
		g.reducers = append(g.reducers, r)
	}
}

func (p *Pipeline) parseApply(a *arguments) {
	s := applyStep{source: a.next()}
	if s.name = s.source; a.accept("AS") {
		s.name = a.next()
	}
	p.add(a, s)
}

func (p *Pipeline) parseFilter(a *arguments) { p.add(a, filterStep{a.next()}) }

// arrangement returns the step that SORTBY and LIMIT share. As in Redis, there is one between two GROUPBYs, at the
// position of the first of them.
func (p *Pipeline) arrangement(a *arguments) *arrangeStep {
	if p.arrange == nil {
		p.arrange = &arrangeStep{limit: sortedByDefault}
		p.add(a, p.arrange)
	}
	return p.arrange
}

func (p *Pipeline) parseSortBy(a *arguments) {
	s := p.arrangement(a)
	if len(s.keys) > 0 {
		a.err = Error("Multiple SORTBY steps are not allowed. Sort multiple fields in a single step")
		return
	}
	a.within(func(a *arguments) {
		name, ok := strings.CutPrefix(a.next(), "@")
		if !ok {
			a.fail("MISSING ASC or DESC after sort field (%.64s)", name)
		}
		if s.keys = append(s.keys, sortKey{name: name, descending: !a.accept("ASC") && a.accept("DESC")}); len(s.keys) > MaxSortFields {
			a.fail("Cannot sort by more than %d fields", MaxSortFields)
		}
	})
	if a.accept("MAX") {
		if n := a.integer(); n > 0 {
			s.limit = n
		}
	}
}

func (p *Pipeline) parseLimit(a *arguments) {
	s := p.arrangement(a)
	if s.offset, s.limit = a.integer(), a.integer(); a.err == nil && s.limit == 0 && s.offset > 0 {
		a.err = Error("The `offset` of the LIMIT must be 0 when `num` is 0")
	}
}

func (p *Pipeline) parseCursor(a *arguments) {
	p.Cursor = &CursorOptions{}
	for {
		switch {
		case a.accept("COUNT"):
			p.Cursor.Count = a.integer()
		case a.accept("MAXIDLE"):
			p.Cursor.MaxIdle = time.Duration(a.integer()) * time.Millisecond
		default:
			return
		}
	}
}
