package sourceindex

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/data/search/text"
)

// valkey-search stores protocol buffers. The constants in each function are the numbers of its message's fields.

// readValkey reads sections, each followed by attachments: a header, and chunks up to an empty one.
func (c *Catalog) readValkey(m *rdb.ModuleData) {
	const attachments, definition, clusterMetadata = 2, 3, 4
	if !m.More() {
		return
	}
	var all []*index
	known, lifetime := m.Version == 1, ofDatabase
	m.Uint() // the oldest version that reads it
	for n := m.Uint(); n > 0 && known && m.OK(); n-- {
		section := parseMessage(m.Text())
		if d := section.child(definition); d != nil {
			all = append(all, valkeyIndex(d))
		} else {
			known, lifetime = section[clusterMetadata] != nil, ofCluster
		}
		for i := section.get(attachments).bits; i > 0 && m.OK(); i-- {
			for m.Text(); m.Text() != ""; {
			}
		}
	}
	if !known || !m.OK() || m.More() {
		c.addUnreadable(ofCluster, fmt.Sprint("valkey-search's encoding ", m.Version), all)
		return
	}
	for _, x := range all {
		x.scope = lifetime
		c.put(x)
	}
}

var inOtherDatabase = regexp.MustCompile(`(?s)^\{(\d{1,9})\}(.*)$`)

// valkeyUpdate applies FT.INTERNAL_UPDATE, which replicates the definitions of a cluster. An entry without content is a deletion.
func (c *Catalog) valkeyUpdate(name string, args []string) {
	const content, packed = 4, 2
	var entry message
	if len(args) > 0 {
		entry = parseMessage(args[0])
	}
	at := id{0, name}
	if m := inOtherDatabase.FindStringSubmatch(name); m != nil && c.indexes[at] == nil {
		at.db, _ = strconv.Atoi(m[1]) // it has nine digits at most
		at.name = m[2]
	}
	switch d := entry.child(content).child(packed); {
	case d != nil:
		x := valkeyIndex(d)
		x.scope = ofCluster
		c.put(x)
	case entry != nil && entry[content] == nil:
		delete(c.indexes, at)
	default:
		c.put(&index{id: at, scope: ofCluster, problem: "its definition cannot be read"})
	}
}

// knowUpTo rejects an index for a field that a later version has added to a message.
func (x *index) knowUpTo(m message, last protowire.Number) {
	for n := range m {
		if n > last {
			x.lacks("an option of a newer valkey-search")
		}
	}
}

func valkeyIndex(m message) *index {
	const name, prefixes, keyType, score, fields, db, skipScan, scoreField = 1, 2, 3, 5, 6, 8, 13, 14
	x := &index{id: id{int(uint32(m.get(db).bits)), m.get(name).text}}
	x.knowUpTo(m, scoreField)
	x.add("SCHEMA")
	hasText := false
	for _, f := range m.texts(fields) {
		hasText = x.valkeyField(parseMessage(f)) || hasText
	}
	schemaArgs := x.args
	x.args = nil
	x.add("ON", named(m.get(keyType).bits-1, "HASH", "JSON"))
	x.addList("PREFIX", m.texts(prefixes))
	x.addIf(m[score] != nil, "SCORE", math.Float32frombits(uint32(m.get(score).bits)))
	x.addIf(m.get(scoreField).text != "", "SCORE_FIELD", m.get(scoreField).text)
	x.addIf(m.get(skipScan).bits != 0, "SKIPINITIALSCAN")
	if hasText {
		x.valkeyTextOptions(m)
	}
	x.args = append(x.args, schemaArgs...)
	return x
}

func (x *index) valkeyTextOptions(m message) {
	const language, punctuation, offsets, stopWords, minStem = 4, 9, 10, 11, 12
	const english, usualMinStem, usualPunctuation = 1, 4, `!"#$%&'()*+,-./:;<=>?@[\]^{|}~`
	x.addIf(m.get(language).bits > english, "LANGUAGE", named(m.get(language).bits))
	x.addIf(m.get(offsets).bits == 0, "NOOFFSETS")
	if string(slices.Sorted(slices.Values([]byte(m.get(punctuation).text)))) != usualPunctuation {
		x.add("PUNCTUATION", m.get(punctuation).text)
	}
	if cmp.Or(m.get(minStem).bits, usualMinStem) != usualMinStem {
		x.add("MINSTEMSIZE", m.get(minStem).bits)
	}
	if words := slices.Sorted(slices.Values(m.texts(stopWords))); !slices.Equal(words, slices.Sorted(slices.Values(text.DefaultStopWords()))) {
		x.addList("STOPWORDS", words)
	}
}

func (x *index) valkeyField(m message) (isText bool) {
	const alias, identifier, details = 1, 2, 3
	const vector, numeric, tag, fullText = 1, 2, 3, 4
	x.knowUpTo(m, details)
	x.add(m.get(identifier).text, "AS", cmp.Or(m.get(alias).text, m.get(identifier).text))
	switch kind := m.child(details); {
	case kind.child(vector) != nil:
		x.valkeyVector(kind.child(vector))
	case kind.child(numeric) != nil:
		x.add("NUMERIC")
	case kind.child(tag) != nil:
		const separator, caseSensitive = 1, 2
		o := kind.child(tag)
		x.knowUpTo(o, caseSensitive)
		x.add("TAG", "SEPARATOR", o.get(separator).text)
		x.addIf(o.get(caseSensitive).bits != 0, "CASESENSITIVE")
	case kind.child(fullText) != nil:
		const suffixTrie, noStem, weight = 1, 2, 3
		o := kind.child(fullText)
		x.knowUpTo(o, weight)
		x.add("TEXT")
		x.addIf(o.get(suffixTrie).bits != 0, "WITHSUFFIXTRIE")
		x.addIf(o.get(noStem).bits != 0, "NOSTEM")
		x.addIf(o[weight] != nil, "WEIGHT", math.Float64frombits(o.get(weight).bits))
		return true
	default:
		x.lacks("a field type of a newer valkey-search")
	}
	return false
}

func (x *index) valkeyVector(m message) {
	const dim, metric, element, hnsw, flat = 1, 3, 4, 6, 7
	const neighbors, efConstruction, efRuntime = 1, 2, 3
	x.knowUpTo(m, flat)
	algorithm, attributes := "FLAT", new(index)
	attributes.add("TYPE", named(m.get(element).bits-1, "FLOAT32"), "DIM", m.get(dim).bits, "DISTANCE_METRIC", named(m.get(metric).bits-1, "L2", "IP", "COSINE"))
	if o := m.child(hnsw); o != nil {
		algorithm = "HNSW"
		attributes.add("M", o.get(neighbors).bits, "EF_CONSTRUCTION", o.get(efConstruction).bits, "EF_RUNTIME", o.get(efRuntime).bits)
	}
	x.add("VECTOR")
	x.addList(algorithm, attributes.args)
}
