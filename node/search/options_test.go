package search_test

import (
	"math"
	"strconv"
	"strings"
	"testing"
)

func empty(t *testing.T) *client {
	t.Parallel()
	c, _ := newPrimary(t)
	return c
}

func TestOnlyASCIISeparatesWordsAndTags(t *testing.T) {
	empty(t).expect(
		"FT.CREATE i SCHEMA name TEXT g TAG", "OK",
		"HSET 1 name D’Angelo g «山田\u3000»", "2", "HSET 2 name «山田\u3000太郎» g ada@example.com", "2", "HSET 3 name D.山田 g 山田", "2",
		"FT.SEARCH i @name:D NOCONTENT", "[1 3]", "FT.SEARCH i @name:山田 NOCONTENT", "[1 3]", "FT.SEARCH i @g:{山田} NOCONTENT", "[1 3]",
		"FT.SEARCH i @name:d’angelo NOCONTENT", "[1 1]", "FT.SEARCH i «山田\u3000太郎» NOCONTENT", "[1 2]",
		`FT.SEARCH i @g:{$p} NOCONTENT PARAMS 2 p ada\@example\.com DIALECT 2`, "[1 2]",
		`FT.SEARCH i @g:{$p} NOCONTENT PARAMS 2 p ada@example.com DIALECT 2`, "[1 2]",
		"HSET 4 name covid", "1", `HSET 5 name «covid \-19»`, "1", `HSET 6 name covid\-19`, "1",
		"FT.SEARCH i covid-19 NOCONTENT", "[1 5]", "FT.SEARCH i covid-19 NOCONTENT DIALECT 2", "[1 5]",
		`FT.SEARCH i $p NOCONTENT PARAMS 2 p covid\-19 DIALECT 2`, "[1 6]",
	)
}

func TestOptionsOfFields(t *testing.T) {
	empty(t).expect(
		"FT.CREATE i NOHL SCORE_FIELD rank SCHEMA city TAG SORTABLE city AS exact TAG SORTABLE UNF n NUMERIC SORTABLE NOINDEX note TEXT NOINDEX", "OK",
		"HSET 1 city Paris n 1 note hello rank 10", "4", "HSET 2 city paris n 2 rank 100", "3",
		"FT.AGGREGATE i * SCORER TFIDF GROUPBY 1 @city REDUCE SUM 1 @n AS sum", "[1 [city paris sum 3]]",
		"FT.AGGREGATE i * LOAD 1 @city GROUPBY 1 @city", "[2 [city Paris] [city paris]]",
		"FT.AGGREGATE i * GROUPBY 1 @exact", "[2 [exact Paris] [exact paris]]",
		"FT.SEARCH i «@n:[1 2]»", "[0]", "FT.SEARCH i @note:hello DIALECT 2", "[0]", "FT.SEARCH i -@note:hello LIMIT 0 0", "[2]",
		"FT.SEARCH i * NOCONTENT WITHSCORES", "[2 2 100 1 10]",
		"FT.SEARCH i * HIGHLIGHT", "-Cannot use HIGHLIGHT/SUMMARIZE…",
		"FT.DROPINDEX i «»", "OK", "DBSIZE", "2",
	)
}

func TestDialect3ComputesWithTheFirstValue(t *testing.T) {
	empty(t).expect(
		"FT.CREATE i ON JSON SCHEMA $.c AS c TAG SORTABLE $.n AS n NUMERIC", "OK",
		`JSON.SET 1 $ {"c":"blue","n":2,"x":[10,20]}`, "OK", `JSON.SET 2 $ {"c":"Red","n":3,"x":[5]}`, "OK",
		`FT.AGGREGATE i * LOAD 2 c n FILTER @c=="blue" APPLY upper(@c) AS u DIALECT 3`, `[1 [c ["blue"] n [2] u BLUE]]`,
		"FT.AGGREGATE i * LOAD 3 $.x AS x GROUPBY 0 REDUCE SUM 1 @x AS x REDUCE SUM 1 @n AS n DIALECT 3", "[1 [x 15 n 5]]",
		"FT.AGGREGATE i * LOAD 3 $.x[*] AS x SORTBY 1 @x DIALECT 3", "[2 [x [5]] [x [10,20]]]",
		"FT.SEARCH i * NOCONTENT SORTBY c", "[2 2 1]",
	)
}

