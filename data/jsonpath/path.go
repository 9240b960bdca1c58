// Package jsonpath parses paths in RedisJSON's two syntaxes and finds their matches in a document.
//
// A JSONPath is $, or begins with $. or $[. Anything else is a legacy path, which selects the same as the
// JSONPath with $ or $. in front; only the replies of commands differ.
//
// Selection follows RedisJSON where that differs from RFC 9535:
//
//   - a negative index before the start of an array selects its first element;
//   - the step of a slice is positive, and a union has only names or only indexes;
//   - a comparison with several matches holds if it holds for any of them, and != is the negation of ==;
//   - a missing value is not equal to another missing value;
//   - false is less than true, and <= and >= do not hold for equal arrays or objects;
//   - =~ matches a regular expression (RE2) anywhere in a string, and there are no functions;
//   - in quotes, a backslash escapes only itself and the quote.
//
// The work of a selection is bounded by a Budget. A Path is immutable and safe for concurrent use.
package jsonpath

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/redoubtdb/redoubt/data/jsondoc"
)

const (
	// MaxLength is the longest path in bytes. The text of a jsondoc.Pointer may be longer.
	MaxLength = 16 << 10
	// maxNesting bounds the nesting of filters, parentheses and negations.
	maxNesting = 64
	// maxSegments bounds the recursion of a selection.
	maxSegments = 2 * jsondoc.MaxDepth
)

// Errors for paths beyond the limits.
var (
	ErrTooLong    = fmt.Errorf("path exceeds the limit of %d KiB", MaxLength>>10)
	ErrTooComplex = errors.New("path needs too much work on this document: use fewer recursive descents, wildcards or regular expressions")
	ErrTooMany    = errors.New("path has too many matches")
)

// Path is a parsed path.
type Path struct {
	segments []segment
	legacy   bool
	valkey   bool // see ParseValkey
}

// segment selects children of a value.
type segment struct {
	kind      selector
	recursive bool // it applies to the value and all its descendants
	names     []string
	indexes   []int
	start     int
	end       int
	step      int
	filter    *condition
}

type selector uint8

const (
	byName selector = iota
	byIndex
	bySlice
	byWildcard
	byFilter
	byContainer // the array or object itself, for a path of valkey-json that ends in ..
)

// Parse reads a path in either syntax. The result does not refer to text.
//
// Errors: ErrTooLong, jsondoc.ErrNotUTF8, or a *SyntaxError.
func Parse[Text string | []byte](text Text) (*Path, error) { return parse([]byte(text), false) }

// ParseAttribute is Parse for the paths of a search index, where $name is short for $.name.
func ParseAttribute(text string) (*Path, error) {
	if name, ok := strings.CutPrefix(text, "$"); ok && IsLegacy([]byte(text)) {
		if p, err := Parse("$." + name); err == nil {
			return p, nil
		}
	}
	return Parse(text)
}

func parse(text []byte, valkey bool) (*Path, error) {
	if !utf8.Valid(text) {
		return nil, jsondoc.ErrNotUTF8
	}
	if at, ok := jsondoc.ParsePointer(text); ok {
		return To(at), nil
	}
	if len(text) > MaxLength {
		return nil, ErrTooLong
	}
	p := parser{text: string(text), valkey: valkey}
	path := &Path{legacy: IsLegacy(text), valkey: valkey}
	switch {
	case valkey && path.legacy && !IsLegacyInValkey(text):
		p.text, path.legacy = "$."+p.text[1:], false
	case !path.legacy:
	case p.text == ".":
		p.text = "$"
	case len(text) > 0 && text[0] == '.':
		p.text = "$" + p.text
	default:
		p.text = "$." + p.text
	}
	p.pos = len("$")
	if path.segments = p.segments(); p.pos < len(p.text) {
		p.fail("'.', '..' or '['")
	}
	if p.err != nil {
		return nil, p.err
	}
	return path, nil
}

// IsLegacy reports whether the text of a path has the legacy syntax.
func IsLegacy(text []byte) bool {
	return len(text) == 0 || text[0] != '$' || len(text) > 1 && text[1] != '.' && text[1] != '['
}

// To returns the path of one location.
func To(at jsondoc.Pointer) *Path {
	p := &Path{segments: make([]segment, len(at))}
	for i, s := range at {
		if s.IsName() {
			p.segments[i] = segment{kind: byName, names: []string{s.Name}}
		} else {
			p.segments[i] = segment{kind: byIndex, indexes: []int{s.Index}}
		}
	}
	return p
}

// Legacy reports whether the path has the legacy syntax.
func (p *Path) Legacy() bool { return p.legacy }

// IsRoot reports whether the path is $ or its legacy form.
func (p *Path) IsRoot() bool { return len(p.segments) == 0 }

// Static reports whether the path consists of single names and indexes, and so has at most one match.
func (p *Path) Static() bool {
	for i := range p.segments {
		if s := &p.segments[i]; s.recursive || len(s.names)+len(s.indexes) != 1 {
			return false
		}
	}
	return true
}

// Scope returns a part of a document that alone decides the outcome of Select, such as $.a for $.a[*].b.
func (p *Path) Scope(root jsondoc.Value) jsondoc.Value {
	if slices.ContainsFunc(p.segments, func(s segment) bool { return s.recursive || s.kind == byFilter || len(s.names)+len(s.indexes) > 1 }) {
		return root // a filter can read it, and the others can exhaust a Budget, which depends on its size
	}
	scope := root
	for i := 0; i < len(p.segments) && p.segments[i].kind == byName; i++ {
		member, ok := scope.Member(p.segments[i].names[0])
		if !ok {
			break
		}
		scope = member
	}
	return scope
}

// HasFilter reports whether the matches depend on a document's values, and not only on its structure.
func (p *Path) HasFilter() bool {
	return slices.ContainsFunc(p.segments, func(s segment) bool { return s.kind == byFilter })
}

// SplitName splits a path that ends in a single name. It reports false if it does not end in one.
func (p *Path) SplitName() (parent *Path, name string, ok bool) {
	last := len(p.segments) - 1
	if last < 0 || len(p.segments[last].names) != 1 {
		return nil, "", false
	}
	return &Path{p.segments[:last], p.legacy, p.valkey}, p.segments[last].names[0], true
}

// Lookup finds the match of a path of plain names, such as $.a.b or a.b, without allocating. It reports
// false if there is no match or the path is of another form; Parse and Select then give the answer.
func Lookup(text []byte, root jsondoc.Value) (v jsondoc.Value, ok bool) {
	switch {
	case len(text) == 0 || len(text) > maxSegments:
		return v, false
	case len(text) == 1 && (text[0] == '$' || text[0] == '.'):
		return root, true
	case !IsLegacy(text):
		text = text[1:]
	}
	if text[0] == '.' {
		text = text[1:]
	}
	for v = root; ; {
		n := 0
		for n < len(text) && nameByte[text[n]] {
			n++
		}
		if n == 0 {
			return v, false
		}
		if v, ok = v.Member(string(text[:n])); !ok || n == len(text) {
			return v, ok
		}
		if text[n] != '.' {
			return v, false
		}
		text = text[n+1:]
	}
}
