package search_test

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/node/search/index"
)

const bfloatField = " VECTOR HNSW 6 TYPE BFLOAT16 DIM 2 DISTANCE_METRIC L2"

func TestFilterSelectsDocuments(t *testing.T) {
	for filter, want := range map[string]string{
		"@age > 16":                    "[1 b]",
		"@age != 9":                    "[1 b]",
		"!(@age == 9)":                 "[2 b c]",
		"@age == 9 || @kind == 'z'":    "[2 a c]",
		"@age || @kind == 'z'":         "[3 a b c]",
		"@age + 1 > 0 || @kind == 'z'": "[2 a b]",
		"abs(@age) > 0 || 1":           "[2 a b]",
		"!exists(@age)":                "[1 c]",
		"@kind > 5":                    "[0]",
		"@active == 1":                 "[1 a]",
		"startswith(@__key, 'b')":      "[1 b]",
	} {
		for on, writes := range map[string][]string{
			"HASH FILTER «%» SCHEMA years AS age NUMERIC kind TAG": {"HSET a years 9 kind x active 1", "HSET b years 17 kind y active 0", "HSET c kind z"},
			"JSON FILTER «%» SCHEMA $.years AS age NUMERIC $.kind AS kind TAG $.active AS active TAG": {
				`JSON.SET a $ {"years":9,"kind":"x","active":true}`, `JSON.SET b $ {"years":17,"kind":"y","active":false}`, `JSON.SET c $ {"years":null,"kind":["z"]}`},
		} {
			t.Run(on[:5]+filter, func(t *testing.T) {
				c, _ := newPrimary(t)
				c.expect("FT.CREATE i ON "+strings.Replace(on, "%", filter, 1), "OK")
				for _, write := range writes {
					c.must(words(write)...)
				}
				for _, node := range []*client{c, c.restarted()} {
					node.expect("FT.SEARCH i * NOCONTENT SORTBY kind", want)
					if got := node.info("i", "index_definition"); !strings.Contains(got, "filter "+filter) || node.info("i", "hash_indexing_failures") != "0" {
						t.Errorf("%s, %s", got, node.info("i", "Index Errors"))
					}
				}
			})
		}
	}
}

func TestFilterFollowsWrites(t *testing.T) {
	c, _ := newPrimary(t)
	const all = "FT.SEARCH i * NOCONTENT"
	c.expect(
		"FT.CREATE i FILTER @n> SCHEMA t TAG", "-Syntax error at offset 3…",
		"FT.CREATE i FILTER nope(@n) SCHEMA t TAG", "-Unknown function name 'nope'",
		"FT.CREATE i FILTER @n>1&&@n<@m&&@__key!='hidden' SCHEMA t TAG", "OK",
		"HSET a n 1 m 5", "2", "HSET b n 2 m 5", "2", all, "[1 b]",
		"HINCRBY a n 1", "2", "HDEL b n", "1", all, "[1 a]",
		"RENAME a hidden", "OK", all, "[0]", "COPY hidden a", "1", all, "[1 a]",
	)
	for _, node := range []*client{c.restarted(), c} { // the first has not built its index
		node.expect("FT.DROPINDEX i DD", "OK", "EXISTS a", "0", "EXISTS b hidden", "2")
	}

	c.expect("FT.CREATE i FILTER "+strings.Repeat("strlen(@s)+", 20)+"1 SCHEMA t TAG", "OK", "HSET a s x", "1", all, "[1 a]")
	c.must("HSET", "a", "s", strings.Repeat("x", 1<<20))
	if c.expect(all, "-ERR The index lacks a document…"); !strings.Contains(c.info("i", "Index Errors"), "may process 16 MiB") {
		t.Error(c.info("i", "Index Errors"))
	}

	c.expect("ACL SETUSER writer on nopass %W~* +@all", "OK", "AUTH writer x", "OK",
		"FT.CREATE probe FILTER @n>1 SCHEMA t TAG", "-NOPERM…", "FT.CREATE plain SCHEMA t TAG", "OK")
}

