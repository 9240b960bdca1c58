package jsondoc

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// Step leads from an array to the element at Index, or from an object to the member called Name.
type Step struct {
	Name  string
	Index int // negative for a member
}

const noIndex = -1

// Name is the step to a member.
func Name(name string) Step { return Step{name, noIndex} }

// IsName reports whether the step leads to a member.
func (s Step) IsName() bool { return s.Index < 0 }

// Child returns the value that a step leads to.
func (v Value) Child(s Step) (Value, bool) {
	if s.IsName() {
		return v.Member(s.Name)
	}
	return v.Index(s.Index)
}

// Pointer is one location in a document. The empty Pointer is the root.
//
// Its text is a JSONPath such as $["a"][0], in which only \ and " are escaped. The log stores this
// text, so its syntax and meaning must never change.
type Pointer []Step

// At returns the value at a location.
func (v Value) At(p Pointer) (_ Value, ok bool) {
	for _, s := range p {
		if v, ok = v.Child(s); !ok {
			return v, false
		}
	}
	return v, true
}

// Contains reports whether o is p or a location inside it.
func (p Pointer) Contains(o Pointer) bool { return len(p) <= len(o) && slices.Equal(p, o[:len(p)]) }

// Compare orders a container before its children, elements by index and members by name.
func (p Pointer) Compare(o Pointer) int {
	return slices.CompareFunc(p, o, func(a, b Step) int { return cmp.Or(cmp.Compare(a.Index, b.Index), strings.Compare(a.Name, b.Name)) })
}

// Append appends the pointer's text.
func (p Pointer) Append(dst []byte) []byte {
	dst = append(dst, '$')
	for _, s := range p {
		if !s.IsName() {
			dst = append(strconv.AppendInt(append(dst, '['), int64(s.Index), 10), ']')
			continue
		}
		dst = append(dst, '[', '"')
		for _, c := range []byte(s.Name) {
			if c == '"' || c == '\\' {
				dst = append(dst, '\\')
			}
			dst = append(dst, c)
		}
		dst = append(dst, '"', ']')
	}
	return dst
}

// ParsePointer reads the text that Pointer.Append writes, and reports false for any other.
func ParsePointer(text []byte) (p Pointer, ok bool) {
	text, ok = bytes.CutPrefix(text, []byte("$"))
	for ok && len(text) > 0 {
		var s Step
		s, text, ok = cutStep(text)
		if p = append(p, s); len(p) > MaxDepth {
			return nil, false
		}
	}
	return p, ok
}

func cutStep(text []byte) (s Step, rest []byte, ok bool) {
	if len(text) < len("[0]") || text[0] != '[' {
		return s, nil, false
	}
	if text[1] != '"' {
		digits, rest, closed := bytes.Cut(text[1:], []byte("]"))
		n, err := strconv.ParseUint(string(digits), 10, 31)
		return Step{Index: int(n)}, rest, closed && err == nil && (digits[0] != '0' || len(digits) == 1)
	}
	var name strings.Builder
	for i := 2; i+1 < len(text); i++ {
		switch text[i] {
		case '"':
			return Name(name.String()), text[i+2:], text[i+1] == ']'
		case '\\':
			if i++; text[i] != '"' && text[i] != '\\' {
				return s, nil, false
			}
		}
		name.WriteByte(text[i])
	}
	return s, nil, false
}
