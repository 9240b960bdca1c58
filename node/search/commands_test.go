package search_test

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"
)

func books(t *testing.T) *client {
	t.Parallel()
	c, _ := newPrimary(t)
	c.expect(
		"HSET b:1 title «The Running Man» body «A man runs for his life» tags «Thriller, sci-fi» year 1982 at 13.40,52.52 v <1,0>", "6",
		"FT.CREATE books ON HASH PREFIX 1 b: SCORE 1.0 SCHEMA title TEXT WEIGHT 2 SORTABLE body TEXT tags TAG INDEXMISSING INDEXEMPTY year AS y NUMERIC SORTABLE at GEO "+
			"v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2", "OK",
		"HSET b:2 title «Café society» body «man of the world, running late» tags «» year 2016 at 2.35,48.86 v <0,2>", "6",
		"HSET b:3 title anthology year 1999 v <3,0>", "3",
		"HSET other title man", "1",
	)
	return c
}

func TestQueries(t *testing.T) {
	c := books(t)
	for query, want := range map[string]string{
		"*": "1 2 3", "": "", "the": "", "man": "1 2", "MAN the": "1 2", "run": "1 2", "CAFÉ": "2", "-man": "3", "~man": "1 2 3",
		"@title:run": "1", "@title|body:world": "2", "@title:(man | society)": "1 2", "man life | anthology": "1 3",
		`"running man"`: "1", `"man running"`: "", `"man of the world"`: "2", `"run man"`: "", "'running late'": "2",
		"anth*": "3", "*ology": "3", "*tholo*": "3", "w'a?th*y'": "3", "%antology%": "3", "%%antolgy%%": "3", "%antolgy%": "",
		"@tags:{thriller}": "1", `@tags:{sci\-fi | x}`: "1", `@tags:{"sci-fi"}`: "1", "@tags:{sci*}": "1", `@tags:{""}`: "2", "@tags:({x}|{THRILLER})": "1",
		"ismissing(@tags)": "3", "-ismissing(@tags)": "1 2",
		"@y:[1982 1999]": "1 3", "@y:[(1982 +inf]": "2 3", "@y:[-inf (1999]": "1", "@y:[1999]": "3", "@y>=1999": "2 3", "@y!=1999": "1 2", "@y:[2 1]": "",
		"@y:[$low $low] | $word": "2 3", "@tags:{$syntax}": "", "@at:[13 52 100 km]": "1", "@at:[13 52 1000 km]": "1 2",
		"@v:[VECTOR_RANGE 4 $q]": "1 2", "@v:[VECTOR_RANGE 4 $q] -life": "2", "(@y:[1990 inf])=>[KNN 1 @v $q]": "2", "(*)=>[KNN $k @v $q EF_RUNTIME 5]": "1 2",
	} {
		reply := c.must(append([]string{"FT.SEARCH", "books", query}, words("NOCONTENT SORTBY y DIALECT 2 PARAMS 10 low 1999 word world syntax «x|thriller» q <0,0> k 2")...)...)
		var got []string
		for _, id := range []string{"1", "2", "3"} {
			if strings.Contains(show(reply), "b:"+id) {
				got = append(got, id)
			}
		}
		if strings.Join(got, " ") != want || reply.Elems[0].Text != fmt.Sprint(len(got)) {
			t.Errorf("%s: got %s, want %q", query, show(reply), want)
		}
	}
}

