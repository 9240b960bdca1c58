package index

import (
	"fmt"
	"hash/maphash"
	"math"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/data/geo"
	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/search/query"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/data/search/vector"
)

// MaxDocumentBytes bounds the indexed values of one document, since they are processed under the engine's lock.
const MaxDocumentBytes = 64 << 20

// valueBytes is what each value counts towards MaxDocumentBytes beyond its length.
const valueBytes = 32

// A limitError says that a document is valid, but that indexing it takes more work than is allowed.
type limitError struct{ error }

var errTooLarge error = limitError{fmt.Errorf("the indexed values of a document may have %d bytes", MaxDocumentBytes)}

// input is what a document has in one field.
type input struct {
	unchanged *reading // if set, the field was not read, and the rest is empty

	present bool
	expires int64 // of a hash field; 0: never
	strings []string
	numbers []float64 // of a GEO field, pairs of latitude and longitude
	vectors []vector.Vector
}

var seed = maphash.MakeSeed()

// sum tells whether the strings have changed, without a copy of them. It has 63 bits. kept is the number of
// strings at the beginning whose sum is old, or 0.
func (in *input) sum(old uint64) (sum uint64, kept int) {
	for i, s := range in.strings {
		if sum = maphash.Comparable(seed, [2]uint64{sum, maphash.String(seed, s)}) >> 1; sum == old {
			kept = i + 1
		}
	}
	return sum, kept
}

// extraction reads the fields of one document.
type extraction struct {
	inputs   []input
	score    float64
	bytes    int
	skipped  int // of bytes, in unchanged fields
	readings *reading
}

// extract fails if a value does not fit its field. Such a document is not indexed at all, as in Redis.
// known are the readings of the Doc that the result will replace.
func extract(s *schema.Schema, o keyspace.Object, known *reading) (*extraction, error) {
	x := &extraction{inputs: make([]input, len(s.Fields)), score: s.Score}
	last := &x.readings
	for _, f := range s.Fields {
		var earlier *reading
		if known != nil && known.field == f.Number {
			earlier, known = known, known.next
		}
		r, err := x.readUnlessKnown(f, o, earlier)
		if err != nil {
			return x, fmt.Errorf("field `%s`: %w", f.Name, err)
		}
		if r != nil {
			*last, last = r, &r.next
		}
	}
	var score input
	if s.ScoreField != nil && x.read(&score, s.ScoreField, o) == nil && len(score.numbers) > 0 {
		x.score = min(max(score.numbers[0], 0), math.MaxFloat32)
	}
	return x, nil
}

func (x *extraction) count(bytes int) error { return x.add(valueBytes + bytes) }

func (x *extraction) add(bytes int) error {
	if x.bytes += bytes; x.bytes > MaxDocumentBytes {
		return errTooLarge
	}
	return nil
}

func (x *extraction) read(in *input, f *schema.Field, o keyspace.Object) error {
	if h, ok := o.(*keyspace.Hash); ok {
		return x.readHash(in, f, h)
	}
	matches, err := f.Path.Select(nil, o.(*keyspace.JSON).Root())
	if err != nil {
		return limitError{err}
	}
	for i := 0; i < len(matches) && err == nil; i++ {
		err = x.readJSON(in, f, matches[i])
	}
	return err
}

func (x *extraction) readHash(in *input, f *schema.Field, h *keyspace.Hash) error {
	name := []byte(f.Identifier)
	value, ok := h.Get(name)
	if !ok {
		return nil
	}
	in.present, in.expires = true, max(h.ExpireAt(name), 0)
	if err := x.count(len(value)); err != nil {
		return err
	}
	switch f.Type {
	case schema.Vector:
		v, err := f.Vector.FromBlob(value)
		in.vectors = append(in.vectors, v)
		return err
	case schema.Numeric:
		n, ok := query.ParseNumber(strings.TrimSpace(string(value)))
		if !ok {
			return fmt.Errorf("invalid numeric value: %.40q", value)
		}
		in.numbers = append(in.numbers, n)
		return nil
	}
	return in.addString(f, string(value))
}

func (in *input) addString(f *schema.Field, s string) error {
	if f.Type != schema.Geo {
		in.strings = append(in.strings, s)
		return nil
	}
	if parts := strings.FieldsFunc(s, func(r rune) bool { return r == ',' || r == ' ' }); len(parts) == 2 {
		lon, isLon := query.ParseNumber(parts[0])
		lat, isLat := query.ParseNumber(parts[1])
		if isLon && isLat && (geo.Point{Lon: lon, Lat: lat}).Valid() {
			in.numbers = append(in.numbers, lat, lon)
			return nil
		}
	}
	return fmt.Errorf("invalid geo string: %.40q; expected longitude,latitude", s)
}

// readJSON reads one match of a field's path: a value, or an array of values.
func (x *extraction) readJSON(in *input, f *schema.Field, v jsondoc.Value) error {
	in.present = in.present || v.Kind() != jsondoc.Null
	if first, _ := v.Index(0); v.Kind() != jsondoc.Array || f.Type == schema.Vector && first.IsNumber() {
		return x.readValue(in, f, v)
	}
	for _, element := range v.Elements() {
		if err := x.readValue(in, f, element); err != nil {
			return err
		}
	}
	return nil
}

func (x *extraction) readValue(in *input, f *schema.Field, v jsondoc.Value) error {
	if err := x.count(len(v.Str()) + 4*v.Len()); err != nil {
		return err
	}
	switch kind := v.Kind(); {
	case kind == jsondoc.Null:
	case kind == jsondoc.Array && f.Type == schema.Vector:
		return in.addVector(f, v)
	case kind == jsondoc.String && f.Type == schema.Vector:
		return in.addVectorText(f, v.Str())
	case v.IsNumber() && f.Type == schema.Numeric:
		in.numbers = append(in.numbers, v.Float())
	case kind == jsondoc.Bool && f.Type == schema.Tag:
		return in.addString(f, strconv.FormatBool(v.Bool()))
	case kind == jsondoc.String && f.Type != schema.Numeric:
		return in.addString(f, v.Str())
	default:
		return fmt.Errorf("invalid JSON type: a %s field cannot index a value of type %s", f.Type, kind)
	}
	return nil
}

func (in *input) addVector(f *schema.Field, array jsondoc.Value) error {
	numbers := make([]float64, 0, array.Len())
	for i, element := range array.Elements() {
		if !element.IsNumber() {
			return fmt.Errorf("invalid vector element at index %d", i)
		}
		numbers = append(numbers, element.Float())
	}
	v, err := f.Vector.FromNumbers(numbers)
	in.vectors = append(in.vectors, v)
	return err
}

// addVectorText reads an array in a string, which is how valkey-search documents a vector in JSON.
func (in *input) addVectorText(f *schema.Field, text string) error {
	array, err := jsondoc.Parse([]byte(text))
	if err != nil || array.Kind() != jsondoc.Array {
		return fmt.Errorf("invalid JSON type: a %s field cannot index a value of type string, unless it holds an array", f.Type)
	}
	return in.addVector(f, array)
}
