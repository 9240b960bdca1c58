package search_test

import (
	"strings"
	"testing"
	"time"
)

// The replies were derived from valkey-search's source.
func TestValkeysDialect(t *testing.T) {
	for _, proto := range []string{"2", "3"} {
		c, _ := newPrimary(t)
		c.e.Dialect.Valkey.Store(true)
		c.must("HELLO", proto)
		const missing = "-Index with name 'i' not found in database 0"
		c.expect(
			"FT.INFO i", missing, "FT.SEARCH i *", missing, "FT.AGGREGATE i *", missing, "FT.DROPINDEX i", missing,
			"FT.CREATE i ON JSON SCHEMA $.t AS t TAG $.n AS n NUMERIC $.w AS w TEXT $.v AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2", "OK",
			"FT.CREATE i SCHEMA t TAG", "-Index i in database 0 already exists.",
			`JSON.SET a $ {"t":"x,y","n":1}`, "OK", `JSON.SET b $ {"n":0.1,"ok":true,"v":"[3,4]"}`, "OK",
			"FT.SEARCH i @t:{y} SORTBY n SOMESHARDS INCONSISTENT", `[1 a [$ {"t":"x,y","n":1}]]`,
			"FT.SEARCH i * SORTBY n WITHSORTKEYS RETURN 1 $.ok", "[2 b #0.1 [$.ok true] a #1 []]",
			"FT.SEARCH i «*=>[KNN 1 @v $q AS d]» PARAMS 2 q <0,0> RETURN 1 d", "[1 b [d 25]]",
			"FT.SEARCH i @nosuch:{x}", "-Unknown field…", "FT.SEARCH i * DIALECT 1", "-DIALECT requires…", "FT.SEARCH i the", "-Invalid Query Syntax",
			"FT.AGGREGATE i * LOAD 1 @n APPLY @n/3 AS third SORTBY 2 @n DESC LIMIT 0 1", "[1 [n 1 third 0.3333333333333333]]",
			"FT.INFO i LOCAL", "[index_name i index_definition [key_type JSON prefixes [] default_score 1 score_field ] attributes "+
				"[[identifier $.t attribute t user_indexed_memory 0 type TAG SEPARATOR , CASESENSITIVE 0 size 1] …",
			"DEL b", "1", "FT.INFO i PRIMARY ALLSHARDS", "[mode primary index_name i num_docs 1 num_records 2 hash_indexing_failures 0]",
			"FT.INFO i CLUSTER", "[mode cluster index_name i backfill_in_progress 0 backfill_complete_percent_max 1.000000 backfill_complete_percent_min 1.000000 state ready]",
			"FT.INFO i ALL", "-Unknown argument `ALL`",
			"FT.CREATE h SCHEMA t TAG SORTABLE", "OK", "HSET c t Red", "1", "FT.AGGREGATE h * GROUPBY 1 @t", "[1 [t Red]]",
			"MULTI", "OK", "FT._LIST", "QUEUED", "HGETALL c", "QUEUED",
		)
		if got := c.must("EXEC").Elems; got[0].Type != '*' || (got[1].Type == '%') != (proto == "3") {
			t.Errorf("RESP%s: %+v", proto, got)
		}
		c.restarted().expect("FT.SEARCH i @t:{y} NOCONTENT", "[1 a]") // in Redis's dialect
		c.expect("FT.CREATE whole REDISDEFAULTS ON JSON SCHEMA $.t AS t TAG", "OK", "FT.SEARCH whole @t:{y}", "[0]",
			"FT.CREATE j REDISDEFAULTS REDISDEFAULTS SCHEMA t TAG", "-Unknown argument `REDISDEFAULTS`")
	}
}