func TestSearchOptions(t *testing.T) {
	books(t).expect(
		"FT.SEARCH books anthology RETURN 5 title y AS when absent", "[1 b:3 [title anthology when 1999]]",
		"FT.SEARCH books anthology RETURN 0", "[1 b:3]",
		"FT.SEARCH books * LIMIT 0 0", "[3]",
		"FT.SEARCH books * NOCONTENT SORTBY y DESC LIMIT 1 5 WITHSORTKEYS", "[3 b:3 #1999 b:1 #1982]",
		"FT.SEARCH books * NOCONTENT SORTBY title WITHSORTKEYS", "[3 b:3 $anthology b:2 $café society b:1 $the running man]",
		"FT.SEARCH books * NOCONTENT SORTBY body DESC", "[3 b:2 b:1 b:3]",
		"FT.SEARCH books run NOCONTENT VERBATIM", "[0]",
		"FT.SEARCH books man NOCONTENT INFIELDS 1 title", "[1 b:1]",
		"FT.SEARCH books * NOCONTENT INKEYS 2 b:2 b:1 FILTER y (1982 +inf", "[1 b:2]",
		"FT.SEARCH books «*=>[KNN 2 @v $q AS d]» PARAMS 2 q <3,0> RETURN 1 d DIALECT 2", "[2 b:3 [d 0] b:1 [d 4]]",
		"FT.SEARCH books «*=>[KNN 2 @v $q]» PARAMS 2 q <3,0> LIMIT 0 1 DIALECT 2", "[2 b:3 [__v_score 0 title anthology …",
		"FT.SEARCH books «@v:[VECTOR_RANGE 4 $q]=>{$YIELD_DISTANCE_AS: d; $EPSILON: 0.1}» PARAMS 2 q <3,0> SORTBY d DESC RETURN 1 d DIALECT 2", "[2 b:1 [d 4] b:3 [d 0]]",
		// Dialect 1, the default.
		"FT.SEARCH books «@body:man society» NOCONTENT", "[0]",
		"FT.SEARCH books «@body:man society» NOCONTENT DIALECT 2", "[1 b:2]",
		"FT.SEARCH books «(@body:'late run')» NOCONTENT", "[1 b:2]",
		"FT.SEARCH books «(@nosuch:{x})»", "[0]",
		"HELLO 3", "{…",
		"FT.SEARCH books @y:[1999] RETURN 1 y WITHSCORES DIALECT 2",
		"{attributes [] format STRING results [{id b:3 score 0 extra_attributes {y 1999} values []}] total_results 1 warning []}",
		"FT.AGGREGATE books anthology LOAD 1 @y", "{attributes [] format STRING results [{extra_attributes {y 1999} values []}] total_results 1 warning []}",
	)
}

func TestScoresAreBM25(t *testing.T) {
	reply := books(t).must(words("FT.SEARCH books man NOCONTENT WITHSCORES")...).Elems
	// Words in titles count twice. b:1 has 8 words and "man" in its title and its body, b:2 has 8 and "man" in its body, b:3 has 2.
	bm25 := func(frequency float64) float64 {
		return math.Log(1+1.5/2.5) * frequency * 2.2 / (frequency + 1.2*(0.25+0.75*8/6))
	}
	for i, want := range []float64{bm25(3), bm25(1)} {
		if got, _ := strconv.ParseFloat(reply[2+2*i].Text, 64); math.Abs(got-want) > 1e-6 || reply[1+2*i].Text != fmt.Sprint("b:", i+1) {
			t.Errorf("place %d: %s with %v, want %v", i, reply[1+2*i].Text, got, want)
		}
	}
}

