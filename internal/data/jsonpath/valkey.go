package jsonpath

import "github.com/redoubtdb/redoubt/internal/data/jsondoc"

// ParseValkey is Parse for a path that valkey-json has evaluated, which selects differently:
//
//   - a filter on anything but an array tests that value itself, and [*] before a filter has no effect;
//   - a comparison holds only for two scalars of one type, even with !=, and null has no order;
//   - a negative index before the start of an array selects nothing;
//   - double quotes have JSON's escapes.
func ParseValkey(text []byte) (*Path, error) { return parse(text, true) }

// Recursive reports whether the path has a recursive descent.
func (p *Path) Recursive() bool {
	for i := range p.segments {
		if p.segments[i].recursive {
			return true
		}
	}
	return false
}

// valkeyQuoted reads a string from its opening quote.
func (p *parser) valkeyQuoted(quote byte) string {
	var literal []byte
	for i := p.pos + 1; i < len(p.text); i++ {
		switch c := p.text[i]; {
		case c == quote && quote == '\'':
			p.pos = i + 1
			return string(literal)
		case c == quote:
			v, err := jsondoc.Parse([]byte(p.text[p.pos : i+1]))
			if p.pos = i + 1; err != nil {
				p.fail("a JSON string")
			}
			return v.Str()
		case c == '\\' && i+1 < len(p.text):
			if i++; quote == '\'' && p.text[i] != quote && p.text[i] != c {
				p.fail("double quotes around this escape")
				return ""
			}
		}
		literal = append(literal, p.text[i])
	}
	p.fail("a closing quote")
	return ""
}

// filtersItself reports whether a segment tests v instead of its children.
func (s *selection) filtersItself(seg *segment, v jsondoc.Value) bool {
	return s.valkey && seg.kind == byFilter && v.Kind() != jsondoc.Array && (v.IsContainer() || !seg.recursive)
}

// valkeyComparable reports whether a comparison can hold.
func valkeyComparable(op operator, left, right []jsondoc.Value) bool {
	if len(left) != 1 || len(right) != 1 {
		return false
	}
	_, sameType := order(left[0], right[0])
	return sameType && (op == opEqual || left[0].Kind() != jsondoc.Null)
}
