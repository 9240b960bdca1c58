package jsondoc

import (
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/redoubtdb/redoubt/internal/mem/sizeclass"
)

const (
	// packedSize and packedLen bound a packed value, and so the cost of a lookup or an edit in it.
	packedSize = 1024
	packedLen  = 64

	headerSize  = 5
	wordSize    = 9    // of a tagUint or tagFloat
	shortString = 0x80 // a first byte with this bit has a string's length in the others
)

// member is a child of an object, or without a name, of an array.
type member struct {
	name  string
	value Value
}

// Size is the length in bytes of the value's packed encoding, whatever its representation. It takes constant time.
func (v Value) Size() int {
	switch v.tag() {
	case tagInt:
		return 1 + uvarintSize(zigzag(v.n))
	case tagUint, tagFloat:
		return wordSize
	case tagString:
		if n := len(v.bytes()); n < shortString {
			return 1 + n
		}
		return 1 + NameSize(v.bytes())
	case tagArray, tagVector, tagObject:
		return len(v.bytes())
	case tagArrayNode:
		return headerSize + v.array().size
	case tagObjectNode:
		return headerSize + v.object().size
	}
	return 1
}

// Packed returns the encoding of a packed array or object, and false for any other value.
func (v Value) Packed() (string, bool) {
	if !v.IsContainer() || v.isNode() {
		return "", false
	}
	return v.bytes(), true
}

// FromPacked is the inverse of Packed, and null for "". The value and its parts alias s.
func FromPacked(s string) Value {
	if s == "" {
		return Value{}
	}
	return ofBytes(tag(s[0]), s)
}

// NameSize is what the name of a member adds to the Size of its object.
func NameSize(name string) int { return uvarintSize(uint64(len(name))) + len(name) }

// Memory is the number of heap bytes that the value refers to. It takes constant time.
func (v Value) Memory() int {
	switch v.tag() {
	case tagString, tagArray, tagVector, tagObject:
		return sizeclass.Plain(len(v.bytes()))
	case tagArrayNode:
		return v.array().heapBytes()
	case tagObjectNode:
		return v.object().heapBytes()
	}
	return 0
}

func zigzag(n uint64) uint64   { return n<<1 ^ uint64(int64(n)>>63) }
func uvarintSize(n uint64) int { return (bits.Len64(n|1) + 6) / 7 }

func uint16At(s string, i int) int { return int(s[i]) | int(s[i+1])<<8 }

func cutUvarint(s string) (n uint64, rest string) {
	for i := 0; ; i++ {
		if n |= uint64(s[i]&0x7f) << (7 * i); s[i] < 0x80 {
			return n, s[i+1:]
		}
	}
}

// cutCounted splits off a string that follows its length.
func cutCounted(s string) (text, rest string) {
	n, s := cutUvarint(s)
	return s[:n], s[n:]
}

// decode splits off the first value of s, which it refers to.
func decode(s string) (v Value, rest string) {
	if s[0] >= shortString {
		end := 1 + int(s[0]-shortString)
		return NewString(s[1:end]), s[end:]
	}
	switch t := tag(s[0]); t {
	case tagInt:
		n, rest := cutUvarint(s[1:])
		return number(t, n>>1^-(n&1)), rest
	case tagUint, tagFloat:
		return number(t, binary.LittleEndian.Uint64([]byte(s[1:wordSize]))), s[wordSize:]
	case tagString:
		text, rest := cutCounted(s[1:])
		return NewString(text), rest
	case tagArray, tagVector, tagObject:
		end := uint16At(s, 3)
		return ofBytes(t, s[:end]), s[end:]
	default:
		return tagged(t, nil), s[1:]
	}
}

// encode appends a value that is no node.
func encode(dst []byte, v Value) []byte {
	switch t := v.tag(); t {
	case tagInt:
		return binary.AppendUvarint(append(dst, byte(t)), zigzag(v.n))
	case tagUint, tagFloat:
		return binary.LittleEndian.AppendUint64(append(dst, byte(t)), v.n)
	case tagString:
		if s := v.bytes(); len(s) < shortString {
			return append(append(dst, shortString|byte(len(s))), s...)
		}
		return appendCounted(append(dst, byte(t)), v.bytes())
	case tagArray, tagVector, tagObject:
		return append(dst, v.bytes()...)
	default:
		return append(dst, byte(t))
	}
}

func appendCounted(dst []byte, s string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

func packedTag(k Kind) tag {
	if k == Object {
		return tagObject
	}
	return tagArray
}

// measure returns the size of children in a container of a kind, and whether none of them is a node.
func measure(k Kind, children []member) (size int, packable bool) {
	packable = true
	for _, m := range children {
		size, packable = size+m.value.Size(), packable && !m.value.isNode()
		if k == Object {
			size += NameSize(m.name)
		}
	}
	return size, packable
}

// isVector reports whether the elements of an array can be packed as a tagVector.
func isVector(children []member) bool {
	if headerSize+len(children)*wordSize > math.MaxUint16 {
		return false
	}
	for _, m := range children {
		if m.value.tag() != tagFloat {
			return false
		}
	}
	return true
}

func appendChildren(dst []byte, t tag, children []member) []byte {
	for _, m := range children {
		if t == tagObject {
			dst = appendCounted(dst, m.name)
		}
		dst = encode(dst, m.value)
	}
	return dst
}

// seal writes the header of a packed value with n children.
func seal(b []byte, t tag, n int) Value {
	b[0] = byte(t)
	binary.LittleEndian.PutUint16(b[1:], uint16(n))
	binary.LittleEndian.PutUint16(b[3:], uint16(len(b)))
	return ofBytes(t, view(b))
}

// pack builds a packed value in the capacity of room.
func pack(room []byte, t tag, children []member) Value {
	return seal(appendChildren(room[:headerSize], t, children), t, len(children))
}

// offset is where child i of a packed value begins. i may be its length.
func (v Value) offset(i int) int {
	if v.tag() == tagVector {
		return headerSize + i*wordSize
	}
	rest, named := v.bytes()[headerSize:], v.tag() == tagObject
	for range i {
		if named {
			_, rest = cutCounted(rest)
		}
		_, rest = decode(rest)
	}
	return len(v.bytes()) - len(rest)
}

// findPacked returns a member of a packed object and its position, which is -1 if there is none.
func (v Value) findPacked(name string) (value Value, i int) {
	for rest := v.bytes()[headerSize:]; rest != ""; i++ {
		var own string
		switch own, rest = cutCounted(rest); {
		case own == name:
			value, _ = decode(rest)
			return value, i
		case rest[0] >= shortString: // the most frequent kind is passed without a call
			rest = rest[1+int(rest[0]-shortString):]
		default:
			_, rest = decode(rest)
		}
	}
	return Value{}, -1
}

// splicePacked returns a packed value with its children from i up to j replaced. If that is too large, it is a node.
func (v Value) splicePacked(i, j int, insert ...member) Value {
	old, from, to, kind := v.bytes(), v.offset(i), v.offset(j), v.Kind()
	size, packable := measure(kind, insert)
	size += len(old) - (to - from)
	n := v.Len() - (j - i) + len(insert)
	if !packable || size > packedSize || n > packedLen {
		children := v.childList()
		return newNode(kind, append(append(children[:i:i], insert...), children[j:]...))
	}
	b := append(make([]byte, 0, size), old[:from]...)
	return seal(append(appendChildren(b, packedTag(kind), insert), old[to:]...), packedTag(kind), n)
}