func TestRefusals(t *testing.T) {
	c := books(t)
	c.expect(
		"FT.SEARCH nosuch *", "-nosuch: no such index",
		"FT.INFO nosuch", "-Unknown index name",
		"FT.DROPINDEX nosuch", "-Unknown Index name",
		"FT.CREATE books SCHEMA a TEXT", "-Index already exists",
		"FT.CREATE x SCHEMA a TEXT a TAG", "-Duplicate field in schema - a",
		"FT.CREATE x SCHEMA a TEXT PHONETIC dm:en", "-ERR PHONETIC is not supported",
		"FT.CREATE x SCHEMA a GEOSHAPE", "-ERR the field type GEOSHAPE is not supported",
		"FT.CREATE x TEMPORARY 5 SCHEMA a TEXT", "-ERR TEMPORARY is not supported",
		"FT.CREATE x LANGUAGE chinese SCHEMA a TEXT", "-ERR the language `chinese` is not supported",
		"FT.CREATE x SCHEMA v VECTOR FLAT 4 TYPE FLOAT32 DIM 2", "-Missing mandatory parameter…",
		"FT.CREATE x SCHEMA v VECTOR FLAT 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2", "-Bad arguments for vector field `v`: vector type `INT8` is not supported…",
		"FT.CREATE x PREFIX 9 a", "-Bad arguments for PREFIX…",
		"FT.ALTER books SCHEMA ADD y TAG", "-Duplicate field in schema - y",
		"FT.AGGREGATE books man HIGHLIGHT", "-HIGHLIGHT is not supported on FT.AGGREGATE",
		"FT.SEARCH books man EXPLAINSCORE", "-ERR EXPLAINSCORE is not supported",
		"FT.SEARCH books man SCORER BEST", "-No such scorer BEST",
		"FT.SEARCH books «(a b)=>{$phonetic: true}» DIALECT 2", "-ERR the query attribute $phonetic is not supported here",
		"FT.SEARCH books man bogus", "-Unknown argument `bogus`",
		"FT.SEARCH books (man", "-Syntax error at offset 4…",
		"FT.SEARCH books @nosuch:{x} DIALECT 2", "-Unknown field `nosuch`",
		"FT.SEARCH books @y:{x}", "-Syntax error: expected a TAG field, but `y` is a NUMERIC field",
		"FT.SEARCH books ismissing(@y) DIALECT 2", "-'ismissing' requires…",
		"FT.SEARCH books $p DIALECT 2", "-No such parameter `p`",
		"FT.SEARCH books * SORTBY nosuch", "-Property `nosuch` not loaded nor in schema",
		"FT.SEARCH books * LIMIT 1 1000000", "-LIMIT exceeds maximum of 1000000",
		"FT.SEARCH books «*=>[KNN 1 @v $q]» PARAMS 2 q short DIALECT 2", "-Error parsing vector similarity query: query vector blob size (5)…",
		"FT.SEARCH books "+strings.Repeat("(", 2000), "-ERR a query may be nested 1024 levels deep",
		"FT.SEARCH books "+strings.Repeat("x(", 300)+"x"+strings.Repeat(")", 300), "-ERR only alternatives may be nested more than 256 levels deep",
		"FT.SEARCH books "+strings.Repeat("x|", 10_000)+"x", "-ERR a query may have 10000 terms",
		"FT.SEARCH books "+strings.Repeat("x", 128<<10+1), "-ERR a query may have 131072 bytes",
		"FT._LIST", "[books]",
		"SELECT 1", "OK",
		"FT.CREATE x SCHEMA a TEXT", "-Cannot create index on db != 0",
		"FT.SEARCH books *", "-ERR search indexes exist only in database 0",
	)
}

func TestInfoKeepsRedisPositions(t *testing.T) {
	c := books(t)
	c.expect("HSET b:4 year soon", "1")
	info := c.must("FT.INFO", "books").Elems
	for at, want := range map[int]string{
		1: "books", 5: "[key_type HASH prefixes [b:] default_score 1]", 9: "3", 39: "1", 41: "0", 43: "1", 44: "gc_stats", 46: "cursor_stats",
		7: "[[identifier title attribute title type TEXT WEIGHT 2 SORTABLE] [identifier body attribute body type TEXT WEIGHT 1] " +
			"[identifier tags attribute tags type TAG SEPARATOR , INDEXEMPTY INDEXMISSING] [identifier year attribute y type NUMERIC SORTABLE UNF] " +
			"[identifier at attribute at type GEO] " +
			"[identifier v attribute v type VECTOR algorithm HNSW data_type FLOAT32 dim 2 distance_metric L2 M 16 ef_construction 200 ef_runtime 10]]",
	} {
		if got := show(info[at]); got != want {
			t.Errorf("position %d: got %s, want %s", at, got, want)
		}
	}
	if got := c.info("books", "Index Errors"); !strings.Contains(got, "invalid numeric value") || !strings.Contains(got, "b:4") {
		t.Errorf("Index Errors: %s", got)
	}
}

func TestAggregate(t *testing.T) {
	c := books(t)
	c.expect(
		"FT.AGGREGATE books * APPLY «floor(@y/100)» AS century GROUPBY 1 @century REDUCE COUNT 0 AS n REDUCE MAX 1 @y AS last SORTBY 2 @n DESC",
		"[2 [century 19 n 2 last 1999] [century 20 n 1 last 2016]]",
		"FT.AGGREGATE books man LOAD 2 @__key @title FILTER «@y > 2000»", "[1 [__key b:2 title Café society y 2016]]",
		"FT.AGGREGATE books «*=>[KNN 2 @v $q AS d]» LOAD 1 y PARAMS 2 q <3,0> DIALECT 2", "[2 [d 0 y 1999] [d 4 y 1982]]",
		"FT.AGGREGATE books man ADDSCORES GROUPBY 0 REDUCE COUNT_DISTINCT 1 @__score AS scores", "[1 [scores 2]]",
		"FT.AGGREGATE books anthology LOAD *", "[1 [title anthology year 1999 v …",
		"FT.AGGREGATE books * GROUPBY 1 @nosuch", "-Property `nosuch` not loaded nor in schema",
	)
	first := c.must(words("FT.AGGREGATE books * LOAD 1 y WITHCURSOR COUNT 2")...)
	if got := show(first.Elems[0]); got != "[3 [y 1982] [y 2016]]" {
		t.Errorf("the first page: %s", got)
	}
	cursor := first.Elems[1].Text
	c.expect("DEL b:3", "1", "FT.CURSOR READ books "+cursor, "[[3 [y 1999]] 0]", "FT.CURSOR DEL books "+cursor, "-Cursor does not exist")
}