func TestLargeDocumentIsFoundOrTheSearchFails(t *testing.T) {
	const byTag = "FT.SEARCH i @tag:{x} NOCONTENT"
	c, _ := newPrimary(t)
	c.expect("FT.CREATE i SCHEMA tag TAG text TEXT n NUMERIC", "OK")
	c.must("HSET", "k", "tag", "x", "text", strings.Repeat("ordinary ", 500_000)+"last")
	c.expect(byTag, "[1 k]", "FT.SEARCH i last NOCONTENT", "[1 k]")

	c.must("HSET", "huge", "tag", "x", "text", strings.Repeat(" ", index.MaxDocumentBytes))
	c.expect("HSET unsuitable n text", "1", byTag, "-ERR The index lacks a document…")
	if got := c.info("i", "Index Errors"); !strings.Contains(got, "huge") {
		t.Errorf("Index Errors: %s", got)
	}
	c.expect("DEL huge", "1", byTag, "[1 k]")
}

func TestBFloat16Vectors(t *testing.T) {
	c, _ := newPrimary(t)
	const oneTwo, fourSix = "\x80\x3f\x00\x40", "\x80\x40\xc0\x40"
	const knn = " «*=>[KNN 1 @v $q AS d]» PARAMS 2 q «" + oneTwo + "» RETURN 1 d DIALECT 2"
	c.expect("FT.CREATE h SCHEMA v"+bfloatField, "OK", "FT.CREATE j ON JSON SCHEMA $ AS v"+bfloatField, "OK",
		"HSET a v «"+fourSix+"»", "1", "JSON.SET b $ [4.001,6]", "OK")
	for _, node := range []*client{c, c.restarted()} {
		node.expect("FT.SEARCH h"+knn, "[1 a [d 25]]", "FT.SEARCH j"+knn, "[1 b [d 25]]")
		if got := node.info("h", "attributes"); !strings.Contains(got, "data_type BFLOAT16") {
			t.Error(got)
		}
	}
}

func TestSummariesShowEachState(t *testing.T) {
	c, _ := newPrimary(t)
	c.fill(3)
	c.expect(createFilled, "OK")
	want := func(node *client, state string, documents int) {
		t.Helper()
		if got := node.e.Tally().Indexes; len(got) != 1 || got[0].State != state || got[0].Documents != documents {
			t.Errorf("got %+v, want %s with %d documents", got, state, documents)
		}
	}
	want(c, "ready", 3)
	want(c.restarted(), "building", 0)
	for _, step := range []struct {
		state     string
		documents int
	}{{"reverted", 3}, {"failed", 0}} {
		c.e.Keyspace().Indexes().LoadBuild([]string{"i", step.state, "0"})
		c.value("FT.SEARCH", "i", "*")
		want(c, step.state, step.documents)
	}
}

func TestJSONTagsKeepTheirSpaces(t *testing.T) {
	c, _ := newPrimary(t)
	c.expect("FT.CREATE i ON JSON SCHEMA $.t AS whole TAG $.t AS split TAG SEPARATOR ,", "OK", `JSON.SET k $ «{"t":"red "}»`, "OK",
		"FT.SEARCH i @whole:{red} NOCONTENT", "[0]", `FT.SEARCH i «@whole:{red\ }» NOCONTENT`, "[1 k]", "FT.SEARCH i @split:{red} NOCONTENT", "[1 k]")
}

func TestAttributePathWithoutADot(t *testing.T) {
	c, _ := newPrimary(t)
	c.expect("FT.CREATE i ON JSON SCHEMA $t AS t TAG", "OK", `JSON.SET k $ {"t":"red","n":1}`, "OK", "FT.SEARCH i @t:{red} RETURN 1 $n", "[1 k [$n 1]]")
}
