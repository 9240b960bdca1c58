package aggregate

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unsafe"

	"github.com/redoubtdb/redoubt/internal/resp"
)

// An Error has the text of an error reply, which is Redis's where Redis has one.
type Error string

func (e Error) Error() string { return string(e) }

func errorf(format string, a ...any) error { return Error(fmt.Sprintf(format, a...)) }

// Kind is the type of a Value.
type Kind uint8

const (
	KindMissing Kind = iota // the document has no such field
	KindNull
	KindNumber
	KindString
	KindArray
)

// A Value is the immutable content of a field. The zero Value is missing.
type Value struct {
	kind     Kind
	number   float64
	text     string
	elements []Value
	shown    *string // see ShownAs
}

// Null returns the null value.
func Null() Value { return Value{kind: KindNull} }

// Number returns a number. NUMERIC fields must be numbers, or they are sorted as text.
func Number(f float64) Value { return Value{kind: KindNumber, number: f} }

// String returns a string.
func String(s string) Value { return Value{kind: KindString, text: s} }

// Array returns an array, which keeps elements.
func Array(elements ...Value) Value { return Value{kind: KindArray, elements: elements} }

// ShownAs returns a value that steps treat as v, or as null if v is missing, and that replies show as text.
func (v Value) ShownAs(text string) Value {
	v = v.orNull()
	v.shown = &text
	return v
}

// Shown returns the argument of ShownAs, if there was one.
func (v Value) Shown() (string, bool) {
	if v.shown == nil {
		return "", false
	}
	return *v.shown, true
}

func boolean(b bool) Value {
	if b {
		return Number(1)
	}
	return Number(0)
}

// Kind returns the type of v.
func (v Value) Kind() Kind { return v.kind }

// Elements returns the elements of an array.
func (v Value) Elements() []Value { return v.elements }

// Float returns a number, or the number that a string spells.
func (v Value) Float() (float64, bool) {
	if v.kind != KindString {
		return v.number, v.kind == KindNumber
	}
	return resp.ParseDouble([]byte(v.text))
}

// Text returns a string, or a number as in replies. It is empty for other kinds.
func (v Value) Text() string {
	if v.kind == KindNumber {
		return FormatNumber(v.number)
	}
	return v.text
}

// FormatNumber formats as Redis's search does: integers in full, and other numbers with 12 significant digits.
func FormatNumber(f float64) string {
	switch {
	case math.IsNaN(f):
		return "nan"
	case math.IsInf(f, 1):
		return "inf"
	case math.IsInf(f, -1):
		return "-inf"
	case f == math.Trunc(f) && f >= -0x1p63 && f < 0x1p63:
		return strconv.FormatInt(int64(f), 10)
	}
	return strconv.FormatFloat(f, 'g', 12, 64)
}

// Write writes v as a reply. Numbers are bulk strings, also in RESP3.
func (v Value) Write(w *resp.Writer) {
	if v.shown != nil {
		v = String(*v.shown)
	}
	switch v.kind {
	case KindMissing, KindNull:
		w.Null()
	case KindArray:
		w.Array(len(v.elements))
		for _, e := range v.elements {
			e.Write(w)
		}
	default:
		w.BulkString(v.Text())
	}
}

func (v Value) absent() bool { return v.kind <= KindNull }

func (v Value) orNull() Value {
	if v.absent() {
		return Null()
	}
	return v
}

func (v Value) truth() bool { return v.number != 0 || v.text != "" || len(v.elements) > 0 }

// flatten yields the elements of an array, or else the value itself.
func (v Value) flatten(yield func(Value) bool) {
	if v.kind != KindArray {
		yield(v)
		return
	}
	slices.Values(v.elements)(yield)
}

const valueSize = int64(unsafe.Sizeof(Value{}))

func (v Value) size() int64 {
	shown, _ := v.Shown()
	return valueSize + int64(len(v.text)+len(shown)) + sizeOf(v.elements)
}

func sizeOf(values []Value) (n int64) {
	for _, v := range values {
		n += v.size()
	}
	return n
}

// appendKey appends bytes that are the same exactly for equal values of one kind.
func (v Value) appendKey(key []byte) []byte {
	key = append(key, byte(v.kind))
	switch v.kind {
	case KindNumber:
		if math.IsNaN(v.number) {
			v.number = math.NaN()
		}
		key = binary.LittleEndian.AppendUint64(key, math.Float64bits(v.number+0)) // -0 + 0 is 0
	case KindString:
		key = append(binary.AppendUvarint(key, uint64(len(v.text))), v.text...)
	case KindArray:
		key = binary.AppendUvarint(key, uint64(len(v.elements)))
		for _, e := range v.elements {
			key = e.appendKey(key)
		}
	}
	return key
}

// compare orders two values. A string is compared with a number as a number. If it spells none, the two are compared
// as text, and convertible is false.
func compare(a, b Value) (order int, convertible bool) {
	switch {
	case a.kind == KindArray && b.kind == KindArray:
		return slices.CompareFunc(a.elements, b.elements, func(a, b Value) int {
			order, _ := compare(a, b)
			return order
		}), true
	case a.absent() || b.absent() || a.kind == KindArray || b.kind == KindArray:
		return cmp.Compare(a.kind, b.kind), true
	case a.kind == KindString && b.kind == KindString:
		return strings.Compare(a.text, b.text), true
	}
	x, okX := a.Float()
	y, okY := b.Float()
	if !okX || !okY {
		return strings.Compare(a.Text(), b.Text()), false
	}
	return cmp.Compare(x, y), true
}

// A Field is a named value.
type Field struct {
	Name  string
	Value Value
}

// A Row is one result.
type Row []Field

// Write writes the row as a map, which is a flat array in RESP2.
func (r Row) Write(w *resp.Writer) {
	w.Map(len(r))
	for _, f := range r {
		w.BulkString(f.Name)
		f.Value.Write(w)
	}
}

func (r Row) size() int64 {
	n := int64(unsafe.Sizeof(r))
	for _, f := range r {
		n += int64(unsafe.Sizeof(f.Name)) + int64(len(f.Name)) + f.Value.size()
	}
	return n
}