func TestJSONDocuments(t *testing.T) {
	t.Parallel()
	c, _ := newPrimary(t)
	const first = `{"name":"Ann Lee","tags":["a,b","C"],"ok":true,"n":[5,1],"parts":[{"text":"red fox"},{"text":"blue sky"}],"e":[0,1]}`
	c.expect(
		"FT.CREATE j ON JSON SCHEMA $.name AS name TEXT $.tags[*] AS tags TAG $.ok AS ok TAG INDEXMISSING $.n AS n NUMERIC $.parts[*].text AS part TEXT "+
			"$.e AS e VECTOR FLAT 6 TYPE FLOAT64 DIM 2 DISTANCE_METRIC COSINE", "OK",
		"JSON.SET 1 $ «"+first+"»", "OK",
		`JSON.SET 2 $ {"ok":null,"n":3}`, "OK",
		`JSON.SET bad $ {"n":"three"}`, "OK",
		"HSET hash name ann", "1",
		"FT.SEARCH j ann", "[1 1 [$ "+first+"]]",
		`FT.SEARCH j «@tags:{a\,b} @tags:{c} @ok:{true} @n:[1 1]» RETURN 7 name $.parts[1] AS p ok n $.none`, `[1 1 [name Ann Lee p {"text":"blue sky"} ok 1 n [5,1]]]`,
		"FT.SEARCH j ann RETURN 1 part DIALECT 3", `[1 1 [part ["red fox","blue sky"]]]`,
		`FT.SEARCH j «"fox blue"» NOCONTENT`, "[0]",
		"FT.SEARCH j ismissing(@ok) SORTBY n DIALECT 2", `[1 2 [n 3 $ {"ok":null,"n":3}]]`,
		"FT.SEARCH j «@n:[0 9]» NOCONTENT SORTBY n", "[2 2 1]",
		"JSON.SET 1 $.name «\"Bo\"»", "OK",
		"FT.SEARCH j «bo | ann» RETURN 1 name", "[1 1 [name Bo]]",
		"JSON.DEL 1 $.name", "1",
		"FT.SEARCH j bo", "[0]",
		"FT.AGGREGATE j -fox LOAD 3 $.n AS x APPLY @x*2 AS y", "[1 [x 3 y 6]]",
	)
	query := "\x00\x00\x00\x00\x00\x00\xf0\x3f" + strings.Repeat("\x00", 8)
	c.expect("FT.SEARCH j «*=>[KNN 5 @e $q]» PARAMS 2 q «"+query+"» RETURN 1 __e_score DIALECT 2", "[1 1 [__e_score 1]]")
}