func TestValkeysOptionsInRedissDialect(t *testing.T) {
	const noOffsets = "-Index does not support offsets"
	for definition, queries := range map[string][]string{
		"SKIPINITIALSCAN WITHOFFSETS SCHEMA t TEXT": {`«"jumping dogs"»`, "[1]", "dog", "[1]", "the", "[0]", "fi", "[1]", "*ing", "[1]"},
		"NOSTOPWORDS SCHEMA t TEXT":                 {"the", "[1]"},
		"MINSTEMSIZE 5 SCHEMA t TEXT":               {"jump", "[1]", "dog", "[0]", "dogs", "[1]"},
		"NOOFFSETS SCHEMA t TEXT":                   {"«jumping dogs»", "[1]", `«"jumping dogs"»`, noOffsets, "dogs SLOP 1", noOffsets, "«(jumping dogs)=>{$slop:1}»", noOffsets},
		"SCHEMA t TEXT NOSUFFIXTRIE tag TAG":        {"jump*", "[1]", "*ing", "-Field does not support suffix search"},
		"PUNCTUATION _, SCHEMA t TEXT n NUMERIC": {"wi-fi", "[1]", "fi", "[0]", "@t:(#go|x)", "[1]", "go", "[0]", "snake", "[1]", "«dogs -c++»", "[0]",
			`«"wi-fi c++"»`, "[1]", "wi-fi FILTER n 0 1", "[1]", "wi-fi FILTER n 2 3", "[0]"},
		"SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 SORTABLE": {"*", "[1]"},
	} {
		c, _ := newPrimary(t)
		c.expect("FT.CREATE i "+definition, "OK", "HSET k t «the jumping dogs, wi-fi c++ #go snake_case» n 1", "2")
		for _, node := range []*client{c, c.restarted()} {
			for i := 0; i < len(queries); i += 2 {
				node.expect("FT.SEARCH i "+queries[i]+" LIMIT 0 0 DIALECT 2", queries[i+1])
			}
		}
	}
}

func TestSkipInitialScanIsRefusedOverExistingKeys(t *testing.T) {
	const create, refused = "FT.CREATE i PREFIX 1 d: SKIPINITIALSCAN SCHEMA t TAG", "-ERR SKIPINITIALSCAN cannot leave out existing keys…"
	c, log := newPrimary(t)
	c.expect("HSET d:old t x", "1", create, refused, "FT._LIST", "[]", "FT.DROPINDEX i DD", "-Unknown Index name", "EXISTS d:old", "1")

	// Keys of another prefix or type are not in the way.
	c.expect("RENAME d:old old", "OK", "SET d:text x", "OK", create, "OK", "HSET d:new t x", "1", create, "-Index already exists")
	replica := newReplica(t)
	if err := log.Follow(replica.e); err != nil {
		t.Fatal(err)
	}
	for _, node := range []*client{c, replica, c.restarted()} {
		node.expect("FT.SEARCH i @t:{x} NOCONTENT", "[1 d:new]")
	}
}

func TestFieldsMayBeNamedLikeValkeysOptions(t *testing.T) {
	c, _ := newPrimary(t)
	c.expect("HSET k NOSUFFIXTRIE x n 1", "2", "FT.CREATE i SCHEMA t TEXT NOSUFFIXTRIE TAG", "OK",
		"FT.ALTER i SKIPINITIALSCAN SCHEMA ADD", "-ALTER must be followed by SCHEMA ADD",
		"FT.ALTER i SKIPINITIALSCAN SCHEMA ADD n NUMERIC", "OK", "FT.SEARCH i «@NOSUFFIXTRIE:{x} @n:[1 1]» NOCONTENT", "[1 k]")
}

func TestClientsOfValkeyAreNoticed(t *testing.T) {
	c, _ := newPrimary(t)
	for _, request := range []string{"FT._LIST", "CLIENT SETINFO LIB-NAME GlidePy", "GET k", "JSON.GET k"} {
		c.must(words(request)...)
		if got := c.e.Dialect.Mismatch(time.Now()); got != strings.HasPrefix(request, "JSON") {
			t.Errorf("after %s: %v", request, got)
		}
	}
	if c.e.Dialect.Mismatch(time.Now().Add(2 * time.Hour)) {
		t.Error("the mismatch does not expire")
	}
}
