package search

import (
	"cmp"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/search/aggregate"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/data/search/text"
	"github.com/redoubtdb/redoubt/data/search/vector"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/search/index"
)

// pairs are names and values in turn, written as a map.
type pairs []any

// write writes a value of FT.INFO.
func write(w *resp.Writer, value any) {
	switch v := value.(type) {
	case string:
		w.BulkString(v)
	case int:
		w.Int(int64(v))
	case int64:
		w.Int(v)
	case float64:
		w.Double(v)
	case []string:
		w.BulkStrings(v)
	case []any:
		w.Array(len(v))
		for _, element := range v {
			write(w, element)
		}
	case pairs:
		w.Map(len(v) / 2)
		for _, element := range v {
			write(w, element)
		}
	}
}

// Info is the state of an index, on one shard or on all.
type Info struct {
	Name                string
	Stats               index.Stats
	Progress            float64 // see Set.progress
	Furthest            float64 // the highest Progress of any shard
	FieldSizes          []int   // see index.Index.FieldSizes; earlier versions send none
	Uses                int64
	Cursors, AllCursors int
	Failed, Reverted    bool // see keyspace.IndexState
}

// Info returns the state of an index and its definition.
func (s *Set) Info(name string) (*Info, *schema.Schema, error) {
	d, err := s.find(name)
	if err != nil {
		return nil, nil, err
	}
	info := &Info{Name: d.definition.Name, Stats: d.index.Stats(), Progress: s.progress(d), Uses: d.uses}
	info.Furthest, info.FieldSizes = info.Progress, d.index.FieldSizes()
	info.Failed, info.Reverted = !needsIndex(d.definition), d.definition.Build.State == keyspace.IndexReverted
	if key, reason, found := d.index.BeyondLimits(); found {
		// Searches fail because of this key, so no later failure may hide it.
		info.Stats.Failures.LastKey, info.Stats.Failures.LastError = key, reason
	}
	info.Cursors, info.AllCursors = s.Cursors.Count(info.Name)
	return info, d.index.Schema(), nil
}

// writeLikeRedis writes the reply to FT.INFO. Clients read it by position, so it has Redis's entries in Redis's
// order, with 0 for the structures that do not exist here.
func (i *Info) writeLikeRedis(w *resp.Writer, definition *schema.Schema) {
	stats := &i.Stats
	var attributes []any
	for _, f := range definition.Fields {
		attributes = append(attributes, describeField(f, w.Proto >= 3))
	}
	megabytes := func(bytes int64) float64 { return float64(bytes) / (1 << 20) }
	per := func(n int64, of int) float64 { return float64(n) / float64(max(of, 1)) }
	indexing := 0
	if i.Progress < 1 && !i.Failed {
		indexing = 1
	}
	info := pairs{
		"index_name", i.Name, "index_options", definition.Options, "index_definition", describe(definition), "attributes", attributes,
		"num_docs", stats.Docs, "max_doc_id", stats.MaxID, "num_terms", stats.Terms, "num_records", stats.Records,
		"inverted_sz_mb", megabytes(stats.InvertedBytes), "vector_index_sz_mb", megabytes(stats.VectorBytes),
		"total_inverted_index_blocks", 0, "offset_vectors_sz_mb", 0.0, "doc_table_size_mb", megabytes(stats.DocBytes),
		"sortable_values_size_mb", 0.0, "key_table_size_mb", 0.0,
		"records_per_doc_avg", per(int64(stats.Records), stats.Docs), "bytes_per_record_avg", per(stats.InvertedBytes, stats.Records),
		"offsets_per_term_avg", 0.0, "offset_bits_per_record_avg", 0.0,
		"hash_indexing_failures", stats.Failures.Count, "indexing", indexing, "percent_indexed", i.Progress,
		"gc_stats", pairs{"bytes_collected", 0.0, "total_ms_run", 0.0, "total_cycles", 0.0, "average_cycle_time_ms", 0.0,
			"last_run_time_ms", 0.0, "gc_numeric_trees_missed", 0.0, "gc_blocks_denied", 0.0},
		"cursor_stats", pairs{"global_idle", i.AllCursors, "global_total", i.AllCursors, "index_capacity", aggregate.MaxCursorsPerIndex, "index_total", i.Cursors},
	}
	if definition.OwnStopWords {
		info = append(info, "stopwords_list", definition.StopWords)
	}
	write(w, append(info,
		"total_index_memory_sz_mb", megabytes(stats.Memory()), "number_of_uses", i.Uses, "pending_vectors", stats.PendingVectors,
		"Index Errors", i.describeErrors(),
	))
}

func (i *Info) describeErrors() pairs {
	failures, status := i.Stats.Failures, "OOM failure"
	switch {
	case i.Failed:
		failures.LastError, failures.LastKey = ErrNoMemory.Error(), ""
	case i.Reverted:
		failures.LastError = cmp.Or(failures.LastError, "FT.ALTER was undone because the index would exceed 'maxmemory'.")
	default:
		status = "OK"
	}
	return pairs{"indexing failures", failures.Count, "last indexing error", cmp.Or(failures.LastError, "N/A"),
		"last indexing error key", cmp.Or(failures.LastKey, "N/A"), "background indexing status", status}
}

func describe(s *schema.Schema) pairs {
	description := pairs{"key_type", "HASH", "prefixes", s.Prefixes}
	if s.JSON {
		description[1] = "JSON"
	}
	if s.Filter != nil {
		description = append(description, "filter", s.Filter.Source)
	}
	if s.Language != text.English {
		description = append(description, "default_language", string(s.Language))
	}
	description = append(description, "default_score", s.Score)
	if s.ScoreField != nil {
		description = append(description, "score_field", s.ScoreField.Identifier)
	}
	return description
}

func describeField(f *schema.Field, resp3 bool) any {
	description := pairs{"identifier", f.Identifier, "attribute", f.Name, "type", string(f.Type)}
	switch c := f.Vector; f.Type {
	case schema.Text:
		description = append(description, "WEIGHT", f.Weight)
	case schema.Tag:
		description = append(description, "SEPARATOR", f.Separator)
	case schema.Vector:
		description = append(description, "algorithm", c.Algorithm.String(), "data_type", c.Type.String(), "dim", c.Dim, "distance_metric", c.Metric.String())
		if c.Algorithm == vector.HNSW {
			description = append(description, "M", c.M, "ef_construction", c.EFConstruction, "ef_runtime", c.EFRuntime)
		}
	}
	var flags []any
	for _, flag := range []struct {
		name string
		set  bool
	}{
		{"CASESENSITIVE", f.CaseSensitive}, {"SORTABLE", f.Sortable}, {"UNF", f.Sortable && (f.Unnormalized || f.Type == schema.Numeric)},
		{"NOSTEM", f.NoStem}, {"NOINDEX", f.NoIndex}, {"WITHSUFFIXTRIE", f.SuffixTrie}, {"INDEXEMPTY", f.IndexEmpty}, {"INDEXMISSING", f.IndexMissing},
	} {
		if flag.set {
			flags = append(flags, flag.name)
		}
	}
	if resp3 {
		return append(description, "flags", flags)
	}
	return append([]any(description), flags...)
}
