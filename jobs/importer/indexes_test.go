package importer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestDefinitionsFollowTheImport takes indexes and libraries through resumed, repeated and abandoned imports.
func TestDefinitionsFollowTheImport(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	s := newSite(t)
	t.Run("one shard", func(t *testing.T) { t.Parallel(); definitionsFollow(t, s, s.cluster(t)) })
	t.Run("three shards", func(t *testing.T) { t.Parallel(); definitionsFollow(t, s, s.sharded(t).primaries...) })
}

func definitionsFollow(t *testing.T, s *site, shards ...*peer) {
	to, from := shards[len(shards)-1], startJSONSource(t, s.cluster(t))
	load := func(name string) {
		from.run([]string{"FUNCTION", "FLUSH"}, []string{"FUNCTION", "LOAD", strings.Replace(library, "=lib", "="+name, 1)})
	}
	has := func(indexes, libraries string) {
		t.Helper()
		for _, p := range shards {
			p.await("FT._LIST", indexes)
			p.want("FUNCTION LIST WITHCODE", libraries)
		}
	}
	const schema, libs = " SCHEMA n NUMERIC", "FUNCTION LIST WITHCODE"
	to.await("FT.CREATE own PREFIX 1 a"+schema, "OK")
	from.await("FT.CREATE first"+schema, "OK")
	from.do("FT.CREATE own" + schema + "; HSET a n 1 g x; HSET b n 2 g y; HSET c n 3 g x")
	load("first")

	c := Config{Target: shards[0].Server, Sources: []Server{from.front}, WritersStopped: true}
	r := begin(t, c).reach(PhaseFollowing)
	has("first own", from.do(libs))
	to.want("FT.SEARCH first * SORTBY n NOCONTENT", "3 a b c")
	from.write("PING", "FT._CREATEIFNX shapes SCHEMA s GEOSHAPE; FT._ALTERIFNX first SCHEMA ADD g TAG; FT._ALIASADDIFNX alias first")
	r.refused(`"shapes" (the field type GEOSHAPE is not supported); use --skip-unsupported-indexes`)

	// The import resumes with the stored definitions, and still drops no key.
	c.SkipUnsupportedIndexes = true
	r = begin(t, c)
	to.await("FT.SEARCH alias @g:{x} SORTBY n NOCONTENT", "2 a c")
	from.write("PING", "FT.SUGADD suggestions word 1")
	r.refused("use --skip-unsupported to")

	// The source loses its backlog, so the import copies again.
	from.do("FT.DROPINDEX first; FT.CREATE second" + schema)
	load("second")
	from.dropBacklog()
	begin(t, c).reach(PhaseFollowing).stop()
	has("own second", from.do(libs))

	must(t, End(t.Context(), c.Target, true))
	has("own", "")

	r = begin(t, c).reach(PhaseFollowing)
	has("own second", from.do(libs))
	from.write("PING", "FT._CREATEIFNX filtered FILTER @n>1"+schema)
	to.await("FT.SEARCH filtered * SORTBY n NOCONTENT", "2 b c")
	from.write("FLUSHALL; HSET a n 1; HSET b n 2", "FLUSHALL; HSET a n 1; HSET b n 2")
	for _, name := range []string{"own", "third"} {
		from.write("FT.CREATE "+name+schema, "FT._CREATEIFNX "+name+schema)
	}
	from.do("FT.CREATE shapes" + schema)
	r.ask().refused("has the search indexes")
	r = begin(t, c).reach(PhaseFollowing)
	from.write("PING", "FT._CREATEIFNX shapes SCHEMA s GEOSHAPE")
	if notes := fmt.Sprint(r.switched().Notes); !strings.Contains(notes, `"shapes"`) || !strings.Contains(notes, `"own" (the cluster keeps`) {
		t.Errorf("notes: %s", notes)
	}
	has("own third", from.do(libs))
	to.want("FT.SEARCH own * NOCONTENT", "1 a")
	to.want("FT.SEARCH third * SORTBY n NOCONTENT", "2 a b")

	c.Replace, c.Scan = true, true
	if notes := fmt.Sprint(begin(t, c).switched().Notes); !strings.Contains(notes, `"shapes" (a copy by SCAN`) || !strings.Contains(notes, dialectAdvice) {
		t.Errorf("notes: %s", notes)
	}
}
