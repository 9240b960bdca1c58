package jsondoc

import (
	"bytes"
	"math"
	"strconv"
	"strings"
)

// Format says how to lay out text. The zero Format is the compact form.
type Format struct {
	Indent  string // once per level, at the start of each line
	Newline string // before each line
	Space   string // after the colon of a member
	// Limit, if positive, lets serialization stop once the buffer is longer. The text is incomplete then.
	Limit int
}

// Append appends the value's compact text.
func (v Value) Append(dst []byte) []byte { return (&Format{}).Append(dst, v, 0) }

// String is the value's compact text.
func (v Value) String() string { return view(v.Append(nil)) }

// Exceeded reports whether a buffer is longer than the Limit.
func (f *Format) Exceeded(dst []byte) bool { return f.Limit > 0 && len(dst) > f.Limit }

// Append appends the text of a value that is nested in depth containers.
func (f *Format) Append(dst []byte, v Value, depth int) []byte {
	switch v.tag() {
	case tagNull:
		return append(dst, "null"...)
	case tagFalse, tagTrue:
		return strconv.AppendBool(dst, v.Bool())
	case tagInt:
		return strconv.AppendInt(dst, int64(v.n), 10)
	case tagUint:
		return strconv.AppendUint(dst, v.n, 10)
	case tagFloat:
		return appendFloat(dst, v.Float())
	case tagString:
		return appendString(dst, v.bytes())
	}
	return f.appendContainer(dst, v, depth)
}

func (f *Format) appendContainer(dst []byte, v Value, depth int) []byte {
	list := f.Begin(v.Kind(), depth)
	for step, child := range v.eachChild {
		if dst = f.Append(list.Next(dst, step.Name), child, depth+1); f.Exceeded(dst) {
			break
		}
	}
	return list.End(dst)
}

// List writes the text around the children of an array or object, which need not exist as a Value.
type List struct {
	format *Format
	kind   Kind
	depth  int
	begun  bool
}

// Begin starts an Array or Object that is nested in depth containers.
func (f *Format) Begin(k Kind, depth int) List { return List{format: f, kind: k, depth: depth} }

func (l *List) brackets() string {
	if l.kind == Object {
		return "{}"
	}
	return "[]"
}

// Next appends what precedes a child. An array ignores the name.
func (l *List) Next(dst []byte, name string) []byte {
	separator := byte(',')
	if !l.begun {
		separator, l.begun = l.brackets()[0], true
	}
	dst = l.format.line(append(dst, separator), l.depth+1)
	if l.kind == Object {
		dst = append(append(appendString(dst, name), ':'), l.format.Space...)
	}
	return dst
}

// End appends what follows the last child.
func (l *List) End(dst []byte) []byte {
	if !l.begun {
		return append(dst, l.brackets()...)
	}
	return append(l.format.line(dst, l.depth), l.brackets()[1])
}

func (f *Format) line(dst []byte, depth int) []byte {
	if f.Newline != "" && !f.Exceeded(dst) {
		dst = append(dst, f.Newline...)
	}
	for ; f.Indent != "" && depth > 0 && !f.Exceeded(dst); depth-- {
		dst = append(dst, f.Indent...)
	}
	return dst
}

// The bytes that have an escape of one letter, and those letters.
const (
	escapedBytes  = "\"\\/\b\f\n\r\t"
	escapeLetters = `"\/bfnrt`
)

func needsEscape(c byte) bool { return c < ' ' || c == '"' || c == '\\' }

func appendString(dst []byte, s string) []byte {
	const hex = "0123456789abcdef"
	dst = append(dst, '"')
	start := 0
	for i := range len(s) {
		c := s[i]
		if !needsEscape(c) {
			continue
		}
		dst, start = append(dst, s[start:i]...), i+1
		if n := strings.IndexByte(escapedBytes, c); n >= 0 {
			dst = append(dst, '\\', escapeLetters[n])
		} else {
			dst = append(dst, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		}
	}
	return append(append(dst, s[start:]...), '"')
}

// appendFloat writes the shortest text that reads back as f, laid out as RedisJSON does: 1.0, 0.00001, 1e-6, 1.5e16.
// The text is part of digests, so it must not change.
func appendFloat(dst []byte, f float64) []byte {
	start := len(dst)
	if abs := math.Abs(f); abs == 0 || abs >= 1e-5 && abs < 1e16 {
		if dst = strconv.AppendFloat(dst, f, 'f', -1, 64); bytes.IndexByte(dst[start:], '.') < 0 {
			dst = append(dst, ".0"...)
		}
		return dst
	}
	dst = strconv.AppendFloat(dst, f, 'e', -1, 64)
	e := start + bytes.IndexByte(dst[start:], 'e') + 1
	exponent, _ := strconv.Atoi(string(dst[e:])) // strconv has just written it
	return strconv.AppendInt(dst[:e], int64(exponent), 10)
}
