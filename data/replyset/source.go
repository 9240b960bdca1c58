package replyset

import (
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/cespare/xxhash/v2"
)

// Kind is the part of a key's value that a Source names. The numbers are logged.
type Kind byte

// The kinds. Each stands for bulk strings, without the header of an array around them.
const (
	String   Kind = iota + 1
	Field         // the value of Source.Field
	Hash          // all fields with their values, in any order
	Members       // of a set, in any order
	Elements      // the first Source.Count of a list
	Ranks         // the first Source.Count members of a sorted set, each followed by its score
	Removed       // the arguments after the key of the next effect; Source.Key is empty
)

// Style has the options of Elements and Ranks. The bits are logged, in one byte with the Kind.
type Style byte

// The options.
const (
	Reversed Style = 1 << (4 + iota) // from the last element backwards
	Paired                           // each member and its score are an array
	RESP3                            // scores are doubles

	kindBits = byte(Reversed - 1)
)

// Source names stored data that a part of a reply was copied from.
type Source struct {
	Kind       Kind
	Style      Style
	DB, Count  int
	Key, Field []byte
}

// Values reads stored data as a reply has it.
type Values interface {
	// Append appends what src names to b. It reports false if there is no such data, and may if that exceeds limit bytes.
	Append(b []byte, src Source, limit int) ([]byte, bool)
}

func (s Source) appendTo(b []byte) []byte {
	b = appendNumbers(append(b, byte(s.Kind)|byte(s.Style)), uint64(s.DB), uint64(s.Count), uint64(len(s.Key)), uint64(len(s.Field)))
	return append(append(b, s.Key...), s.Field...)
}

// parseSource is the inverse of appendTo. The Source aliases b.
func parseSource(b []byte) (_ Source, rest []byte, ok bool) {
	if len(b) == 0 {
		return Source{}, nil, false
	}
	var db, count, key, field uint64
	rest, ok = parseNumbers(b[1:], &db, &count, &key, &field)
	if !ok || max(db, count, key, field) > math.MaxInt32 || key+field > uint64(len(rest)) {
		return Source{}, nil, false
	}
	return Source{
		Kind: Kind(b[0] & kindBits), Style: Style(b[0] &^ kindBits), DB: int(db), Count: int(count), Key: rest[:key], Field: rest[key : key+field],
	}, rest[key+field:], true
}

// checksum covers the values of a change's references, in their order.
type checksum uint64

const checksumSize = 8

// add takes the next value. The order of a hash table differs between nodes, and means nothing to a client, so the
// entries of one are added up.
func (c *checksum) add(k Kind, value []byte) {
	var sum uint64
	for len(value) > 0 {
		n := len(value)
		if k == Hash || k == Members {
			n = bulkSize(value)
		}
		if k == Hash {
			n += bulkSize(value[n:])
		}
		sum, value = sum+xxhash.Sum64(value[:n]), value[n:]
	}
	const odd = 0x9e3779b97f4a7c15
	*c = checksum(bits.RotateLeft64(uint64(*c)*odd, 31) + sum)
}

func (c checksum) put(b []byte) { binary.BigEndian.PutUint64(b, uint64(c)) }

// bulkSize returns the size of the bulk string at the start of b, with its framing.
func bulkSize(b []byte) int {
	i, n := len("$"), 0
	for ; i < len(b) && b[i] != '\r' && n < len(b); i++ {
		n = 10*n + int(b[i]-'0')
	}
	return min(i+n+len("\r\n\r\n"), len(b))
}
