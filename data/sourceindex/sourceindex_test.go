package sourceindex

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/test/searchdata"
)

func scan(file string) (*Catalog, error) {
	c := new(Catalog)
	_, _, err := rdb.Scan(strings.NewReader(file), rdb.ScanOptions{Module: func(m *rdb.ModuleData) (bool, error) { return c.Read(m), nil }})
	return c, err
}

// read also requires that a truncated file is reported as such.
func read(t *testing.T, record string) *Catalog {
	t.Helper()
	file := searchdata.File(record)
	for n := 0; n < len(file); n += 7 {
		if _, err := scan(file[:n]); !errors.Is(err, rdb.ErrCorrupt) {
			t.Fatalf("cut at %d: %v", n, err)
		}
	}
	c, err := scan(file)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// describe shows a catalog after it was stored.
func describe(t *testing.T, c *Catalog) string {
	t.Helper()
	stored, err := Parse(c.String())
	if err != nil || stored.String() != c.String() {
		t.Fatalf("%s is read as %v, %v", c, stored, err)
	}
	var all keyspace.Indexes
	lines := stored.AddTo(&all)
	for _, d := range all.All() {
		lines = append(lines, d.Name+" "+strings.Join(d.Args, " "))
	}
	for _, alias := range all.Aliases() {
		lines = append(lines, alias+"="+all.Resolve(alias).Name)
	}
	return strings.Join(append(lines, stored.Unsupported()...), "; ")
}

func want(t *testing.T, c *Catalog, text string) {
	t.Helper()
	if got := describe(t, c); got != text {
		t.Errorf("\n got %s\nwant %s", got, text)
	}
}

func apply(c *Catalog, db int, script string) (done bool) {
	for command := range strings.SplitSeq(script, ";") {
		done = c.Apply(db, bytes.Fields([]byte(command)))
	}
	return done
}

func TestRediSearchFiles(t *testing.T) {
	record := func(version, flags int, vector []any, rest ...any) *Catalog {
		return read(t, searchdata.Record("ft_index0", version, 1, "i\x00", flags, 3,
			"t\x00", 1, "$.t\x00", 1, 0x03, 0, 0, 2.0, "g\x00", 0, 8, 0x200, -1, 7, ";", "v\x00", 0, 16, 0, -1, vector,
			"JSON\x00", 1, "p\x00", 0, 0, 0, 0, 0.5, 9, rest))
	}
	const head = "i ON JSON PREFIX 1 p SCORE 0.5 LANGUAGE german "
	const fields = "SCHEMA $.t AS t TEXT WEIGHT 2 NOSTEM SORTABLE g TAG CASESENSITIVE SEPARATOR ; INDEXMISSING v VECTOR "
	const hnsw = " TYPE FLOAT32 DIM 4 DISTANCE_METRIC COSINE M 5 EF_CONSTRUCTION 60 EF_RUNTIME 7"
	flat := []any{16, 0, 1, 2, 1, 0}
	want(t, record(20, 0x73, []any{16, 1, 0, 4, 2, 99, 5, 60, 7}, 0, 0), head+fields+"HNSW 12"+hnsw)
	want(t, record(23, 0x7b, []any{16, 2, 1, 0, 0, 4, 2, 0, 99, 5, 60, 7}, 1, "der", 0, 1, "a\x00"), head+"STOPWORDS 1 der "+fields+"HNSW 12"+hnsw+"; a=i")
	want(t, record(25, 0x73, flat, 0, 0, 0), head+fields+"FLAT 6 TYPE FLOAT64 DIM 2 DISTANCE_METRIC IP")
	want(t, record(27, 0x73, []any{16, 2, 1, 0, 0, 4, 2, 0, 5, 60, 7, 0.25, 1}, 0, 0, 0), head+fields+"HNSW 14"+hnsw+" EPSILON 0.25")
	want(t, record(27, 0x73, []any{16, 2, 3, 0, 0, 4, 2, 0, 1, 2, 3, 4, 5, 0.25}, 0, 0, 0), `the search index "i" (SVS-VAMANA is not supported)`)
	want(t, record(25, 0x71, flat, 0, 0, 0), `the search index "i" (NOFIELDS is not supported)`)
	want(t, record(25, 0x173, flat, 0, 1, "w\x00", 1, "1\x00", 0, 0), `the search index "i" (FT.SYNUPDATE is not supported)`)

	const unknown = `the search indexes in RediSearch's encoding %d, which cannot be read (FT._LIST on the source names them; one is "i")`
	want(t, record(28, 0x73, flat, 0, 0, 0), fmt.Sprintf(unknown, 28))
	want(t, record(25, 0x73, flat, 0, 0, 0, 0), fmt.Sprintf(unknown, 25))
	want(t, record(25, 0x73, flat, 0, 0), fmt.Sprintf(unknown, 25))
	want(t, read(t, searchdata.Record("ft_index0", 28, 0)+searchdata.Record("scdtype00", 1, 0)), "")
	want(t, read(t, searchdata.Record("scdtype00", 1, 1, "d\x00", 0)), "the spelling dictionaries of RediSearch")
}

// proto encodes field numbers and values in turn.
func proto(fields ...any) string {
	var b []byte
	for i := 0; i < len(fields); i += 2 {
		switch n := protowire.Number(fields[i].(int)); v := fields[i+1].(type) {
		case int:
			b = protowire.AppendVarint(protowire.AppendTag(b, n, protowire.VarintType), uint64(v))
		case float64:
			b = protowire.AppendFixed64(protowire.AppendTag(b, n, protowire.Fixed64Type), math.Float64bits(v))
		case string:
			b = protowire.AppendString(protowire.AppendTag(b, n, protowire.BytesType), v)
		}
	}
	return string(b)
}

func TestValkeySearch(t *testing.T) {
	field := func(name string, kind int, options ...any) string {
		return proto(6, proto(1, name, 2, "$."+name, 3, proto(kind, proto(options...))))
	}
	definition := proto(1, "i", 2, "p", 3, 2, 9, `,.<>{}[]"':;!@#$%^&*()-+=~/\|?`, 10, 1, 11, "x") +
		field("n", 2) + field("g", 3, 1, ",", 2, 1) + field("t", 4, 2, 1, 3, 2.0) + field("v", 1, 1, 4, 3, 3, 4, 1, 6, proto(1, 5, 2, 60, 3, 7))
	const imported = "i ON JSON PREFIX 1 p STOPWORDS 1 x SCHEMA $.n AS n NUMERIC $.g AS g TAG SEPARATOR , CASESENSITIVE $.t AS t TEXT NOSTEM WEIGHT 2 " +
		"$.v AS v VECTOR HNSW 12 TYPE FLOAT32 DIM 4 DISTANCE_METRIC COSINE M 5 EF_CONSTRUCTION 60 EF_RUNTIME 7"
	file := func(definition string, sections ...any) *Catalog {
		return read(t, searchdata.Record("Vk-Search", 1, 1<<16, 1+len(sections), proto(1, 1, 2, 2, 3, definition), "header", "chunk", "", "header", "", sections))
	}
	want(t, file(definition+proto(8, 2)), `the search index "i" (it is in database 2, not 0)`)
	want(t, file(definition+proto(9, ".", 10, 0, 12, 6, 13, 1)), strings.Replace(imported, "STOPWORDS", "SKIPINITIALSCAN NOOFFSETS PUNCTUATION . MINSTEMSIZE 6 STOPWORDS", 1))
	want(t, file(definition+proto(15, "filter")), `the search index "i" (an option of a newer valkey-search is not supported)`)
	want(t, file("\xff"), "the search indexes in valkey-search's encoding 1, which cannot be read (FT._LIST on the source names them)")

	c := file(definition)
	apply(c, 1, "FLUSHDB")
	want(t, c, imported)
	apply(c, 1, "SWAPDB 0 1; FLUSHDB")
	want(t, c, "")

	c = file(definition, proto(1, 2, 4, ""))
	apply(c, 0, "FLUSHALL")
	want(t, c, imported)
	update := func(entry string) {
		c.Apply(0, [][]byte{[]byte("FT.INTERNAL_UPDATE"), []byte("i"), []byte(entry), nil})
	}
	update(proto(1, 2))
	want(t, c, "")
	update(proto(1, 3, 4, proto(2, definition)))
	want(t, c, imported)
}

func TestReplicatedCommands(t *testing.T) {
	const i = "i SCHEMA t TEXT"
	for _, tt := range []struct {
		script, want string
		changesKeys  bool
	}{
		{script: "_FT._CREATEIFNX i SCHEMA u TAG", want: i},
		{script: "FT._ALIASADDIFNX \xff\" i; FT._ALTERIFNX \xff\" schema add n NUMERIC", want: i + " n NUMERIC; \xff\"=i"},
		{script: "FT._CREATEIFNX j SCHEMA u TAG; FT._ALIASADDIFNX a i; ft.aliasupdate a j; FT._DROPINDEXIFX a _FORCEKEEPDOCS", want: i},
		{script: "FT._ALIASADDIFNX a i; FT._ALIASDELIFX a", want: i},
		{script: "FT._ALIASADDIFNX a i; FT._ALTERIFNX i SCHEMA ADD s GEOSHAPE", want: `the search index "i" (the field type GEOSHAPE is not supported)`},
		{script: "FT.SYNUPDATE i 1 a b; FT.DROPINDEX i"},
		{script: "FT.CREATE j ON JSON SCHEMA $.a AS tag TAG $.b TAG SEPARATOR |", want: i + "; j ON JSON SCHEMA $.a AS tag TAG SEPARATOR , $.b TAG SEPARATOR |"},
		{script: "FT.DROPINDEX i DD", changesKeys: true},
		{script: "FT.SUGADD i word 1", want: i, changesKeys: true},
		{script: "SWAPDB 0 1", want: i, changesKeys: true},
		{script: "FT.DICTADD d w; FLUSHDB", changesKeys: true},
	} {
		c := new(Catalog)
		if done := apply(c, 0, "FT._CREATEIFNX "+i+";"+tt.script); done == tt.changesKeys {
			t.Errorf("%s: done is %v", tt.script, done)
		}
		want(t, c, tt.want)
	}
}

// The shards of a source cluster each replicate the same changes, at different times.
func TestMergeOfShards(t *testing.T) {
	var a, b Catalog
	for _, step := range []struct {
		shard        *Catalog
		script, want string
		conflicts    int
	}{
		{&b, "FT._CREATEIFNX i SCHEMA t TEXT", "i SCHEMA t TEXT", 0},
		{&a, "FT._CREATEIFNX i SCHEMA t TEXT; FT._ALTERIFNX i SCHEMA ADD g TAG", "i SCHEMA t TEXT g TAG", 1},
		{&b, "FT._ALTERIFNX i SCHEMA ADD g TAG", "i SCHEMA t TEXT g TAG", 0},
		{&a, "FT.DROPINDEX i", "i SCHEMA t TEXT g TAG", 0},
		{&b, "FT.DROPINDEX i", "", 0},
	} {
		apply(step.shard, 0, step.script)
		all, conflicts, err := Merge(map[string]string{"a": a.String(), "b": b.String()})
		if err != nil || len(conflicts["b"]) != step.conflicts {
			t.Fatalf("%s: %v, %v", step.script, conflicts, err)
		}
		want(t, Of(all), step.want)
	}
}
