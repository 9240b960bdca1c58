package search

import (
	"slices"
	"strconv"

	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/data/search/vector"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// InfoRequest is a parsed FT.INFO. Its options are those of valkey-search.
type InfoRequest struct {
	Tolerance Tolerance

	scope  string // LOCAL, PRIMARY, CLUSTER or empty
	valkey bool
}

// ParseInfo reads the arguments of FT.INFO, of which there is at least one.
func ParseInfo(args []string, valkey bool) (*InfoRequest, error) {
	q, a := &InfoRequest{valkey: valkey}, schema.NewArgs(args[1:])
	for a.More() {
		if option := a.Keyword(); option == "LOCAL" || option == "PRIMARY" || option == "CLUSTER" {
			q.scope = option
		} else if !q.Tolerance.readOption(option) {
			a.Unknown()
		}
	}
	return q, a.Err()
}

// Local reports whether the request is about this node alone.
func (q *InfoRequest) Local() bool { return q.scope == "LOCAL" }

// Write writes the reply.
func (q *InfoRequest) Write(w *resp.Writer, i *Info, definition *schema.Schema) {
	switch {
	case q.scope == "PRIMARY":
		write(w, pairs{"mode", "primary", "index_name", i.Name, "num_docs", strconv.Itoa(i.Stats.Docs), "num_records", strconv.Itoa(i.fieldValues()),
			"hash_indexing_failures", strconv.FormatInt(i.Stats.Failures.Count, 10)})
	case q.scope == "CLUSTER":
		write(w, pairs{"mode", "cluster", "index_name", i.Name, "backfill_in_progress", digit(i.backfills()),
			"backfill_complete_percent_max", fraction(i.Furthest), "backfill_complete_percent_min", fraction(i.Progress), "state", i.state()})
	case q.valkey:
		i.writeLikeValkey(w, definition)
	default:
		i.writeLikeRedis(w, definition)
	}
}

func digit(set bool) string {
	if set {
		return "1"
	}
	return "0"
}

func fraction(f float64) string { return strconv.FormatFloat(f, 'f', 6, 64) }

func (i *Info) backfills() bool { return i.Progress < 1 && !i.Failed }

func (i *Info) state() string {
	switch {
	case i.Failed:
		return "backfill_paused_by_oom"
	case i.backfills():
		return "backfill_in_progress"
	}
	return "ready"
}

func (i *Info) fieldValues() (n int) {
	for _, size := range i.FieldSizes {
		n += size
	}
	return n
}

// writeLikeValkey has Valkey's entries in Valkey's order, with 0 for what is not measured here. The last one is ours,
// because nothing else says why a document is not indexed.
func (i *Info) writeLikeValkey(w *resp.Writer, s *schema.Schema) {
	keyType, scoreField, sizes := "HASH", "", make([]int, len(s.Fields))
	if s.JSON {
		keyType = "JSON"
	}
	if s.ScoreField != nil {
		scoreField = s.ScoreField.Identifier
	}
	copy(sizes, i.FieldSizes)
	var attributes []any
	for n, f := range s.Fields {
		attributes = append(attributes, describeLikeValkey(f, sizes[n]))
	}
	info := pairs{
		"index_name", i.Name, "index_definition", pairs{"key_type", keyType, "prefixes", s.Prefixes, "default_score", s.Score, "score_field", scoreField},
		"attributes", attributes, "num_docs", i.Stats.Docs, "num_records", i.fieldValues(), "total_term_occurrences", 0, "num_terms", i.Stats.Terms,
		"hash_indexing_failures", strconv.FormatInt(i.Stats.Failures.Count, 10),
		"backfill_in_progress", digit(i.backfills()), "backfill_complete_percent", fraction(i.Progress),
		"mutation_queue_size", "0", "recent_mutations_queue_delay", "0 sec", "state", i.state(),
	}
	if slices.ContainsFunc(s.Fields, func(f *schema.Field) bool { return f.Type == schema.Text }) {
		info = append(info, "punctuation", s.Separators.Punctuation(), "stop_words", s.StopWords, "with_offsets", digit(!s.NoOffsets), "min_stem_size", max(s.MinStemSize, 1))
	}
	write(w, append(info, "language", string(s.Language), "Index Errors", i.describeErrors()))
}

func describeLikeValkey(f *schema.Field, size int) pairs {
	description := pairs{"identifier", f.Identifier, "attribute", f.Name, "user_indexed_memory", 0, "type", string(f.Type)}
	switch c := f.Vector; f.Type {
	case schema.Text:
		return append(description, "WITH_SUFFIX_TRIE", digit(f.SuffixTrie), "NO_STEM", digit(f.NoStem), "WEIGHT", f.Weight)
	case schema.Tag:
		description = append(description, "SEPARATOR", f.Separator, "CASESENSITIVE", digit(f.CaseSensitive))
	case schema.Vector:
		algorithm := pairs{"name", c.Algorithm.String(), "block_size", 0}
		if c.Algorithm == vector.HNSW {
			algorithm = append(algorithm[:2], "m", c.M, "ef_construction", c.EFConstruction, "ef_runtime", c.EFRuntime)
		}
		return append(description, "index", pairs{"capacity", size, "dimensions", c.Dim, "distance_metric", c.Metric.String(),
			"size", strconv.Itoa(size), "data_type", c.Type.String(), "algorithm", algorithm})
	}
	return append(description, "size", strconv.Itoa(size))
}
