package jsondoc

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Errors for values beyond the limits.
var (
	ErrTooDeep  = errors.New("recursion limit exceeded")
	ErrTooLarge = fmt.Errorf("document exceeds the size limit of %d MiB", MaxSize>>20)
)

// SyntaxError says how a text is malformed.
type SyntaxError string

func (e SyntaxError) Error() string { return string(e) }

// ErrNotUTF8 is the error for text in another encoding.
var ErrNotUTF8 = errors.New("text is not valid UTF-8")

// Parse reads one JSON value (RFC 8259). The result does not refer to text. Of members with the same name,
// the last value is kept in the place of the first.
//
// Errors: ErrTooDeep, ErrTooLarge, ErrNotUTF8, or a SyntaxError with line and column, in RedisJSON's words.
func Parse(text []byte) (Value, error) {
	if !utf8.Valid(text) {
		return Value{}, ErrNotUTF8
	}
	p := parser{text: view(text)}
	v := p.value(0)
	if p.skipSpace(); p.pos < len(p.text) {
		p.fail("trailing characters")
	}
	if p.err != nil {
		return Value{}, p.err
	}
	return v.detach(), nil
}

// parser returns strings that refer to text, and packed values that refer to scratch. They are copied into their parent.
type parser struct {
	text    string
	pos     int
	err     error    // the first; pos is at the end then
	size    int      // of what has been read
	stack   []member // children of the open containers
	scratch []byte
}

func (p *parser) stop(err error) {
	if p.err == nil {
		p.err = err
	}
	p.pos = len(p.text)
}

// failWith stops with an error about the byte at pos.
func (p *parser) failWith(cause error) {
	if p.err == nil {
		read := p.text[:min(p.pos+1, len(p.text))]
		p.stop(fmt.Errorf("%w at line %d column %d", cause, 1+strings.Count(read, "\n"), len(read)-1-strings.LastIndexByte(read, '\n')))
	}
}

func (p *parser) fail(what string) { p.failWith(SyntaxError(what)) }

// unexpected fails at a byte that is not allowed, or at the end of the text inside something.
func (p *parser) unexpected(what, inside string) {
	if p.pos == len(p.text) {
		what = "EOF while parsing " + inside
	}
	p.fail(what)
}

func (p *parser) count(size int) {
	if p.size += size; p.size > MaxSize {
		p.stop(ErrTooLarge)
	}
}

// peek is the byte at pos, or 0 at the end.
func (p *parser) peek() byte {
	if p.pos < len(p.text) {
		return p.text[p.pos]
	}
	return 0
}

func (p *parser) accept(c byte) bool {
	if p.peek() != c {
		return false
	}
	p.pos++
	return true
}

func (p *parser) skipSpace() {
	for c := p.peek(); c == ' ' || c == '\n' || c == '\t' || c == '\r'; c = p.peek() {
		p.pos++
	}
}

func (p *parser) value(depth int) (v Value) {
	switch p.skipSpace(); p.peek() {
	case '[':
		return p.container(Array, depth)
	case '{':
		return p.container(Object, depth)
	case '"':
		v = NewString(p.string())
	case 't':
		v = p.word("true", NewBool(true))
	case 'f':
		v = p.word("false", NewBool(false))
	case 'n':
		v = p.word("null", Value{})
	case '-', '0', '1', '2', '3', '4', '5', '6', '7', '8', '9':
		v = p.number()
	default:
		if strings.HasPrefix(p.text[p.pos:], "\ufeff") {
			p.fail("expected value, found a byte order mark")
		}
		p.unexpected("expected value", "a value")
	}
	p.count(v.Size())
	return v
}

func (p *parser) word(word string, v Value) Value {
	for i := range len(word) {
		if !p.accept(word[i]) {
			p.unexpected("expected ident", "a value")
		}
	}
	return v
}

func (p *parser) container(k Kind, depth int) Value {
	if depth == MaxDepth {
		p.failWith(ErrTooDeep)
		return Value{}
	}
	end, expected, inside := byte(']'), "expected `,` or `]`", "a list"
	if k == Object {
		end, expected, inside = '}', "expected `,` or `}`", "an object"
	}
	p.pos++
	p.count(headerSize)
	first := len(p.stack)
	for p.skipSpace(); p.err == nil && !p.accept(end); p.skipSpace() {
		if p.pos == len(p.text) || len(p.stack) > first && !p.accept(',') {
			p.unexpected(expected, inside)
		}
		if p.skipSpace(); p.peek() == end {
			p.fail("trailing comma")
		}
		var m member
		if k == Object {
			m.name = p.name()
		}
		m.value = p.value(depth + 1)
		p.stack = append(p.stack, m)
	}
	if p.err != nil {
		return Value{}
	}
	children := p.stack[first:]
	p.stack = p.stack[:first]
	return p.build(k, children)
}

