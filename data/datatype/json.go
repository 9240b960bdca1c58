package datatype

import (
	"bytes"
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// JSON is a value's JSON form, as the change stream has it. It is the same in any process.
func JSON(ref keyspace.Ref) json.RawMessage {
	return Marshal(types[ref.Type()].json(ref, sortedElements(ref)))
}

func stringJSON(ref keyspace.Ref, _ []Bytes) any { return Bytes(ref.Str()) }

func elementsJSON(_ keyspace.Ref, elements []Bytes) any { return elements }

func hashJSON(_ keyspace.Ref, elements []Bytes) any {
	var pairs [][2]Bytes
	for pair := range slices.Chunk(elements, 2) {
		pairs = append(pairs, [2]Bytes(pair))
	}
	return Fields(pairs)
}

func zsetJSON(_ keyspace.Ref, elements []Bytes) any {
	var pairs [][2]any
	for pair := range slices.Chunk(elements, 2) {
		score, _ := strconv.ParseFloat(string(pair[0]), 64) // scoreText is exact
		pairs = append(pairs, Scored(pair[1], score))
	}
	return pairs
}

func streamJSON(ref keyspace.Ref, _ []Bytes) any { return Entries(ref.Stream(), keyspace.StreamID{}) }

// Scored is a member of a sorted set with its score. JSON has no number for infinity.
func Scored(member Bytes, score float64) [2]any {
	if math.IsInf(score, 0) {
		return [2]any{member, scoreText(score)}
	}
	return [2]any{member, score}
}

// Entries lists a stream's entries from an ID on.
func Entries(s *keyspace.Stream, from keyspace.StreamID) [][2]any {
	all := [][2]any{}
	s.Range(from, keyspace.MaxStreamID, func(e *keyspace.StreamEntry) bool {
		var flat []Bytes
		e.Each(func(field, value []byte) { flat = append(flat, bytes.Clone(field), bytes.Clone(value)) })
		all = append(all, [2]any{e.ID.String(), flat})
		return true
	})
	return all
}

// FieldExpiry is when a field of a hash expires, in Unix milliseconds.
type FieldExpiry struct {
	Name Bytes
	At   int64
}

// FieldExpiries lists the fields of a hash that expire, by time and name.
func FieldExpiries(ref keyspace.Ref) (all []FieldExpiry) {
	if h := ref.Hash(); h != nil && h.Expiring() > 0 {
		h.EachWithExpiry(func(field, _ []byte, at int64) bool {
			if at != keyspace.NoExpire {
				all = append(all, FieldExpiry{bytes.Clone(field), at})
			}
			return true
		})
	}
	slices.SortFunc(all, func(a, b FieldExpiry) int { return cmp.Or(cmp.Compare(a.At, b.At), bytes.Compare(a.Name, b.Name)) })
	return all
}

// ExpiriesJSON encodes expiries in the same form as Fields does values. It returns nil if there are none.
func ExpiriesJSON(all []FieldExpiry) json.RawMessage {
	if len(all) == 0 {
		return nil
	}
	byName, pairs := map[string]int64{}, [][2]any{}
	for _, f := range all {
		if pairs = append(pairs, [2]any{f.Name, f.At}); f.Name.IsText() {
			byName[string(f.Name)] = f.At
		}
	}
	if len(byName) < len(all) {
		return Marshal(pairs)
	}
	return Marshal(byName)
}

// Fields is the JSON form of fields and their values: an object, or the pairs if a field is not text.
func Fields(pairs [][2]Bytes) any {
	byName := make(map[string]Bytes, len(pairs))
	for _, pair := range pairs {
		if !pair[0].IsText() {
			return pairs
		}
		byName[string(pair[0])] = pair[1]
	}
	return byName
}

func scoreText(score float64) Bytes {
	return bytes.ToLower(strconv.AppendFloat(nil, score, 'g', -1, 64))
}

// Marshal encodes v without escaping HTML. It panics if v has no JSON form.
func Marshal(v any) []byte {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		panic(err)
	}
	return b.Bytes()[:b.Len()-1]
}

// Bytes is a byte string. In JSON it is a string if it is text, and else {"base64": "..."}.
type Bytes []byte

// IsText tells UTF-8 without a zero byte, which PostgreSQL takes in no text.
func (b Bytes) IsText() bool { return utf8.Valid(b) && bytes.IndexByte(b, 0) < 0 }

// MarshalJSON implements json.Marshaler.
func (b Bytes) MarshalJSON() ([]byte, error) {
	if b.IsText() {
		return Marshal(string(b)), nil
	}
	return json.Marshal(map[string][]byte{"base64": b})
}

// UnmarshalJSON implements json.Unmarshaler.
func (b *Bytes) UnmarshalJSON(encoded []byte) error {
	var text string
	if !bytes.HasPrefix(encoded, []byte("{")) {
		err := json.Unmarshal(encoded, &text)
		*b = Bytes(text)
		return err
	}
	var binary struct{ Base64 []byte }
	err := json.Unmarshal(encoded, &binary)
	*b = binary.Base64
	return err
}
