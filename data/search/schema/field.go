package schema

import (
	"math"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/jsonpath"
	"github.com/redoubtdb/redoubt/data/search/vector"
)

// Type is the type of a field, by its name in FT.CREATE.
type Type string

// The types of fields.
const (
	Text    Type = "TEXT"
	Tag     Type = "TAG"
	Numeric Type = "NUMERIC"
	Geo     Type = "GEO"
	Vector  Type = "VECTOR"
)

// Field is one attribute of an index.
type Field struct {
	Number     int            // its place in Schema.Fields
	Identifier string         // the hash field, or the text of Path
	Path       *jsonpath.Path // nil in an index of hashes
	Name       string         // in queries and results
	Type       Type

	Sortable     bool
	Unnormalized bool // UNF: it sorts by case
	NoIndex      bool
	IndexEmpty   bool
	IndexMissing bool
	SuffixTrie   bool // reported only: suffixes can be searched without it
	NoSuffixes   bool // NOSUFFIXTRIE

	Weight float64 // TEXT
	NoStem bool    // TEXT

	Separator     string // TAG; empty: a value is one tag
	CaseSensitive bool   // TAG

	Vector vector.Config // VECTOR

	following int // arguments of the definition after those of the field
}

// fieldOptions are the types that each option applies to. nil: all types.
var fieldOptions = map[string][]Type{
	"SORTABLE": {Text, Tag, Numeric, Geo}, "UNF": {Text, Tag, Numeric, Geo}, "NOINDEX": {Text, Tag, Numeric, Geo}, "INDEXMISSING": nil,
	"INDEXEMPTY": {Text, Tag}, "WITHSUFFIXTRIE": {Text, Tag},
	"WEIGHT": {Text}, "NOSTEM": {Text}, "PHONETIC": {Text}, "SEPARATOR": {Tag}, "CASESENSITIVE": {Tag},
}

func readField(a *Args, json bool, accepts func(*Field, string) bool) *Field {
	f := &Field{Identifier: a.String("a field"), Weight: 1}
	if f.Name = f.Identifier; a.Take("AS") {
		f.Name = a.String("AS")
	}
	f.readPath(a, json)
	if !a.More() {
		a.Fail("Field `%.100s` does not have a type", f.Name)
	}
	switch f.Type = Type(a.Keyword()); f.Type {
	case Text, Numeric, Geo:
	case Tag:
		if !json {
			f.Separator = ","
		}
	case Vector:
		f.readVector(a)
	case "GEOSHAPE":
		a.Unsupported("the field type GEOSHAPE")
	default:
		a.Fail("Invalid field type for field `%.100s`", f.Name)
	}
	for a.More() && accepts(f, a.Peek()) {
		f.readOption(a)
	}
	f.following = len(a.Rest())
	return f
}

// SortsByCase reports whether a SORTABLE field keeps the case of its value. As in Redis, a JSON field always does.
func (f *Field) SortsByCase() bool { return f.Unnormalized || f.CaseSensitive || f.Path != nil }

func (f *Field) readPath(a *Args, json bool) {
	if !json {
		return
	}
	var err error
	if f.Path, err = jsonpath.ParseAttribute(f.Identifier); err != nil {
		a.Fail("Invalid JSONPath '%.100s' in attribute '%.100s': %v", f.Identifier, f.Name, err)
	}
}

// accepts reports whether a word is an option of the field, and so not the name of the next.
func (f *Field) accepts(word string) bool {
	types, is := fieldOptions[strings.ToUpper(word)]
	return is && (types == nil || slices.Contains(types, f.Type))
}

func (f *Field) readOption(a *Args) {
	switch option := a.Keyword(); option {
	case "SORTABLE":
		f.Sortable = f.Type != Vector
	case "UNF":
		f.Unnormalized = true
	case "NOINDEX":
		f.NoIndex = true
	case "INDEXMISSING":
		f.IndexMissing = true
	case "INDEXEMPTY":
		f.IndexEmpty = true
	case "WITHSUFFIXTRIE":
		f.SuffixTrie, f.NoSuffixes = true, false
	case "NOSUFFIXTRIE":
		f.SuffixTrie, f.NoSuffixes = false, true
	case "NOSTEM":
		f.NoStem = true
	case "CASESENSITIVE":
		f.CaseSensitive = true
	case "WEIGHT":
		if f.Weight = a.Number(option); f.Weight < 0 || math.IsInf(f.Weight, 0) {
			a.Fail("Bad arguments for WEIGHT: it must be a finite number that is not negative")
		}
	case "SEPARATOR":
		if f.Separator = a.String(option); len(f.Separator) != 1 {
			a.Fail("Tag separator must be a single character. Got `%.40s`", f.Separator)
		}
	default:
		a.Unsupported(option)
	}
}

func (f *Field) readVector(a *Args) {
	c := &f.Vector
	check := func(err error) {
		if err != nil {
			a.Fail("Bad arguments for vector field `%.100s`: %v", f.Name, err)
		}
	}
	var err error
	c.Algorithm, err = vector.ParseAlgorithm(a.String("VECTOR"))
	check(err)
	attributes, seen := NewArgs(a.List("VECTOR")), map[string]bool{}
	for attributes.More() {
		name := attributes.Keyword()
		seen[name] = true
		check(readVectorAttribute(c, name, attributes))
	}
	check(attributes.Err())
	for _, name := range []string{"TYPE", "DIM", "DISTANCE_METRIC"} {
		if !seen[name] {
			a.Fail("Missing mandatory parameter: cannot create %s index without specifying %s argument", c.Algorithm, name)
		}
	}
	check(c.Validate())
	*c = c.WithDefaults()
}

func readVectorAttribute(c *vector.Config, name string, a *Args) (err error) {
	switch hnsw := c.Algorithm == vector.HNSW; {
	case name == "TYPE":
		c.Type, err = vector.ParseType(a.String(name))
	case name == "DISTANCE_METRIC":
		c.Metric, err = vector.ParseMetric(a.String(name))
	case name == "DIM":
		c.Dim = a.Count(name)
	case name == "INITIAL_CAP", name == "BLOCK_SIZE": // hints for allocation, which change no result
		a.Count(name)
	case name == "M" && hnsw:
		c.M = a.Count(name)
	case name == "EF_CONSTRUCTION" && hnsw:
		c.EFConstruction = a.Count(name)
	case name == "EF_RUNTIME" && hnsw:
		c.EFRuntime = a.Count(name)
	case name == "EPSILON" && hnsw:
		c.Epsilon = a.Number(name)
	default:
		a.Fail("%s has no attribute %.40s", c.Algorithm, name)
	}
	return err
}
