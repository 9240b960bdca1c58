package jsonpath

import (
	"strings"

	"github.com/redoubtdb/redoubt/data/jsondoc"
)

// ParseValkey is Parse for a path of valkey-json, which selects differently:
//
//   - a filter on anything but an array tests that value itself, and [*] before a filter has no effect;
//   - a comparison holds only for two scalars of one type, even with !=, and null has no order;
//   - a negative index before the start of an array selects nothing;
//   - double quotes have JSON's escapes, and names need fewer quotes;
//   - $name is a JSONPath, a final .. selects every array and object, and a slice can have a negative step.
func ParseValkey(text []byte) (*Path, error) { return parse(text, true) }

// IsLegacyInValkey is IsLegacy for ParseValkey.
func IsLegacyInValkey(text []byte) bool { return len(text) == 0 || text[0] != '$' }

func inValkeyName(c byte) bool { return c > ' ' && strings.IndexByte(`.[]()<>=!'"|&`, c) < 0 }

// An Obstacle is what has stopped a path before it could branch. valkey-json has an error for each.
type Obstacle uint8

// The obstacles.
const (
	NoObstacle   Obstacle = iota
	NoParent              // a member is missing that is not the path's last
	NotObject             // a name is applied to something else
	NotArray              // an index or slice is applied to something else
	NotContainer          // a wildcard is applied to a scalar
	OutOfBounds
)

// Obstacle returns why the path has no match in a document.
func (p *Path) Obstacle(v jsondoc.Value) Obstacle {
	for i := range p.segments {
		var found bool
		switch s := &p.segments[i]; {
		case s.recursive:
			return NoObstacle
		case s.kind == byName && v.Kind() != jsondoc.Object:
			return NotObject
		case (s.kind == byIndex || s.kind == bySlice) && v.Kind() != jsondoc.Array:
			return NotArray
		case s.kind == byWildcard && !v.IsContainer():
			return NotContainer
		case len(s.names) == 1:
			if v, found = v.Member(s.names[0]); !found && i < len(p.segments)-1 {
				return NoParent
			}
		case len(s.indexes) != 1:
			return NoObstacle
		case s.indexes[0] < -v.Len() || s.indexes[0] >= v.Len():
			return OutOfBounds
		default:
			v, _ = v.Index(clamp(s.indexes[0], v.Len()))
		}
	}
	return NoObstacle
}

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
