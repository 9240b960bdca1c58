package script

import (
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/data/lua"
)

// jsonReader reads one value, from text that a NUL ends as well as its end. It keeps what it has
// read on the Lua stack, where its memory counts.
type jsonReader struct {
	l     *lua.Thread
	cfg   *jsonConfig
	s     string
	at    int // what is read next
	depth int

	// The token that was read last.
	kind  tokenKind
	start int
	value lua.Value // of a scalar
	why   string    // what is wrong with an invalid one
}

// tokenKind is a kind of token.
type tokenKind uint8

const (
	invalid tokenKind = iota
	jsonString
	jsonNumber
	jsonBoolean
	jsonNull
	objectBegin
	objectEnd
	arrayBegin
	arrayEnd
	colon
	comma
	theEnd
)

// tokenNames are what errors call them.
var tokenNames = [...]string{
	"T_ERROR", "T_STRING", "T_NUMBER", "T_BOOLEAN", "T_NULL", "T_OBJ_BEGIN", "T_OBJ_END", "T_ARR_BEGIN", "T_ARR_END", "T_COLON", "T_COMMA", "T_END",
}

var punctuation = [256]tokenKind{'{': objectBegin, '}': objectEnd, '[': arrayBegin, ']': arrayEnd, ',': comma, ':': colon}

func jsonDecode(l *lua.Thread, cfg *jsonConfig) int {
	if l.Top() != 1 {
		l.ArgError(1, "expected 1 argument")
	}
	s := l.CheckString(1)
	if len(s) >= 2 && (s[0] == 0 || s[1] == 0) {
		l.Errorf("JSON parser does not support UTF-16 or UTF-32")
	}
	r := jsonReader{l: l, cfg: cfg, s: s}
	r.next()
	r.push()
	if r.next(); r.kind != theEnd {
		r.expected("the end")
	}
	return 1
}

func (r *jsonReader) expected(what string) {
	found := tokenNames[r.kind]
	if r.kind == invalid {
		found = r.why
	}
	r.l.Errorf("Expected %s but found %s at character %d", what, found, r.start+1)
}

func (r *jsonReader) byteAt(i int) byte {
	if i < len(r.s) {
		return r.s[i]
	}
	return 0
}

func (r *jsonReader) wrong(why string) { r.kind, r.start, r.why = invalid, r.at, why }

// next reads a token.
func (r *jsonReader) next() {
	c := r.byteAt(r.at)
	for ; c == ' ' || c == '\t' || c == '\n' || c == '\r'; c = r.byteAt(r.at) {
		r.at++
	}
	r.l.Work(r.at - r.start)
	if r.start, r.kind = r.at, punctuation[c]; r.kind != invalid {
		r.at++
		return
	}
	switch rest := r.s[r.at:]; {
	case c == 0:
		r.kind = theEnd
	case c == '"':
		r.string()
	case c == '-' || isDigit(c):
		if !r.cfg.decodeInvalid && !validNumber(rest) {
			r.wrong("invalid number")
			return
		}
		r.number(rest)
	case strings.HasPrefix(rest, "true"):
		r.scalar(jsonBoolean, lua.True, len("true"))
	case strings.HasPrefix(rest, "false"):
		r.scalar(jsonBoolean, lua.False, len("false"))
	case strings.HasPrefix(rest, "null"):
		r.scalar(jsonNull, lua.Null, len("null"))
	case r.cfg.decodeInvalid && strings.IndexByte("+iInN", c) >= 0 && !validNumber(rest):
		r.number(rest)
	default:
		r.wrong("invalid token")
	}
}

// scalar takes a token of n bytes that has a value.
func (r *jsonReader) scalar(kind tokenKind, v lua.Value, n int) {
	r.kind, r.value, r.at = kind, v, r.at+n
}

// validNumber tells whether a number begins as JSON has them: without "+", "0x", "inf" or zeros in
// front.
func validNumber(s string) bool {
	if s[0] == '+' {
		return false
	}
	s = strings.TrimPrefix(s, "-")
	if len(s) > 1 && s[0] == '0' {
		return s[1]|0x20 != 'x' && !isDigit(s[1])
	}
	low := strings.ToLower(s[:min(len(s), 3)])
	return low != "inf" && low != "nan"
}

func (r *jsonReader) number(s string) {
	if f, n := lua.ScanNumber(s); n > 0 {
		r.scalar(jsonNumber, lua.Number(f), n)
	} else {
		r.wrong("invalid number")
	}
}