func (p *parser) name() (name string) {
	if p.peek() != '"' {
		p.unexpected("key must be a string", "a value")
		return ""
	}
	name = p.string()
	p.count(NameSize(name))
	if p.skipSpace(); !p.accept(':') {
		p.unexpected("expected `:`", "an object")
	}
	return name
}

func (p *parser) build(k Kind, children []member) Value {
	if k == Object && len(children) <= packedLen {
		children = withoutDuplicates(children)
	}
	size, packable := measure(k, children)
	size += headerSize
	t := packedTag(k)
	if !packable || size > packedSize || len(children) > packedLen {
		if t = tagVector; k == Object || !isVector(children) {
			return newNode(k, children)
		}
	}
	if len(p.scratch) < size {
		p.scratch = make([]byte, max(size, min(len(p.text), 16*packedSize)))
	}
	room := p.scratch[:0:size]
	p.scratch = p.scratch[size:]
	return pack(room, t, children)
}

func withoutDuplicates(members []member) []member {
	kept := members[:0]
	for _, m := range members {
		if i := slices.IndexFunc(kept, func(o member) bool { return o.name == m.name }); i >= 0 {
			kept[i] = m
		} else {
			kept = append(kept, m)
		}
	}
	return kept
}

func (p *parser) digits() {
	start := p.pos
	for p.peek()-'0' <= 9 {
		p.pos++
	}
	if p.pos == start {
		p.unexpected("invalid number", "a value")
	}
}

func (p *parser) number() Value {
	start := p.pos
	if p.accept('-'); !p.accept('0') {
		p.digits()
	} else if p.peek()-'0' <= 9 {
		p.fail("invalid number")
	}
	integerEnd := p.pos
	if p.accept('.') {
		p.digits()
	}
	if p.accept('e') || p.accept('E') {
		_ = p.accept('+') || p.accept('-')
		p.digits()
	}
	if p.err != nil {
		return Value{}
	}
	text := p.text[start:p.pos]
	if p.pos == integerEnd && text != "-0" {
		if n, err := strconv.ParseInt(text, 10, 64); err == nil {
			return NewInt(n)
		}
		if n, err := strconv.ParseUint(text, 10, 64); err == nil {
			return NewUint(n)
		}
	}
	f, err := strconv.ParseFloat(text, 64)
	if err != nil {
		p.pos--
		p.fail("number out of range")
	}
	return NewFloat(f)
}

func (p *parser) string() string {
	var unescaped []byte
	for p.pos++; p.err == nil; {
		start := p.pos
		for p.pos < len(p.text) && !needsEscape(p.text[p.pos]) {
			p.pos++
		}
		plain := p.text[start:p.pos]
		switch {
		case p.accept('"'):
			if unescaped == nil {
				return plain
			}
			return view(append(unescaped, plain...))
		case p.accept('\\'):
			unescaped = utf8.AppendRune(append(unescaped, plain...), p.escape())
		default:
			p.unexpected(`control character (\u0000-\u001F) found while parsing a string`, "a string")
		}
	}
	return ""
}

// escape reads what follows a backslash.
func (p *parser) escape() rune {
	if i := strings.IndexByte(escapeLetters, p.peek()); i >= 0 {
		p.pos++
		return rune(escapedBytes[i])
	}
	if !p.accept('u') {
		p.unexpected("invalid escape", "a string")
	}
	r := p.hex()
	if !utf16.IsSurrogate(r) {
		return r
	}
	if !p.accept('\\') || !p.accept('u') {
		p.unexpected("unexpected end of hex escape", "a string")
	}
	if r = utf16.DecodeRune(r, p.hex()); r == utf8.RuneError {
		p.fail("lone leading surrogate in hex escape")
	}
	return r
}

func (p *parser) hex() rune {
	end := min(p.pos+4, len(p.text))
	n, err := strconv.ParseUint(p.text[p.pos:end], 16, 16)
	if err != nil || end-p.pos < 4 {
		p.unexpected("invalid escape", "a string")
		return 0
	}
	p.pos = end
	return rune(n)
}
