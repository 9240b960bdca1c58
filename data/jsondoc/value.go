package jsondoc

import (
	"iter"
	"math"
	"strings"
	"unsafe"
)

const (
	// MaxDepth is how deeply arrays and objects may be nested, as in RedisJSON.
	MaxDepth = 127
	// MaxSize bounds a document's Size. Its text is at most six times as long, and so fits one Redis string.
	MaxSize = 64 << 20
)

// Kind is the type of a value.
type Kind uint8

// The kinds of values.
const (
	Null Kind = iota
	Bool
	Integer // an int64, or a uint64 above that range
	Float
	String
	Array
	Object
)

// String is the reply of JSON.TYPE.
func (k Kind) String() string {
	return [...]string{"null", "boolean", "integer", "number", "string", "array", "object"}[k]
}

// tag is a kind together with its representation.
type tag uint8

const (
	tagNull tag = iota
	tagFalse
	tagTrue
	tagInt
	tagUint
	tagFloat
	tagString
	tagArray  // packed
	tagVector // a packed array of floats only
	tagObject // packed
	tagArrayNode
	tagObjectNode
	tagDeleted // the place of a member that was removed from an objectNode
)

var kinds = [...]Kind{Null, Bool, Bool, Integer, Integer, Float, String, Array, Array, Object, Array, Object, Null}

// Value is a JSON value. The zero Value is null.
type Value struct {
	// A number has p in numberMarks and its bits in n. Any other value has its tag in the high byte of n.
	// Strings and packed values are the bytes at p, with their length in the rest of n. For nodes, p is the node.
	p unsafe.Pointer
	n uint64
}

const tagShift = 56

// numberMarks has one address each for tagInt, tagUint and tagFloat.
var numberMarks [3]byte

func number(t tag, bits uint64) Value { return Value{unsafe.Pointer(&numberMarks[t-tagInt]), bits} }

func tagged(t tag, p unsafe.Pointer) Value { return Value{p, uint64(t) << tagShift} }

func ofBytes(t tag, s string) Value {
	if s == "" {
		return tagged(t, nil)
	}
	return Value{unsafe.Pointer(unsafe.StringData(s)), uint64(t)<<tagShift | uint64(len(s))}
}

