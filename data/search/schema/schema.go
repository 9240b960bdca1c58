// Package schema parses the definition of a search index: the arguments of FT.CREATE and FT.ALTER.
//
// Those arguments are what the log and snapshots store, so a definition that parses today must
// parse, with the same meaning, in every later version. A new option needs a new Level. Errors are replies.
package schema

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/search/aggregate"
	"github.com/redoubtdb/redoubt/data/search/text"
	"github.com/redoubtdb/redoubt/data/search/vector"
	"github.com/redoubtdb/redoubt/wal/level"
)

// MaxIndexes bounds the indexes of a shard, and separately their aliases.
const MaxIndexes = 1000

// Limits of a definition.
const (
	MaxFields   = 1024
	MaxPrefixes = 1024
	MaxBytes    = 256 << 10 // of all arguments
)

// Schema is a parsed definition. It never changes.
type Schema struct {
	JSON       bool                 // it indexes JSON documents, not hashes
	Prefixes   []string             // at least one, which may be empty
	Filter     *aggregate.Condition // selects among the keys with a prefix; may be nil
	Language   text.Language
	Score      float64 // by which a document's text score is multiplied
	ScoreField *Field  // overrides Score; may be nil
	Options    []string
	// StopWords are sorted. OwnStopWords: the definition has named them.
	StopWords    []string
	OwnStopWords bool
	Fields       []*Field

	Separators  *text.Separators // PUNCTUATION; nil: the default
	MinStemSize int              // words with fewer bytes are not found by their stem
	NoOffsets   bool             // queries may not depend on the positions of words

	byName map[string]*Field
	skips  []int // for each SKIPINITIALSCAN, the number of arguments that follow it
	valkey bool  // it has an option that needs level.ValkeyIndexes
}

// Field returns the field that queries know by a name, or nil.
func (s *Schema) Field(name string) *Field { return s.byName[name] }

// Covers reports whether a key has one of the prefixes.
func (s *Schema) Covers(key []byte) bool {
	return slices.ContainsFunc(s.Prefixes, func(p string) bool { return len(key) >= len(p) && string(key[:len(p)]) == p })
}

// IsStopWord reports whether a lower-case word is left out of documents and queries.
func (s *Schema) IsStopWord(word string) bool {
	_, found := slices.BinarySearch(s.StopWords, word)
	return found
}

// Parse reads the arguments of FT.CREATE that follow the name.
func Parse(args []string) (*Schema, error) {
	size := 0
	for _, arg := range args {
		size += len(arg) + 1
	}
	if size > MaxBytes {
		return nil, fmt.Errorf("ERR the definition of an index may have %d bytes", MaxBytes)
	}
	s := &Schema{Language: text.English, Score: 1, StopWords: text.DefaultStopWords(), byName: map[string]*Field{}}
	a, scoreField := NewArgs(args), ""
	for !a.Take("SCHEMA") {
		switch {
		case a.Err() != nil:
			return nil, a.Err()
		case !a.More():
			return nil, Reply("No schema found")
		case a.Take("SCORE_FIELD"):
			scoreField = a.String("SCORE_FIELD")
		default:
			s.readOption(a)
		}
	}
	if len(s.Prefixes) == 0 {
		s.Prefixes = []string{""}
	}
	slices.Sort(s.StopWords)
	if scoreField != "" {
		s.ScoreField = &Field{Identifier: scoreField, Name: scoreField, Type: Numeric}
		s.ScoreField.readPath(a, s.JSON)
	}
	if s.readFields(a); a.Err() != nil {
		return nil, a.Err()
	}
	return s, nil
}

// Level returns the format level that a shard needs to store a definition. It does not validate the definition.
func Level(args []string) int {
	s, err := Parse(args)
	if err == nil && s.valkey {
		return level.ValkeyIndexes
	}
	if err == nil && (s.Filter != nil || slices.ContainsFunc(s.Fields, func(f *Field) bool { return f.Vector.Type == vector.BFloat16 })) {
		return level.IndexOptions
	}
	return level.Indexes
}

// Extend returns the definition with further fields, as FT.ALTER names them.
func Extend(args, fields []string) ([]string, error) {
	before, err := Parse(args)
	if err != nil {
		return nil, err
	}
	added, a := &Schema{JSON: before.JSON, byName: map[string]*Field{}}, NewArgs(fields)
	if added.readFields(a); a.Err() != nil {
		return nil, a.Err()
	}
	if before.Fields[len(before.Fields)-1].accepts(fields[0]) {
		return nil, fmt.Errorf("ERR the name %s would be read as an option of the last field; add another field before it", fields[0])
	}
	args = slices.Concat(args, fields)
	_, err = Parse(args)
	return args, err
}

func (s *Schema) readOption(a *Args) {
	switch option := a.Keyword(); option {
	case "ON":
		on := a.String(option)
		if s.JSON = strings.EqualFold(on, "JSON"); !s.JSON && !strings.EqualFold(on, "HASH") {
			a.Fail("Invalid rule type: `%.40s`; use HASH or JSON", on)
		}
	case "PREFIX":
		if s.Prefixes = a.List(option); len(s.Prefixes) > MaxPrefixes {
			a.Fail("ERR an index may have %d prefixes", MaxPrefixes)
		}
	case "FILTER":
		var err error
		if s.Filter, err = aggregate.ParseCondition(a.String(option)); err != nil {
			a.Fail("%v", err)
		}
	case "LANGUAGE":
		s.Language = a.Language()
	case "SCORE":
		if s.Score = a.Number(option); s.Score < 0 || s.Score > 1 {
			a.Fail("Invalid score: it must be between 0 and 1")
		}
	case "STOPWORDS":
		s.StopWords, s.OwnStopWords = nil, true
		for _, word := range a.List(option) {
			s.StopWords = append(s.StopWords, text.Fold(word))
		}
	case "MAXTEXTFIELDS", "NOHL":
		s.Options = append(s.Options, option)
	case "LANGUAGE_FIELD", "PAYLOAD_FIELD", "TEMPORARY", "NOFIELDS", "NOFREQS", "INDEXALL", "ASYNC":
		a.Unsupported(option)
	default:
		s.readValkeyOption(option, a)
	}
}

// readFields takes the options of valkey-search as such only if they cannot be the names of fields, as they may be in
// a stored definition.
func (s *Schema) readFields(a *Args) {
	before := *a
	if s.readFieldsWith(a, (*Field).accepts); a.Err() != nil {
		*a, s.Fields, s.byName, s.valkey = before, nil, map[string]*Field{}, true
		s.readFieldsWith(a, (*Field).acceptsInValkey)
	}
}

func (s *Schema) readFieldsWith(a *Args, accepts func(*Field, string) bool) {
	if !a.More() {
		a.Fail("Fields arguments are missing")
	}
	for a.More() {
		f := readField(a, s.JSON, accepts)
		switch {
		case s.byName[f.Name] != nil:
			a.Fail("Duplicate field in schema - %.100s", f.Name)
		case len(s.Fields) == MaxFields:
			a.Fail("Schema is limited to %d fields", MaxFields)
		}
		f.Number = len(s.Fields)
		s.Fields, s.byName[f.Name] = append(s.Fields, f), f
	}
}
