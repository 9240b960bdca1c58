package rdb

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"strconv"

	"github.com/redoubtdb/redoubt/data/jsondoc"
)

// RedisJSON 8.8 saves a document as CBOR (RFC 8949) with definite lengths. An array of numbers of one type is a
// typed array (RFC 8746) in little-endian order.

// The major types of CBOR.
const (
	cborUnsigned = iota
	cborNegative
	cborBytes
	cborText
	cborArray
	cborMap
	cborTag
	cborSimple
)

// What follows cborSimple in the first byte.
const (
	cborFalse   = 20
	cborTrue    = 21
	cborNull    = 22
	cborFloat16 = 25
	cborFloat32 = 26
	cborFloat64 = 27
)

var errCBOR = errors.New("rdb: not the CBOR of a JSON document")

// typedArray is the size of the elements of a typed array, and how the bits of one become text.
type typedArray struct {
	size   int
	append func(dst []byte, bits uint64) []byte
}

func appendUnsigned(dst []byte, n uint64) []byte { return strconv.AppendUint(dst, n, 10) }

func signedArray(size int) typedArray {
	unused := 64 - 8*size
	return typedArray{size, func(dst []byte, n uint64) []byte { return strconv.AppendInt(dst, int64(n<<unused)>>unused, 10) }}
}

func appendFloat16(dst []byte, bits uint64) []byte {
	exponent, f := int(bits>>10&31), float64(bits&1023)
	switch exponent {
	case 0:
		f = math.Ldexp(f, -24)
	case 31:
		f = math.NaN()
	default:
		f = math.Ldexp(f+1024, exponent-25)
	}
	if bits>>15 != 0 {
		f = -f
	}
	return appendJSONFloat(dst, f)
}

func appendFloat32(dst []byte, bits uint64) []byte {
	return appendJSONFloat(dst, float64(math.Float32frombits(uint32(bits))))
}

func appendFloat64(dst []byte, bits uint64) []byte {
	return appendJSONFloat(dst, math.Float64frombits(bits))
}

// typedArrays are by tag. The last is RedisJSON's own, for bfloat16.
var typedArrays = map[uint64]typedArray{
	64: {1, appendUnsigned}, 69: {2, appendUnsigned}, 70: {4, appendUnsigned}, 71: {8, appendUnsigned},
	72: signedArray(1), 77: signedArray(2), 78: signedArray(4), 79: signedArray(8),
	84: {2, appendFloat16}, 85: {4, appendFloat32}, 86: {8, appendFloat64},
	0x10000: {2, func(dst []byte, bits uint64) []byte { return appendFloat32(dst, bits<<16) }},
}

// parseCBOR reads a document. Errors: errCBOR, and those of jsondoc.Parse.
func parseCBOR(b []byte) (jsondoc.Value, error) {
	r := cborReader{rest: b}
	text := r.appendValue(nil, 0)
	if len(r.rest) > 0 {
		r.fail(errCBOR)
	}
	if r.err != nil {
		return jsondoc.Value{}, r.err
	}
	return jsondoc.Parse(text)
}

// cborReader converts CBOR to JSON text. After an error it reads no more.
type cborReader struct {
	rest []byte
	err  error
}

func (r *cborReader) fail(err error) { r.rest, r.err = nil, cmp.Or(r.err, err) }

func (r *cborReader) take(n uint64) (b []byte) {
	if n > uint64(len(r.rest)) {
		r.fail(errCBOR)
		return nil
	}
	b, r.rest = r.rest[:n], r.rest[n:]
	return b
}

// head reads the major type, the rest of the first byte, and the number that they announce.
func (r *cborReader) head() (major, minor byte, n uint64) {
	const oneByte, eightBytes = 24, 27
	for _, first := range r.take(1) {
		major, minor = first>>5, first&31
	}
	switch {
	case minor < oneByte:
		return major, minor, uint64(minor)
	case minor > eightBytes:
		r.fail(errCBOR)
	}
	for _, b := range r.take(1 << (minor - oneByte)) {
		n = n<<8 | uint64(b)
	}
	return major, minor, n
}

// bytes reads a string of a major type.
func (r *cborReader) bytes(want byte) []byte {
	major, _, n := r.head()
	if major != want {
		r.fail(errCBOR)
	}
	return r.take(n)
}

func (r *cborReader) appendValue(dst []byte, depth int) []byte {
	switch major, minor, n := r.head(); {
	case major == cborUnsigned:
		return appendUnsigned(dst, n)
	case major == cborNegative && n <= math.MaxInt64:
		return strconv.AppendInt(dst, -1-int64(n), 10)
	case major == cborText:
		return jsondoc.NewString(string(r.take(n))).Append(dst)
	case major == cborArray:
		return r.appendChildren(dst, jsondoc.Array, n, depth)
	case major == cborMap:
		return r.appendChildren(dst, jsondoc.Object, n, depth)
	case major == cborTag && typedArrays[n].size > 0:
		return r.appendTyped(dst, typedArrays[n])
	case major != cborSimple:
	case minor == cborFalse || minor == cborTrue:
		return strconv.AppendBool(dst, minor == cborTrue)
	case minor == cborNull:
		return append(dst, "null"...)
	case minor == cborFloat16:
		return appendFloat16(dst, n)
	case minor == cborFloat32:
		return appendFloat32(dst, n)
	case minor == cborFloat64:
		return appendFloat64(dst, n)
	}
	r.fail(errCBOR)
	return dst
}

func (r *cborReader) appendChildren(dst []byte, kind jsondoc.Kind, n uint64, depth int) []byte {
	if depth == jsondoc.MaxDepth {
		r.fail(jsondoc.ErrTooDeep)
	}
	list := new(jsondoc.Format).Begin(kind, depth)
	for ; n > 0 && r.err == nil; n-- {
		var name string
		if kind == jsondoc.Object {
			name = string(r.bytes(cborText))
		}
		dst = r.appendValue(list.Next(dst, name), depth+1)
	}
	return list.End(dst)
}

func (r *cborReader) appendTyped(dst []byte, t typedArray) []byte {
	elements, list := r.bytes(cborBytes), new(jsondoc.Format).Begin(jsondoc.Array, 0)
	if len(elements)%t.size != 0 {
		r.fail(errCBOR)
	}
	for element := range slices.Chunk(elements, t.size) {
		var word [8]byte
		copy(word[:], element)
		dst = t.append(list.Next(dst, ""), binary.LittleEndian.Uint64(word[:]))
	}
	return list.End(dst)
}