// view is b as a string. b must not change while that is in use.
func view(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

func (v Value) tag() tag {
	if d := uintptr(v.p) - uintptr(unsafe.Pointer(&numberMarks)); d < uintptr(len(numberMarks)) {
		return tagInt + tag(d)
	}
	return tag(v.n >> tagShift)
}

func (v Value) bytes() string       { return unsafe.String((*byte)(v.p), v.n&(1<<tagShift-1)) }
func (v Value) array() *arrayNode   { return (*arrayNode)(v.p) }
func (v Value) object() *objectNode { return (*objectNode)(v.p) }
func (v Value) isNode() bool        { return v.tag() >= tagArrayNode }

// NewBool returns true or false.
func NewBool(b bool) Value {
	if b {
		return tagged(tagTrue, nil)
	}
	return tagged(tagFalse, nil)
}

// NewInt returns an integer.
func NewInt(n int64) Value { return number(tagInt, uint64(n)) }

// NewUint returns an integer.
func NewUint(n uint64) Value {
	if n > math.MaxInt64 {
		return number(tagUint, n)
	}
	return number(tagInt, n)
}

// NewFloat returns a float. f must be finite.
func NewFloat(f float64) Value { return number(tagFloat, math.Float64bits(f)) }

// NewString returns a string, without copying it. s must be valid UTF-8.
func NewString(s string) Value { return ofBytes(tagString, s) }

// Empty returns an Array or Object without children.
func Empty(k Kind) Value { return pack(make([]byte, 0, headerSize), packedTag(k), nil) }

// Kind is the value's type.
func (v Value) Kind() Kind { return kinds[v.tag()] }

// IsNumber reports whether the value is an Integer or a Float.
func (v Value) IsNumber() bool { return v.Kind() == Integer || v.Kind() == Float }

// IsContainer reports whether the value is an Array or an Object.
func (v Value) IsContainer() bool { return v.Kind() >= Array }

// Bool reports whether the value is true.
func (v Value) Bool() bool { return v.tag() == tagTrue }

// Int returns the value if it is an integer in the range of int64.
func (v Value) Int() (n int64, ok bool) {
	if v.tag() != tagInt {
		return 0, false
	}
	return int64(v.n), true
}

// Float is the float64 nearest to a number, and 0 for any other value.
func (v Value) Float() float64 {
	switch v.tag() {
	case tagInt:
		return float64(int64(v.n))
	case tagUint:
		return float64(v.n)
	case tagFloat:
		return math.Float64frombits(v.n)
	}
	return 0
}

// Str is the content of a string, and "" for any other value.
func (v Value) Str() string {
	if v.tag() != tagString {
		return ""
	}
	return v.bytes()
}

// Len is the number of elements or members, and 0 for a scalar.
func (v Value) Len() int {
	switch v.tag() {
	case tagArray, tagVector, tagObject:
		return uint16At(v.bytes(), 1)
	case tagArrayNode:
		return len(v.array().elements)
	case tagObjectNode:
		return len(v.object().members) - v.object().deleted
	}
	return 0
}

// Index returns an element of an array. It reports false if there is none at i, or the value is no array.
func (v Value) Index(i int) (Value, bool) {
	switch {
	case v.Kind() != Array || i < 0 || i >= v.Len():
		return Value{}, false
	case v.isNode():
		return v.array().elements[i], true
	}
	element, _ := decode(v.bytes()[v.offset(i):])
	return element, true
}

// Member returns a member of an object. It reports false if there is none of that name, or the value is no object.
func (v Value) Member(name string) (Value, bool) {
	switch v.tag() {
	case tagObject:
		value, i := v.findPacked(name)
		return value, i >= 0
	case tagObjectNode:
		if i := v.object().find(name); i >= 0 {
			return v.object().members[i].value, true
		}
	}
	return Value{}, false
}

// Children iterates over the elements of an array or the members of an object, in order.
func (v Value) Children() iter.Seq2[Step, Value] { return v.eachChild }

func (v Value) eachChild(yield func(Step, Value) bool) {
	switch v.tag() {
	case tagArray, tagVector, tagObject:
		for i, rest, named := 0, v.bytes()[headerSize:], v.tag() == tagObject; rest != ""; i++ {
			step := Step{Index: i}
			if named {
				step.Index = noIndex
				step.Name, rest = cutCounted(rest)
			}
			var child Value
			if child, rest = decode(rest); !yield(step, child) {
				return
			}
		}
	case tagArrayNode:
		for i, element := range v.array().elements {
			if !yield(Step{Index: i}, element) {
				return
			}
		}
	case tagObjectNode:
		for _, m := range v.object().members {
			if m.value.tag() != tagDeleted && !yield(Name(m.name), m.value) {
				return
			}
		}
	}
}

// Elements iterates over an array. Any other value has no elements.
func (v Value) Elements() iter.Seq2[int, Value] {
	return func(yield func(int, Value) bool) {
		if v.Kind() == Array {
			v.eachChild(func(s Step, element Value) bool { return yield(s.Index, element) })
		}
	}
}

// Members iterates over an object, in order. Any other value has no members.
func (v Value) Members() iter.Seq2[string, Value] {
	return func(yield func(string, Value) bool) {
		if v.Kind() == Object {
			v.eachChild(func(s Step, value Value) bool { return yield(s.Name, value) })
		}
	}
}

// NextMember returns the first member of an object from a cursor on, and the cursor after it. Cursors begin at 0 and
// are valid until the object changes. In a Clone, the cursor after n members is n.
func (v Value) NextMember(cursor int) (name string, value Value, next int, ok bool) {
	if v.tag() == tagObjectNode {
		for i, m := range v.object().members[cursor:] {
			if m.value.tag() != tagDeleted {
				return m.name, m.value, cursor + i + 1, true
			}
		}
		return "", Value{}, 0, false
	}
	for name, value := range v.Members() { // a packed object has few
		if next++; next > cursor {
			return name, value, next, true
		}
	}
	return "", Value{}, 0, false
}

// Depth is how deeply arrays and objects are nested in the value: 0 for a scalar. It visits all of it.
func (v Value) Depth() (depth int) {
	if !v.IsContainer() {
		return 0
	}
	for _, child := range v.eachChild {
		depth = max(depth, child.Depth())
	}
	return depth + 1
}

// Clone returns a deep copy.
func (v Value) Clone() Value {
	if !v.isNode() {
		return v.detach()
	}
	children := v.childList()
	for i, m := range children {
		if m.value.isNode() {
			children[i].value = m.value.Clone()
		}
	}
	return newNode(v.Kind(), children)
}

// detach moves a string or packed value into an allocation of its own.
func (v Value) detach() Value {
	if t := v.tag(); t >= tagString && t <= tagObject {
		return ofBytes(t, strings.Clone(v.bytes()))
	}
	return v
}

func (v Value) childList() []member {
	children := make([]member, 0, v.Len())
	for step, child := range v.eachChild {
		children = append(children, member{step.Name, child})
	}
	return children
}
