package sim

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
)

func TestSearchResultsDoNotDependOnShards(t *testing.T) {
	queries := [][]any{
		anyWords("FT.SEARCH i w1|w7 WITHSCORES RETURN 1 text HIGHLIGHT SUMMARIZE"),
		anyWords("FT.SEARCH i w1,w2 SLOP 1 NOCONTENT WITHSCORES SCORER TFIDF"),
		anyWords("FT.SEARCH i w1* NOCONTENT WITHSCORES SCORER BM25STD.NORM LIMIT 3 9"),
		anyWords("FT.SEARCH i * NOCONTENT SCORER DOCSCORE"),
		anyWords("FT.AGGREGATE i w3 SCORER BM25 ADDSCORES SORTBY 3 @__score DESC @n"),
		anyWords("FT.AGGREGATE i * FILTER @color=='blue' GROUPBY 1 @color REDUCE SUM 1 @n DIALECT 3"),
		anyWords("FT.AGGREGATE i * APPLY 1 AS one LIMIT 1 2"),
		anyWords("FT.TAGVALS i color"),
		anyWords("FT.EXPLAIN i w1|w2"),
		append(anyWords("FT.HYBRID i SEARCH w2 YIELD_SCORE_AS s VSIM @v $x LIMIT 0 30 PARAMS 2 x"), vectorOf(40.25)),
		append(anyWords("FT.HYBRID i SEARCH w2 VSIM @v $x RANGE 2 RADIUS 900 COMBINE LINEAR 0 LOAD 2 @n @__score PARAMS 2 x"), vectorOf(40.25)),
	}
	want := map[int]string{}
	check := func(c *moveTest, shard int) {
		for i, query := range queries {
			got, _, _ := strings.Cut(c.on(shard, 0, query...), "execution_time")
			if want[i] == "" {
				want[i] = got
			}
			if got != want[i] || strings.HasPrefix(got, "error") || got == "[0]" {
				c.t.Fatalf("%q:\n got %s\nwant %s", query, got, want[i])
			}
		}
	}
	withMoves(t, ShardedOptions{Shards: 2}, func(c *moveTest) {
		c.run(0, 0, "FT.CREATE i ON JSON SCHEMA $.text AS text TEXT $.n AS n NUMERIC $.color AS color TAG $.v AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2")
		db, random := c.Client(), rand.New(rand.NewPCG(1, 2))
		for i := range item(90) {
			text := ""
			for range 2 + random.IntN(6) {
				text += fmt.Sprint(" w", random.IntN(14))
			}
			c.ok(db.Do(c.ctx, "JSON.SET", i.key(), "$", fmt.Sprintf(`{"text":%q,"n":%d,"color":%q,"v":[%d]}`, text, i, i.color(), i)).Err())
		}
		check(c, 1)
		cursors := c.on(1, 0, append(anyWords("FT.HYBRID i SEARCH w2 VSIM @v $x KNN 2 K 3 LOAD 1 @n WITHCURSOR PARAMS 2 x"), vectorOf(40.25))...)
		c.want(0, "FT.CURSOR READ i "+strings.Fields(cursors)[3], "[[3 [n 40] [n 41] [n 39]] 0]")
		id := c.moveRange(1, 0, 8192, 16383)
		for range 10 {
			check(c, 0)
			time.Sleep(10 * time.Millisecond)
		}
		c.finish(id, etcdfence.MoveDone)
		check(c, 0) // it has all slots, and asks no other shard
	})
}