func TestScorers(t *testing.T) {
	c := empty(t)
	c.expect("FT.CREATE i SCORE 0.5 SCHEMA t TEXT g TAG", "OK", "HSET 1 t «red red old tin box» g x", "2", "HSET 2 t «red box»", "1", "HSET 3 t «blue boxes»", "1")
	// Two of three documents have "red", and the average length is 3.
	standard := func(frequency, length float64) float64 {
		return 0.5 * math.Log(1+1.5/2.5) * frequency * 2.2 / (frequency + 1.2*(0.25+0.75*length/3))
	}
	for request, want := range map[string]float64{
		"red":                                  standard(2, 5),
		"«red | (tin blue)» DIALECT 2":         standard(2, 5),
		"red SCORER BM25STD.TANH":              math.Tanh(standard(2, 5) / 4),
		"box VERBATIM SCORER BM25STD.NORM":     standard(1, 5) / standard(1, 2),
		"red SCORER BM25":                      0.5 * 2 / (2 + 1.2*2),
		"red SCORER TFIDF":                     0.5 * 2 / 2,
		"tin SCORER TFIDF.DOCNORM":             0.5 * 2 / 5,
		"«red box» SCORER TFIDF":               0.5 * (2 + 1) / 2 / 3, // the words are three apart
		"* SCORER TFIDF":                       0.5 / 2,
		"«red box» SCORER DISMAX":              3,
		"red|box SCORER DISMAX":                2,
		"«@g:{x}=>{$weight: 7}» SCORER DISMAX": 7,
		"red SCORER DOCSCORE":                  0.5,
		"red SCORER HAMMING":                   0,
		"@g:{x}":                               0,
	} {
		reply := strings.Fields(strings.Trim(show(c.must(words("FT.AGGREGATE i "+request+" ADDSCORES LIMIT 0 1")...)), "[]"))
		if got, err := strconv.ParseFloat(reply[2], 64); err != nil || math.Abs(got-want) > 1e-6 {
			t.Errorf("%s: got %v, want %v", request, reply, want)
		}
	}
	c.expect("HSET 0 t «red box»", "1", "FT.SEARCH i boxes NOCONTENT", "[4 3 0 2 1]")
}

func TestFilteringOptions(t *testing.T) {
	books(t).expect(
		"FT.SEARCH books «late world» NOCONTENT SLOP 0", "[0]",
		"FT.SEARCH books «late world» NOCONTENT SLOP 1", "[1 b:2]",
		"FT.SEARCH books «late world» NOCONTENT INORDER", "[0]",
		"FT.SEARCH books «world (late|early) @y:[0 inf]» NOCONTENT SLOP 1 INORDER DIALECT 2", "[1 b:2]",
		"FT.SEARCH books «(late world)=>{$slop: 1}» NOCONTENT SLOP 0", "[1 b:2]",
		"FT.SEARCH books «man -(late world)» NOCONTENT SLOP 0 DIALECT 2 SORTBY y", "[2 b:1 b:2]",
		"FT.SEARCH books «the man» NOSTOPWORDS", "[0]",
		"FT.SEARCH books @body:man INFIELDS 1 title", "[0]",
		"FT.SEARCH books man NOCONTENT GEOFILTER at 2 49 50 km", "[1 b:2]",
		"FT.SEARCH books man GEOFILTER at 2 49 50 yards", "-Invalid GeoFilter unit…",
		"FT.SEARCH books «man=>[KNN 1 @v $q HYBRID_POLICY BATCHES BATCH_SIZE 5]» NOCONTENT PARAMS 2 q <3,0> DIALECT 2", "[1 b:1]",
	)
}

