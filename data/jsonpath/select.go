package jsonpath

import (
	"cmp"
	"slices"

	"github.com/redoubtdb/redoubt/data/jsondoc"
)

const (
	// A Budget has baseSteps, and stepsPerByte for each byte of the document, up to maxSteps.
	// A step is about the work of visiting one value.
	baseSteps    = 2 << 20
	stepsPerByte = 8
	maxSteps     = 128 << 20
	// bytesPerStep is how many bytes of a name or string are hashed or compared in one step.
	bytesPerStep = 32
	// maxResults bounds the memory of a selection. Each match counts, and each step of its location.
	maxResults = 8 << 20
)

// Budget is the work that the selections of one request may still do.
type Budget struct{ steps int }

// NewBudget returns enough for a few passes over a document.
func NewBudget(root jsondoc.Value) Budget {
	b := Budget{baseSteps}
	b.Extend(root)
	return b
}

// Extend adds the share of another document.
func (b *Budget) Extend(root jsondoc.Value) {
	b.steps = min(b.steps+stepsPerByte*root.Size(), maxSteps)
}

// Spend takes steps from the budget, and reports whether it had them.
func (b *Budget) Spend(steps int) bool {
	b.steps -= steps
	return b.steps >= 0
}

// Match is a selected value and its location.
type Match struct {
	At    jsondoc.Pointer
	Value jsondoc.Value
}

// Select appends the path's matches in a document to dst. Errors: ErrTooComplex, ErrTooMany.
func (p *Path) Select(dst []jsondoc.Value, root jsondoc.Value) ([]jsondoc.Value, error) {
	b := NewBudget(root)
	return p.SelectWithin(dst, root, &b)
}

// SelectWithin is Select with a budget that several selections share.
func (p *Path) SelectWithin(dst []jsondoc.Value, root jsondoc.Value, b *Budget) ([]jsondoc.Value, error) {
	s := selection{root: root, budget: *b, valkey: p.valkey}
	dst = s.collect(dst, p.segments, root)
	*b = s.budget
	return dst, s.err
}

// Locate is SelectWithin for edits: it also returns where the matches are.
func (p *Path) Locate(root jsondoc.Value, b *Budget) (matches []Match, err error) {
	s := selection{root: root, budget: *b, locate: true, valkey: p.valkey}
	results := 0
	s.walk(p.segments, root, func(v jsondoc.Value) {
		if results += 1 + len(s.at); results > maxResults {
			s.err = ErrTooMany
		}
		for _, step := range s.at { // the edit looks each name up again
			s.spend(len(step.Name) / bytesPerStep)
		}
		matches = append(matches, Match{slices.Clone(s.at), v})
	})
	*b = s.budget
	return matches, s.err
}

// selection is the state of one evaluation. After an error it visits nothing more.
type selection struct {
	root     jsondoc.Value
	budget   Budget
	locate   bool
	valkey   bool
	at       jsondoc.Pointer // of the value being visited, if locate is set
	operands []jsondoc.Value // matches of the comparisons being evaluated
	patterns map[string]*pattern
	err      error
}

func (s *selection) spend(steps int) bool {
	if !s.budget.Spend(steps) && s.err == nil {
		s.err = ErrTooComplex
	}
	return s.err == nil
}

func (s *selection) collect(dst []jsondoc.Value, path []segment, from jsondoc.Value) []jsondoc.Value {
	s.walk(path, from, func(v jsondoc.Value) {
		if dst = append(dst, v); len(dst) > maxResults {
			s.err = ErrTooMany
		}
	})
	return dst
}

// walk calls found for each match of path in v.
func (s *selection) walk(path []segment, v jsondoc.Value, found func(jsondoc.Value)) {
	switch {
	case !s.spend(1):
	case len(path) == 0:
		found(v)
	case v.IsContainer() || s.filtersItself(&path[0], v):
		s.selectChildren(path, v, found)
		if path[0].recursive {
			for step, child := range v.Children() {
				if !s.enter(step, path, child, found) {
					break
				}
			}
		}
	}
}

// enter is walk in a child. It reports whether the selection continues.
func (s *selection) enter(step jsondoc.Step, path []segment, child jsondoc.Value, found func(jsondoc.Value)) bool {
	above := len(s.at)
	if s.locate {
		s.at = append(s.at, step)
	}
	s.walk(path, child, found)
	s.at = s.at[:above]
	return s.err == nil
}

// selectChildren applies the first segment of path to a container, and the others to what that selects.
func (s *selection) selectChildren(path []segment, v jsondoc.Value, found func(jsondoc.Value)) {
	if s.filtersItself(&path[0], v) {
		if s.holds(path[0].filter, v) {
			s.walk(path[1:], v, found)
		}
		return
	}
	try := func(step jsondoc.Step) bool {
		if child, ok := v.Child(step); ok {
			s.enter(step, path[1:], child, found)
		}
		return s.spend(1 + len(step.Name)/bytesPerStep)
	}
	switch seg, n := &path[0], v.Len(); seg.kind {
	case byName:
		for i := 0; i < len(seg.names) && try(jsondoc.Name(seg.names[i])); i++ {
		}
	case byIndex:
		for _, i := range seg.indexes {
			if s.valkey && i < -n {
				i = n // no element
			}
			if !try(jsondoc.Step{Index: clamp(i, n)}) {
				break
			}
		}
	case byContainer:
		found(v)
	case bySlice:
		for i, end := clamp(seg.start, n), clamp(seg.end, n); cmp.Compare(end, i) == cmp.Compare(seg.step, 0) && try(jsondoc.Step{Index: i}); i += seg.step {
		}
	default:
		for step, child := range v.Children() {
			if seg.kind == byWildcard || s.holds(seg.filter, child) {
				s.enter(step, path[1:], child, found)
			}
			if s.err != nil {
				break
			}
		}
	}
}

// clamp turns an index that may count from the end into a position from 0 to n.
func clamp(i, n int) int {
	if i < 0 {
		return max(i+n, 0)
	}
	return min(i, n)
}
