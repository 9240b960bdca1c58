package sourceindex

import (
	"fmt"
	"strings"

	"github.com/redoubtdb/redoubt/data/rdb"
)

// Versions of RediSearch's encoding, by what they brought.
const (
	firstEncoding  = 17 // RediSearch 2.0
	withPaths      = 18
	withVectorSize = 20
	withMultiValue = 21
	withGeometry   = 23
	withIndexAll   = 24
	withEpsilon    = 25 // and without capacities
	withRerank     = 27
	lastEncoding   = 27
)

// Types of fields.
const (
	textField = 1 << iota
	numericField
	geoField
	tagField
	vectorField
	shapeField
)

// flag is an option that is given if its bit is set.
type flag struct {
	bit    uint64
	option string
}

// An index stores these unless it has the option, so their bits are inverted first.
const storedByDefault = 0x01 | 0x02 | 0x10 | 0x40

var (
	indexFlags = []flag{{0x01, "NOOFFSETS"}, {0x02, "NOFIELDS"}, {0x10, "NOFREQS"}, {0x40, "NOHL"}, {0x80, "MAXTEXTFIELDS"}, {0x200, "TEMPORARY"}, {0x1000, "SKIPINITIALSCAN"}}
	fieldFlags = []flag{{0x02, "NOSTEM"}, {0x08, "PHONETIC"}, {0x40, "WITHSUFFIXTRIE"}, {0x100, "INDEXEMPTY"}, {0x200, "INDEXMISSING"}, {0x01, "SORTABLE"}, {0x20, "UNF"}, {0x04, "NOINDEX"}}
	languages  = strings.Fields(`english arabic basque catalan chinese danish dutch finnish french german greek hindi hungarian italian indonesian
		irish lithuanian nepali norwegian portuguese romanian russian spanish swedish tamil turkish armenian serbian yiddish tagalog malay`)
)

// readRediSearch trusts no definition unless the data ends exactly after the last.
func (c *Catalog) readRediSearch(m *rdb.ModuleData) {
	var all []*index
	known := m.Version >= firstEncoding && m.Version <= lastEncoding
	for n := m.Uint(); n > 0 && m.OK(); n-- {
		r := rediSearchReader{m, new(index)}
		if r.name, all = r.word(), append(all, r.index); !known {
			break
		}
		r.definition()
	}
	if !m.OK() || m.More() {
		c.addUnreadable(ofServer, fmt.Sprint("RediSearch's encoding ", m.Version), all)
		return
	}
	for _, x := range all {
		c.put(x)
	}
}

type rediSearchReader struct {
	*rdb.ModuleData
	*index
}

// word reads a string that is stored with a NUL at its end.
func (r rediSearchReader) word() string { return strings.TrimSuffix(r.Text(), "\x00") }

// each reads a count and as many items.
func (r rediSearchReader) each(item func()) {
	for n := r.Uint(); n > 0 && r.OK(); n-- {
		item()
	}
}

func (r rediSearchReader) words() (all []string) {
	r.each(func() { all = append(all, r.word()) })
	return all
}

// skipIf passes an integer that changes no result.
func (r rediSearchReader) skipIf(present bool) {
	if present {
		r.Uint()
	}
}

func (r rediSearchReader) addFlags(bits uint64, flags []flag) {
	for _, f := range flags {
		r.addIf(bits&f.bit != 0, f.option)
	}
}

func (r rediSearchReader) definition() {
	const hasStopWords, hasSynonyms = 0x08, 0x100
	flags := r.Uint()
	r.add("SCHEMA")
	r.each(r.field)
	fields := r.args
	r.args = nil
	r.rule()
	r.addFlags(flags^storedByDefault, indexFlags)
	if flags&hasStopWords != 0 {
		r.addList("STOPWORDS", r.words())
	}
	if flags&hasSynonyms != 0 {
		r.each(func() {
			r.lacks("FT.SYNUPDATE")
			r.word()
			r.words()
		})
	}
	r.Uint() // the timeout of TEMPORARY
	r.aliases, r.args = r.words(), append(r.args, fields...)
}

// rule reads which keys are indexed.
func (r rediSearchReader) rule() {
	r.add("ON", r.word())
	r.addList("PREFIX", r.words())
	for _, option := range []string{"FILTER", "LANGUAGE_FIELD", "SCORE_FIELD", "PAYLOAD_FIELD"} {
		if r.Uint() != 0 {
			r.add(option, r.word())
		}
	}
	score, language := r.Double(), r.Uint()
	r.addIf(score != 1, "SCORE", score)
	r.addIf(language != 0, "LANGUAGE", named(language, languages...))
	r.skipIf(r.Version >= withIndexAll)
}

func (r rediSearchReader) field() {
	name := r.word()
	if r.Version >= withPaths && r.Uint() == 1 {
		r.add(r.word(), "AS")
	}
	r.add(name)
	kind, options := r.Uint(), r.Uint()
	r.Uint() // its number among the sortable fields
	switch kind {
	case textField:
		r.Uint() // its number among the text fields
		weight := r.Double()
		r.add("TEXT")
		r.addIf(weight != 1, "WEIGHT", weight)
	case numericField:
		r.add("NUMERIC")
	case geoField:
		r.add("GEO")
	case tagField:
		r.add("TAG")
		r.addIf(r.Uint()&1 != 0, "CASESENSITIVE")
		separator := r.word()
		r.addIf(separator != "", "SEPARATOR", separator)
	case vectorField:
		r.vector()
	case shapeField:
		r.add("GEOSHAPE")
		r.skipIf(r.Version >= withGeometry)
	default:
		r.lacks(fmt.Sprint("the field type ", kind))
	}
	r.addFlags(options, fieldFlags)
}

func (r rediSearchReader) vector() {
	const flat, hnsw, tiered = 0, 1, 2
	r.skipIf(r.Version >= withVectorSize)
	algorithm := r.Uint()
	if algorithm == tiered {
		algorithm = r.Uint()
		r.Uint() // a threshold for background work
	}
	var attributes index
	attributes.add("TYPE", named(r.Uint(), "FLOAT32", "FLOAT64", "BFLOAT16", "FLOAT16", "INT8", "UINT8"), "DIM", r.Uint(),
		"DISTANCE_METRIC", named(r.Uint(), "L2", "IP", "COSINE"))
	r.skipIf(r.Version >= withMultiValue)
	r.skipIf(r.Version < withEpsilon) // INITIAL_CAP
	switch algorithm {
	case flat:
		r.skipIf(r.Version < withEpsilon) // BLOCK_SIZE
	case hnsw:
		attributes.add("M", r.Uint(), "EF_CONSTRUCTION", r.Uint(), "EF_RUNTIME", r.Uint())
		if r.Version >= withEpsilon {
			epsilon := r.Double()
			attributes.addIf(epsilon != 0, "EPSILON", epsilon)
		}
		r.skipIf(r.Version >= withRerank)
	default:
		r.lacks("SVS-VAMANA")
		for range 5 {
			r.Uint()
		}
		r.Double()
	}
	r.add("VECTOR")
	r.addList(named(algorithm, "FLAT", "HNSW"), attributes.args)
}