func TestHighlightAndSummarize(t *testing.T) {
	c := books(t)
	filler := strings.Repeat("word ", 20)
	c.expect(
		"FT.SEARCH books «run life» HIGHLIGHT", "[1 b:1 [title The <b>Running</b> Man body A man <b>runs</b> for his <b>life</b> tags …",
		"FT.SEARCH books «caf* man» RETURN 4 title AS t body HIGHLIGHT FIELDS 1 title TAGS ( ) SORTBY y", "[1 b:2 [t (Café) society body man of the world, running late]]",
		"FT.SEARCH books «late | (world nosuch)» RETURN 1 body HIGHLIGHT DIALECT 2", "[1 b:2 [body man of the world, running <b>late</b>]]",
		"HSET b:4 title «"+filler+"» body «"+filler+"owl "+filler+"owl\r\nand bat "+filler+"»", "2",
		"FT.SEARCH books «owl bat» RETURN 1 body SUMMARIZE LEN 2", "[1 b:4 [body word owl word... word owl and bat word... ]]",
		"FT.SEARCH books «owl bat» RETURN 2 title body SUMMARIZE FRAGS 1 LEN 2 SEPARATOR | HIGHLIGHT",
		"[1 b:4 [title word word word body word <b>owl</b> and <b>bat</b> word|]]",
		"FT.SEARCH books owl SUMMARIZE LEN many", "-Bad arguments for SUMMARIZE…",
		"HSET b:5 body «"+strings.Repeat("echo ", 1000)+"»", "1",
		"FT.SEARCH books echo HIGHLIGHT TAGS x «"+strings.Repeat("x", 1<<20)+"»", "-ERR HIGHLIGHT and SUMMARIZE may add…",
		"FT.CREATE j ON JSON SCHEMA $.a AS a TEXT $.b AS b TEXT", "OK", `JSON.SET j $ {"a":"owl","b":["owl"]}`, "OK",
		"FT.SEARCH j owl RETURN 2 a b HIGHLIGHT", `[1 j [a <b>owl</b> b ["owl"]]]`,
		"FT.SEARCH j owl HIGHLIGHT", "-HIGHLIGHT/SUMMARIZE on a JSON index needs RETURN…",
	)
}

func TestTagValsAndExplain(t *testing.T) {
	books(t).expect(
		"HSET b:2 tags Drama,thriller", "0",
		"FT.TAGVALS books tags", "[drama sci-fi thriller]",
		"FT.TAGVALS books y", "-Not a tag field", "FT.TAGVALS books x", "-No such field", "FT.TAGVALS x tags", "-x: no such index",
		"FT.EXPLAIN books «the @title:runs -@tags:{a|b*} @y:[(0 inf]» DIALECT 2", `INTERSECT {
  @title:UNION {
    @title:runs
    @title:+run(expanded)
    @title:run(expanded)
  }
  NOT{
    TAG:@tags {
      a
      PREFIX{b*}
    }
  }
  NUMERIC {0.000000 < @y <= inf}
}
`,
		"FT.EXPLAIN books «x=>[KNN 2 @v $q AS d]» VERBATIM PARAMS 2 q <0,0> DIALECT 2",
		"VECTOR {\n  x\n} => {K=2 nearest vectors to `$q` in vector index associated with field @v, yields distance as `d`}\n",
		"FT.EXPLAIN books the", "<empty>\n",
		"FT.EXPLAIN books @x:y DIALECT 2", "-Unknown field `x`",
	)
}

