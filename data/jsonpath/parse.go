package jsonpath

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/data/jsondoc"
)

// SyntaxError says where a path is malformed. The position counts bytes of its JSONPath form.
type SyntaxError struct {
	Position int
	Expected string
}

func (e *SyntaxError) Error() string {
	return fmt.Sprintf("Error occurred at position %d, expected %s", e.Position, e.Expected)
}

// nameByte has the bytes that a name may have without quotes.
var nameByte = func() (is [256]bool) {
	for c := range is {
		is[c] = c >= 0x80 || c >= '0' && c <= '9' || c|0x20 >= 'a' && c|0x20 <= 'z' || strings.ContainsRune("-_`+#%$^/:~", rune(c))
	}
	return is
}()

type parser struct {
	text    string
	pos     int
	nesting int
	valkey  bool
	err     error // the first; pos is at the end then
}

func (p *parser) fail(expected string) {
	if p.err == nil {
		p.err = &SyntaxError{p.pos, expected}
	}
	p.pos = len(p.text)
}

// peek skips spaces and returns the next byte, or 0 at the end.
func (p *parser) peek() byte {
	for ; p.pos < len(p.text); p.pos++ {
		if c := p.text[p.pos]; c != ' ' && c != '\t' && c != '\n' && c != '\r' {
			return c
		}
	}
	return 0
}

func (p *parser) accept(token string) bool {
	if p.peek(); !strings.HasPrefix(p.text[p.pos:], token) {
		return false
	}
	p.pos += len(token)
	return true
}

func (p *parser) expect(token string) {
	if !p.accept(token) {
		p.fail("'" + token + "'")
	}
}

// span reads the bytes that satisfy in.
func (p *parser) span(in func(byte) bool) string {
	start := p.pos
	for p.pos < len(p.text) && in(p.text[p.pos]) {
		p.pos++
	}
	return p.text[start:p.pos]
}

func (p *parser) segments() (all []segment) {
	for p.peek() == '.' || p.peek() == '[' {
		if len(all) == maxSegments {
			p.fail(fmt.Sprintf("at most %d segments", maxSegments))
		}
		recursive := p.accept("..")
		if !recursive {
			p.accept(".")
		}
		if p.valkey && strings.HasPrefix(p.text[p.pos:], "[*][?") {
			p.accept("[*]")
		}
		if p.valkey && recursive && p.pos == len(p.text) {
			return append(all, segment{kind: byContainer, recursive: true})
		}
		s := p.selector()
		s.recursive = recursive
		all = append(all, s)
	}
	return all
}

func (p *parser) selector() (s segment) {
	switch {
	case p.accept("*"):
		return segment{kind: byWildcard}
	case p.accept("["):
		s = p.bracket()
		p.expect("]")
		return s
	}
	name := p.span(func(c byte) bool { return nameByte[c] || p.valkey && inValkeyName(c) })
	if name == "" {
		p.fail("a name, '*' or '['")
	}
	if p.peek() == '(' {
		p.fail("no function call: functions are not supported")
	}
	return segment{kind: byName, names: []string{name}}
}

func (p *parser) bracket() (s segment) {
	switch c := p.peek(); {
	case p.accept("*"):
		return segment{kind: byWildcard}
	case p.accept("?"):
		return segment{kind: byFilter, filter: p.disjunction()}
	case c == '"' || c == '\'':
		for more := true; more; more = p.accept(",") {
			s.names = append(s.names, p.quoted())
		}
		return s
	}
	first, given := p.integer(0)
	if p.accept(":") {
		return p.slice(first)
	}
	s = segment{kind: byIndex, indexes: []int{first}}
	for given && p.accept(",") {
		first, given = p.integer(0)
		s.indexes = append(s.indexes, first)
	}
	if !given {
		p.fail("an index, a quoted name, a slice, '*' or '?'")
	}
	return s
}

func (p *parser) slice(start int) segment {
	s := segment{kind: bySlice, start: start, step: 1}
	if s.end, _ = p.integer(math.MaxInt32); p.accept(":") {
		if s.step, _ = p.integer(1); s.step == 0 || s.step < 0 && !p.valkey {
			p.fail("a positive step")
		}
	}
	return s
}

// integer reads an optional integer, clamped to 32 bits.
func (p *parser) integer(absent int) (n int, given bool) {
	p.peek()
	text := p.span(func(c byte) bool { return c == '-' || c-'0' <= 9 })
	if text == "" {
		return absent, false
	}
	if digits := strings.TrimPrefix(text, "-"); digits == "" || strings.Contains(digits, "-") || digits[0] == '0' && len(digits) > 1 {
		p.fail("an integer")
	}
	clamped, _ := strconv.ParseInt(text, 10, 32)
	return int(clamped), true
}

// quoted reads a string. A backslash before anything but itself or the quote is kept, for regular expressions.
func (p *parser) quoted() string {
	quote := p.peek()
	if quote != '"' && quote != '\'' {
		p.fail("a quoted name")
	}
	if p.valkey {
		return p.valkeyQuoted(quote)
	}
	var s strings.Builder
	for i := p.pos + 1; i < len(p.text); i++ {
		switch c := p.text[i]; {
		case c == quote:
			p.pos = i + 1
			return s.String()
		case c == '\\' && i+1 < len(p.text) && (p.text[i+1] == quote || p.text[i+1] == '\\'):
			i++
		}
		s.WriteByte(p.text[i])
	}
	p.fail("a closing quote")
	return ""
}

func (p *parser) disjunction() *condition {
	return p.joined(opOr, "||", func() *condition { return p.joined(opAnd, "&&", p.test) })
}

func (p *parser) joined(op operator, token string, part func() *condition) *condition {
	c := &condition{op: op, parts: []*condition{part()}}
	for p.accept(token) {
		c.parts = append(c.parts, part())
	}
	if len(c.parts) == 1 {
		return c.parts[0]
	}
	return c
}

// comparisons are in the order in which they are tried.
var comparisons = []struct {
	token string
	op    operator
}{{"==", opEqual}, {"!=", opNotEqual}, {"<=", opLessOrEqual}, {">=", opGreaterOrEqual}, {"<", opLess}, {">", opGreater}, {"=~", opMatch}}

func (p *parser) test() *condition {
	p.nesting++
	defer func() { p.nesting-- }()
	switch {
	case p.nesting > maxNesting:
		p.fail(fmt.Sprintf("at most %d nested conditions", maxNesting))
	case p.accept("!"):
		return &condition{op: opNot, parts: []*condition{p.test()}}
	case p.accept("("):
		c := p.disjunction()
		p.expect(")")
		return c
	}
	c := &condition{op: opExists, left: p.operand()}
	for _, comparison := range comparisons {
		if p.accept(comparison.token) {
			c.op, c.right = comparison.op, p.operand()
			break
		}
	}
	if next := p.peek(); next != 0 && !strings.ContainsRune("&|)]", rune(next)) {
		p.fail("a comparison, '&&' or '||': other operators are not supported")
	}
	return c
}

func (p *parser) operand() operand {
	switch c := p.peek(); {
	case p.accept("@"):
		return operand{from: fromCurrent, segments: p.segments()}
	case p.accept("$"):
		return operand{from: fromRoot, segments: p.segments()}
	case c == '"' || c == '\'':
		return operand{literal: jsondoc.NewString(p.quoted())}
	}
	start := p.pos
	v, err := jsondoc.Parse([]byte(p.span(func(c byte) bool { return nameByte[c] || c == '.' })))
	if err != nil {
		p.pos = start
		p.fail("'@', '$', a number, a string, true, false or null")
	}
	return operand{literal: v}
}