func TestDefinitionsReachEveryNode(t *testing.T) {
	t.Parallel()
	c, log := newPrimary(t)
	c.expect(
		"HSET d:1 a x b y", "2", "HSET e:1 a x", "1",
		"FT.CREATE «i \"\xff» PREFIX 1 d: STOPWORDS 0 SCHEMA a TAG", "OK",
		"FT.CREATE gone PREFIX 1 e: SCHEMA a TAG", "OK",
		"FT.ALIASADD alias gone", "OK", "FT.ALIASADD alias gone", "-Alias already exists", "FT.ALIASADD second gone", "OK",
		"FT.ALIASUPDATE alias «i \"\xff»", "OK",
		"FT.ALTER alias SCHEMA ADD b TAG", "OK",
		"FT.DROPINDEX gone DD", "OK",
	)
	replica := newReplica(t)
	if err := log.Follow(replica.e); err != nil {
		t.Fatal(err)
	}
	for _, node := range []*client{c, replica, c.restarted()} {
		node.expect("FT._LIST", "[i \"\xff]", "FT.SEARCH alias @b:{y} NOCONTENT", "[1 d:1]", "FT.SEARCH second *", "-second: no such index", "KEYS *", "[d:1]")
	}
	replica.expect("FT.DROPINDEX alias", "-READONLY…")
	connect(t, replica.e).expect("FT.SEARCH alias *", "-READONLY…")
	c.expect(
		"SWAPDB 0 1", "OK", "FT.SEARCH alias *", "[0]", "SWAPDB 0 1", "OK",
		"SELECT 1", "OK", "HSET d:2 a x", "1", "MOVE d:2 0", "1", "FLUSHDB", "OK", "SELECT 0", "OK",
		"FT.SEARCH alias * NOCONTENT SORTBY b", "[2 d:1 d:2]",
		"FT.ALIASDEL alias", "OK", "FT.ALIASDEL alias", "-Alias does not exist",
		"FLUSHALL", "OK",
	)
	if err := log.Follow(replica.e); err != nil {
		t.Fatal(err)
	}
	for _, node := range []*client{c, replica} {
		if node.expect("FT._LIST", "[]"); node.e.Keyspace().IndexMemory() != 0 {
			t.Errorf("%d bytes of indexes are left", node.e.Keyspace().IndexMemory())
		}
	}
}

func TestTransactionsAndScripts(t *testing.T) {
	t.Parallel()
	c, _ := newPrimary(t)
	c.expect(
		"MULTI", "OK", createFilled, "QUEUED", "HSET d:1 t new v <1,1>", "QUEUED", nearest, "QUEUED", "DEL d:1", "QUEUED", nearest, "QUEUED",
		"EXEC", "[OK 2 [1 d:1 [t new]] 1 [0]]",
		"EVAL «redis.call('HSET', 'd:2', 't', 'lua') return redis.call('FT.AGGREGATE', 'i', '*', 'LOAD', 1, 't')» 0", "[1 [t lua]]",
	)
}

func TestKeyPatterns(t *testing.T) {
	t.Parallel()
	c, _ := newPrimary(t)
	c.fill(30)
	c.expect(createFilled, "OK", "ACL SETUSER some on nopass ~d:2? %W~d:* +@all", "OK", "ACL SETUSER all on nopass %R~d* +@search", "OK",
		"ACL SETUSER split on nopass ~* +get «(~d:7 +ft.search)»", "OK")
	c.expect("AUTH some x", "OK",
		"FT.SEARCH i * LIMIT 0 0", "[10]",
		"FT.SEARCH i «@n:[0 20]» NOCONTENT", "[1 d:20]",
		nearest, "[1 d:20 [t t0]]",
		"FT.AGGREGATE i * GROUPBY 0 REDUCE MIN 1 @n AS least", "[1 [least 20]]",
		"EVAL «return redis.call('FT.SEARCH', 'i', '*', 'LIMIT', 0, 0)» 0", "[10]",
		"FT.INFO i", "-NOPERM…",
	)
	cursor := c.must(words("FT.AGGREGATE i * WITHCURSOR COUNT 1")...).Elems[1].Text
	c.expect("AUTH split x", "OK", "FT.SEARCH i * NOCONTENT", "[1 d:7]", "FT.AGGREGATE i *", "-NOPERM…")
	c.expect("AUTH all x", "OK", "FT.SEARCH i * LIMIT 0 0", "[30]", "FT.INFO i", "[index_name i …", "FT.CURSOR READ i "+cursor, "-Cursor not found…",
		"FT.DROPINDEX i DD", "-NOPERM…", "FT.SEARCH i * LIMIT 0 0", "[30]")
}

func TestAThousandNestedAlternatives(t *testing.T) {
	c, _ := newPrimary(t)
	c.fill(8)
	query := "@t:{t1}"
	for i := range 1000 {
		query = fmt.Sprintf("(%s | @t:{t%d})", query, 3+i)
	}
	c.expect(createFilled, "OK", "FT.SEARCH i «"+query+"» LIMIT 0 0 DIALECT 2", "[4]", "FT.EXPLAIN i «"+query+"»", "UNION {…")
}