func TestHybrid(t *testing.T) {
	c := books(t)
	// The text ranks b:1 before b:2. The distances of b:3, b:1 and b:2 are 0, 4 and 13.
	for options, want := range map[string]string{
		"":                                   "3 results [[__key b:1 __score 0.032522474881] [__key b:2 __score 0.0320020481311] [__key b:3 __score 0.016393442623]]",
		"KNN 2 K 2 COMBINE RRF 2 CONSTANT 0": "3 results [[__key b:1 __score 1.5] [__key b:3 __score 1] [__key b:2 __score 0.5]]",
		"COMBINE RRF 4 CONSTANT 1 WINDOW 1 YIELD_SCORE_AS s":                                                 "2 results [[__key b:1 s 0.5] [__key b:3 s 0.5]]",
		"RANGE 2 RADIUS 5 YIELD_SCORE_AS near COMBINE LINEAR 6 ALPHA 1 BETA 10 YIELD_SCORE_AS sum LOAD 1 @y": "3 results [[near 1 sum 10 y 1999] [near 0.2 sum 5 y 1982] [sum 1 y 2016]]",
		"FILTER @y>2000 LOAD 1 @__key":                                                                       "2 results [[__key b:2] [__key b:1]]",
		"FILTER 3 @y>2000 POLICY ADHOC LOAD 1 @y LIMIT 1 1":                                                  "2 results [[y 1982]]",
		"LOAD 1 @y FILTER @y<2000 GROUPBY 0 REDUCE COUNT 0 AS n":                                             "1 results [[n 2]]",
	} {
		c.expect("FT.HYBRID books SEARCH man SCORER DISMAX VSIM @v $q "+options+" PARAMS 2 q <3,0>", "[total_results "+want+" warnings [] execution_time …")
	}
	for request, want := range map[string]string{
		"man VSIM @v $q":                                          "SEARCH keyword is required",
		"SEARCH man VSIM v $q":                                    "Missing @ prefix…",
		"SEARCH man VSIM @x $q":                                   "Unknown field `x`",
		"SEARCH man VSIM @v $x":                                   "No such parameter `x`",
		"SEARCH man VSIM @v $q KNN 2 EF_RUNTIME 5":                "Missing required argument K",
		"SEARCH man VSIM @v $q COMBINE LINEAR 2 ALPHA 1":          "LINEAR needs both…",
		"SEARCH man VSIM @v $q COMBINE RRF 2 WINDOW 0":            "Invalid WINDOW…",
		"SEARCH «*=>[KNN 1 @v $q]» VSIM @v $q":                    "Vector expressions are not allowed…",
		"SEARCH man YIELD_SCORE_AS s VSIM @v $q YIELD_SCORE_AS s": "Property `s` specified more than once",
	} {
		c.expect("FT.HYBRID books "+request+" PARAMS 2 q <3,0>", "-"+want)
	}
}

// The last document would fail the APPLY if it were read.
func TestAggregationReadsOnlyItsLimit(t *testing.T) {
	c := empty(t)
	c.expect(createFilled, "OK")
	c.fill(300)
	c.expect(
		"FT.AGGREGATE i * LOAD 1 n FILTER @n>=290 LIMIT 0 1", "[10 [n 290]]",
		"FT.AGGREGATE i * LIMIT 0 1 SORTBY 2 @n DESC", "[300 [n 299]]",
		"HDEL d:299 n", "1",
		"FT.AGGREGATE i * APPLY @n+1 AS next LIMIT 127 2", "[300 [n 127 next 128] [n 128 next 129]]",
		"FT.AGGREGATE i * APPLY @n+1 AS next", "-…",
		"FT.AGGREGATE i * LIMIT 0 0", "[300]",
	)
}

func TestHybridCursors(t *testing.T) {
	c := books(t)
	const rest = " SCORER DISMAX VSIM @v $q PARAMS 2 q <3,0> WITHCURSOR COUNT 2"
	open := func(request string) (text, similar string) {
		reply := c.must(words("FT.HYBRID books SEARCH " + request)...).Elems
		return reply[1].Text, reply[3].Text
	}
	const read = "FT.CURSOR READ books "
	text, similar := open("man" + rest)
	c.expect(read+text, "[[2 [__key b:1 __score 3] [__key b:2 __score 1]] 0]",
		read+similar, "[[3 [__key b:3 __score 1] [__key b:1 __score 0.2]] "+similar+"]", read+similar, "[[3 [__key b:2 __score 0.0714285714286]] 0]")
	text, similar = open("nothing" + rest + " LOAD 1 @y")
	c.expect(read+text, "[[0] 0]", read+similar, "[[3 [y 1999] [y 1982]] "+similar+"]",
		"FT.HYBRID books SEARCH man"+rest+" LIMIT 0 1", "-ERR WITHCURSOR in FT.HYBRID with a step…")
	for range 63 { // leaves room for one cursor
		open("man" + rest)
	}
	if c.expect("FT.HYBRID books SEARCH man"+rest, "-INDEX_CURSOR_LIMIT…"); !strings.HasSuffix(c.info("books", "cursor_stats"), "index_total 127]") {
		t.Error(c.info("books", "cursor_stats"))
	}
}
