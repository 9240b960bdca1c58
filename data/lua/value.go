package lua

import (
	"math"
	"unsafe"
)

// Type is the type of a value.
type Type uint8

// The types. Null is the only value of TypeUserdata.
const (
	TypeNil Type = iota
	TypeBoolean
	TypeString
	TypeTable
	TypeFunction
	TypeThread
	TypeUserdata
	TypeNumber
)

var typeNames = [...]string{"nil", "boolean", "string", "table", "function", "thread", "userdata", "number"}

func (t Type) String() string { return typeNames[t] }

// Value is a Lua value. The zero Value is nil. Compare values with RawEqual, not with ==.
//
// A number has p == numberTag and its bits in n. Any other value has its Type in the low three bits
// of n. Only nil and false have p == nil. A string has its bytes at p, its length in the next 29 bits
// of n, and its hash, or 0 if that is not computed yet, in the high 32.
type Value struct {
	p unsafe.Pointer
	n uint64
}

const (
	typeBits = 3
	typeMask = 1<<typeBits - 1
	// MaxStringLen is the length of the longest string.
	MaxStringLen = 1<<(32-typeBits) - 1
)

// Addresses that stand for values without an object.
var numberTag, trueTag, nullTag, emptyTag byte

// The values that have a type of their own, or share it with one other.
var (
	Nil   = Value{}
	False = Value{nil, uint64(TypeBoolean)}
	True  = Value{unsafe.Pointer(&trueTag), uint64(TypeBoolean)}
	// Null is a light userdata that holds the null pointer.
	Null = Value{unsafe.Pointer(&nullTag), uint64(TypeUserdata)}
)

// Bool returns True or False.
func Bool(b bool) Value {
	if b {
		return Value{unsafe.Pointer(&trueTag), uint64(TypeBoolean)}
	}
	return Value{nil, uint64(TypeBoolean)}
}

// Number returns f as a value.
func Number(f float64) Value { return Value{unsafe.Pointer(&numberTag), math.Float64bits(f)} }

// Int returns i as a number.
func Int(i int) Value { return Number(float64(i)) }

// String returns s as a value without counting its memory, so it is for constants and strings that
// were counted already; see Thread.NewString. s is at most MaxStringLen long.
func String(s string) Value {
	switch {
	case s == "":
		return Value{unsafe.Pointer(&emptyTag), uint64(TypeString)}
	case len(s) > MaxStringLen:
		panic("lua: string too long")
	}
	return Value{unsafe.Pointer(unsafe.StringData(s)), uint64(len(s))<<typeBits | uint64(TypeString)}
}

// Key is String for a value that is used as a table key many times.
func Key(s string) Value { return String(s).hashed() }

// Type returns the value's type.
func (v Value) Type() Type {
	if v.IsNumber() {
		return TypeNumber
	}
	return Type(v.n & typeMask)
}

// IsNil reports whether v is nil.
func (v Value) IsNil() bool { return v.p == nil && v.n == 0 }

// Truthy reports whether v is neither nil nor false.
func (v Value) Truthy() bool { return v.p != nil }

// IsNumber reports whether v is a number.
func (v Value) IsNumber() bool { return v.p == unsafe.Pointer(&numberTag) }

// IsString reports whether v is a string.
func (v Value) IsString() bool { return v.n&typeMask == uint64(TypeString) && !v.IsNumber() }

// IsText reports whether v is a string or a number, which converts to one.
func (v Value) IsText() bool { return v.n&typeMask == uint64(TypeString) || v.IsNumber() }

func (v Value) is(t Type) bool { return v.n == uint64(t) && !v.IsNumber() }

// Float returns a number's value. v must be a number.
func (v Value) Float() float64 { return math.Float64frombits(v.n) }

// float is Float for the interpreter's loop. It loads straight into a floating-point register, whereas
// the compiler takes Float's bits through an integer register, which lengthens every chain of arithmetic.
func (v *Value) float() float64 { return *(*float64)(unsafe.Pointer(&v.n)) }

// setNumber is *v = Number(f). It spares a register that holds a number already the write of a pointer.
func (v *Value) setNumber(f float64) {
	v.n = math.Float64bits(f)
	if !v.IsNumber() {
		v.p = unsafe.Pointer(&numberTag)
	}
}

// Str returns a string's value. v must be a string.
func (v Value) Str() string { return unsafe.String((*byte)(v.p), v.strLen()) }

func (v Value) strLen() int { return int(uint32(v.n) >> typeBits) }

// Table returns the table that v is, or nil.
func (v Value) Table() *Table {
	if v.is(TypeTable) {
		return (*Table)(v.p)
	}
	return nil
}

// Function returns the function that v is, or nil.
func (v Value) Function() *Function {
	if v.is(TypeFunction) {
		return (*Function)(v.p)
	}
	return nil
}

// Thread returns the coroutine that v is, or nil.
func (v Value) Thread() *Thread {
	if v.is(TypeThread) {
		return (*Thread)(v.p)
	}
	return nil
}

// Address identifies a table, function or coroutine while it exists.
func (v Value) Address() uintptr { return uintptr(v.p) }

// ToNumber returns the value of a number, or of a string that spells one.
func (v Value) ToNumber() (float64, bool) {
	switch {
	case v.IsNumber():
		return v.Float(), true
	case v.IsString():
		return ParseNumber(v.Str())
	}
	return 0, false
}

// Text returns a string, or a number as text, and "" for any other value.
func (v Value) Text() string {
	switch {
	case v.IsNumber():
		return FormatNumber(v.Float())
	case v.IsString():
		return v.Str()
	}
	return ""
}

// hashed returns the string v with its hash.
func (v Value) hashed() Value {
	if v.n>>32 == 0 {
		v.n |= uint64(hashString(v.Str())) << 32
	}
	return v
}

// hashString is the hash that decides the order of string keys in Redis.
func hashString(s string) uint32 {
	h := uint32(len(s))
	for i := len(s) - 1; i >= 0; i-- {
		h ^= h<<5 + h>>2 + uint32(s[i])
	}
	return h
}

// RawEqual compares two values without metamethods.
func RawEqual(a, b Value) bool {
	switch {
	case a.IsNumber():
		return b.IsNumber() && a.Float() == b.Float()
	case a.n&typeMask == uint64(TypeString):
		return uint32(a.n) == uint32(b.n) && !b.IsNumber() && a.Str() == b.Str()
	}
	return a == b
}
