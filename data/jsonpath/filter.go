package jsonpath

import (
	"regexp"
	"regexp/syntax"
	"strings"

	"github.com/redoubtdb/redoubt/data/jsondoc"
)

type operator uint8

const (
	opOr operator = iota
	opAnd
	opNot
	opExists
	opEqual
	opNotEqual
	opLess
	opLessOrEqual
	opGreater
	opGreaterOrEqual
	opMatch
)

// condition is a filter expression: a logical operator with parts, or a test of operands.
type condition struct {
	op          operator
	parts       []*condition
	left, right operand
}

type origin uint8

const (
	fromLiteral origin = iota
	fromCurrent
	fromRoot
)

// operand is a literal or a path.
type operand struct {
	from     origin
	literal  jsondoc.Value
	segments []segment
}

func (s *selection) holds(c *condition, current jsondoc.Value) bool {
	switch {
	case !s.spend(1):
		return false
	case c.op == opNot:
		return !s.holds(c.parts[0], current)
	case c.op == opOr || c.op == opAnd:
		for _, part := range c.parts {
			if s.holds(part, current) == (c.op == opOr) {
				return c.op == opOr
			}
		}
		return c.op == opAnd
	}
	start := len(s.operands)
	s.push(&c.left, current)
	middle := len(s.operands)
	s.push(&c.right, current)
	left, right := s.operands[start:middle], s.operands[middle:]
	s.operands = s.operands[:start]
	switch {
	case c.op == opExists:
		return len(left) > 0
	case s.valkey && !valkeyComparable(c.op, left, right):
		return false
	case c.op == opNotEqual:
		return !s.anyPair(opEqual, left, right)
	}
	return s.anyPair(c.op, left, right)
}

// push adds the values of an operand to s.operands.
func (s *selection) push(o *operand, current jsondoc.Value) {
	add := func(v jsondoc.Value) {
		if s.operands = append(s.operands, v); len(s.operands) > maxResults {
			s.err = ErrTooMany
		}
	}
	switch o.from {
	case fromLiteral:
		add(o.literal)
	case fromCurrent:
		s.walk(o.segments, current, add)
	case fromRoot:
		s.walk(o.segments, s.root, add)
	}
}

func (s *selection) anyPair(op operator, left, right []jsondoc.Value) bool {
	for _, a := range left {
		for _, b := range right {
			if !s.spend(comparisonSteps(a, b)) {
				return false
			}
			if s.compare(op, a, b) {
				return true
			}
		}
	}
	return false
}

func comparisonSteps(a, b jsondoc.Value) int {
	if a.IsContainer() && b.IsContainer() {
		return min(a.Size(), b.Size())
	}
	return 1 + min(a.Size(), b.Size())/bytesPerStep
}

func (s *selection) compare(op operator, a, b jsondoc.Value) bool {
	switch op {
	case opEqual:
		return jsondoc.Equivalent(a, b)
	case opMatch:
		return a.Kind() == jsondoc.String && b.Kind() == jsondoc.String && s.matches(b.Str(), a.Str())
	}
	n, ok := order(a, b)
	switch {
	case !ok:
		return false
	case n < 0:
		return op == opLess || op == opLessOrEqual
	case n > 0:
		return op == opGreater || op == opGreaterOrEqual
	}
	return op == opLessOrEqual || op == opGreaterOrEqual
}

// order compares two scalars of one type, and reports false for any other pair.
func order(a, b jsondoc.Value) (n int, ok bool) {
	switch {
	case a.IsNumber() && b.IsNumber():
		return jsondoc.CompareNumbers(a, b), true
	case a.Kind() != b.Kind() || a.IsContainer():
		return 0, false
	case a.Bool() == b.Bool():
		return strings.Compare(a.Str(), b.Str()), true
	case a.Bool():
		return 1, true
	}
	return -1, true
}

// pattern is a compiled regular expression.
type pattern struct {
	*regexp.Regexp
	instructions int
}

const (
	// compileSteps is the work of compiling one byte or instruction of a regular expression.
	compileSteps = 64
	// matchSteps is how many instructions are run on one byte in a step. Most are never reached.
	matchSteps = 8
)

// matches reports whether a regular expression matches in text. An invalid one matches nothing, as in RedisJSON.
func (s *selection) matches(expr, text string) bool {
	if !s.spend(len(expr) / bytesPerStep) {
		return false
	}
	p, known := s.patterns[expr]
	if !known {
		if p = s.compile(expr); s.patterns == nil {
			s.patterns = map[string]*pattern{}
		}
		s.patterns[expr] = p
	}
	return p != nil && s.spend(p.instructions*(len(text)+1)/matchSteps) && p.MatchString(text)
}

// compile pays for each stage before it runs. It returns nil for an invalid expression or an exhausted budget.
func (s *selection) compile(expr string) *pattern {
	if !s.spend(compileSteps * (len(expr) + 1)) {
		return nil
	}
	tree, err := syntax.Parse(expr, syntax.Perl)
	if err != nil {
		return nil
	}
	n := instructions(tree)
	if !s.spend(compileSteps * n) {
		return nil
	}
	re, err := regexp.Compile(expr)
	if err != nil {
		return nil
	}
	return &pattern{re, n}
}

// instructions estimates the size of an expression's program.
func instructions(re *syntax.Regexp) int {
	n := 1
	if re.Op == syntax.OpLiteral {
		n = len(re.Rune)
	}
	for _, sub := range re.Sub {
		n += instructions(sub)
	}
	if re.Op == syntax.OpRepeat {
		n *= max(re.Min, re.Max, 1)
	}
	return n
}