// plainEnd is where the bytes from at on end that stand for themselves in a string.
func (r *jsonReader) plainEnd(at int) int {
	s := r.s
	for at < len(s) && s[at] != '"' && s[at] != '\\' && s[at] != 0 {
		at++
	}
	return at
}

func (r *jsonReader) string() {
	r.at++
	end := r.plainEnd(r.at)
	if r.byteAt(end) == '"' {
		r.scalar(jsonString, r.l.NewName(r.s[r.at:end]), end+1-r.at)
		return
	}
	for b := r.l.NewBuffer(); ; end = r.plainEnd(r.at) {
		r.l.Work(4)
		b.Write(r.s[r.at:end])
		switch r.at = end; r.byteAt(end) {
		case 0:
			r.wrong("unexpected end of string")
			return
		case '"':
			r.scalar(jsonString, b.Value(), 1)
			return
		}
		if !r.escape(&b) {
			return
		}
	}
}

// escape reads what starts with a backslash; false if it is invalid.
func (r *jsonReader) escape(b *lua.Buffer) bool {
	c := r.byteAt(r.at + 1)
	if i := strings.IndexByte(`"\/btnfr`, c); i >= 0 {
		b.Add("\"\\/\b\t\n\f\r"[i])
		r.at += 2
		return true
	}
	if c != 'u' {
		r.wrong("invalid escape code")
		return false
	}
	code, n := r.codePoint()
	if n == 0 {
		r.wrong("invalid unicode escape code")
		return false
	}
	b.Grow(4)
	b.B, r.at = appendUTF8(b.B, code), r.at+n
	return true
}

// codePoint reads \uXXXX, or a pair of them, and how many bytes that is; 0: it makes no sense.
func (r *jsonReader) codePoint() (code, n int) {
	unit := func(at int) int {
		if r.byteAt(at) != '\\' || r.byteAt(at+1) != 'u' || at+6 > len(r.s) {
			return -1
		}
		v, err := strconv.ParseUint(r.s[at+2:at+6], 16, 32)
		if err != nil {
			return -1
		}
		return int(v)
	}
	high := unit(r.at)
	switch {
	case high < 0:
		return 0, 0
	case high&0xf800 != 0xd800:
		return high, 6
	}
	low := unit(r.at + 6)
	if high&0x400 != 0 || low < 0 || low&0xfc00 != 0xdc00 {
		return 0, 0
	}
	return (high&0x3ff<<10 | low&0x3ff) + 0x10000, 12
}

// appendUTF8 writes any code point, as cjson does.
func appendUTF8(b []byte, c int) []byte {
	switch {
	case c <= 0x7f:
		return append(b, byte(c))
	case c <= 0x7ff:
		return append(b, byte(c>>6|0xc0), byte(c&0x3f|0x80))
	case c <= 0xffff:
		return append(b, byte(c>>12|0xe0), byte(c>>6&0x3f|0x80), byte(c&0x3f|0x80))
	}
	return append(b, byte(c>>18|0xf0), byte(c>>12&0x3f|0x80), byte(c>>6&0x3f|0x80), byte(c&0x3f|0x80))
}

// push pushes the value that begins with the present token.
func (r *jsonReader) push() {
	switch r.kind {
	case jsonString, jsonNumber, jsonBoolean, jsonNull:
		r.l.Push(r.value)
	case objectBegin:
		r.l.Push(r.l.PopPairs(r.items(objectEnd, "comma or object end")).Value())
	case arrayBegin:
		t := r.l.PopList(r.items(arrayEnd, "comma or array end"))
		if r.l.Push(t.Value()); r.cfg.markArrays {
			t.SetMetatable(field(r.l, keyIsArray, lua.True))
			t.Metatable().ReadOnly = true
		}
	default:
		r.expected("value")
	}
}

// items pushes the values of an array, or the keys and values of an object, and counts them.
func (r *jsonReader) items(end tokenKind, afterItem string) (n int) {
	if r.depth++; r.depth > min(r.cfg.decodeDepth, maxJSONDepth) {
		r.l.Errorf("Found too many nested data structures (%d) at character %d", r.depth, r.at)
	}
	for r.next(); n > 0 || r.kind != end; r.next() {
		if end == objectEnd {
			r.pushKey()
		}
		r.push()
		n++
		if r.next(); r.kind == end {
			break
		}
		if r.kind != comma {
			r.expected(afterItem)
		}
	}
	r.depth--
	return n
}

// pushKey pushes the present token as a key, and moves to its value.
func (r *jsonReader) pushKey() {
	if r.kind != jsonString {
		r.expected("object key string")
	}
	r.l.Push(r.value)
	if r.next(); r.kind != colon {
		r.expected("colon")
	}
	r.next()
}
