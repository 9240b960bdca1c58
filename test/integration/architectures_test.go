package integration

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/cluster"
)

var otherArchitecture = flag.String("other-architecture", "", "a redoubt for another processor, for TestMixedArchitectures")

// A calculation is a command whose reply or stored result needs floating-point arithmetic.
type calculation struct {
	args      []any
	tolerance float64 // relative, for those that docs/reference/arm64.md lists
}

func calculations() (all []calculation) {
	within := func(tolerance float64, format string, values ...any) {
		c := calculation{tolerance: tolerance}
		for word := range strings.FieldsSeq(fmt.Sprintf(format, values...)) {
			c.args = append(c.args, word)
		}
		all = append(all, c)
	}
	exact := func(format string, values ...any) { within(0, format, values...) }
	lua := func(tolerance float64, expression string, x, y float64) {
		script := "local x, y = ARGV[1]+0, ARGV[2]+0; local r = string.format('%.17g', " + expression + "); redis.call('RPUSH', KEYS[1], r); return r"
		all = append(all, calculation{[]any{"EVAL", script, 1, "results", x, y}, tolerance})
	}
	rng := rand.New(rand.NewPCG(1, 2))
	exact("FT.CREATE index PREFIX 1 doc: SCHEMA text TEXT WEIGHT 1.7 x NUMERIC SORTABLE")
	for i := range 200 {
		x, y := rng.Float64(), 10*rng.Float64()
		exact("GEOADD places %v %v p%d", 360*x-180, 17*y-85, i)
		exact("GEOPOS places p%d", i)
		exact("ZINCRBY left %v m%d", x, i%100)
		exact("ZINCRBY right %v m%d", y, i%100)
		exact("INCRBYFLOAT sum %v", x)
		exact("PFADD sketch %v %v", x, y)
		exact("PFCOUNT sketch")
		exact("JSON.SET number $ %v", x)
		exact("JSON.NUMPOWBY number $ %v", y)
		exact("HSET doc:%d x %v text %s", i, x, strings.Repeat("red,", 1+i%7)+strings.Repeat("green,", i%11))
		for _, expression := range []string{"x*y+x", "y%x", "x^y", "math.exp(y)", "math.log(x)", "math.log10(y)", "bit.tobit(y*1e18)", "(x-x)/0"} {
			lua(0, expression, x, y)
		}
		for _, expression := range []string{"sin(y)", "cos(y)", "tan(y)", "asin(x)", "acos(x)", "atan2(x,y)", "sinh(y)", "cosh(y)", "tanh(x)"} {
			lua(1e-12, "math."+expression, x, y)
		}
	}
	for i := range 20 {
		exact("GEOSEARCHSTORE near%d places FROMMEMBER p%[1]d BYRADIUS %d km STOREDIST", i, 1000*(i+1))
		exact("ZRANGE near%d 0 -1 WITHSCORES", i)
	}
	for _, operation := range []string{"ZUNION", "ZINTER"} {
		exact("%sSTORE %[1]s 2 left right WEIGHTS 0.3 1.7", operation)
		exact("ZRANGE %s 0 -1 WITHSCORES", operation)
	}
	for _, scorer := range []string{"BM25STD", "BM25STD.NORM", "BM25", "TFIDF", "DISMAX"} {
		exact("FT.SEARCH index red|green SCORER %s WITHSCORES NOCONTENT LIMIT 0 200", scorer)
	}
	// A reply has twelve digits, so the remainder brings out the last bits.
	for _, function := range []string{"exp(@x)", "log(@x)", "log2(@x)", "@x^1.7"} {
		exact("FT.AGGREGATE index * SORTBY 1 @x MAX 200 APPLY (%s)%%0.000001 AS y", function)
	}
	exact("FT.AGGREGATE index * SORTBY 1 @x MAX 200 GROUPBY 0 REDUCE STDDEV 1 @x AS s APPLY @s%%0.000001 AS y")
	return all
}

func (c calculation) agree(a, b string) bool {
	x, notX := strconv.ParseFloat(a, 64)
	y, notY := strconv.ParseFloat(b, 64)
	return a == b || notX == nil && notY == nil && math.Abs(x-y) < c.tolerance*math.Abs(x)
}

// TestMixedArchitectures lets each node calculate as the primary, and then crash. The other must hold the same bytes
// even where it would have calculated others.
func TestMixedArchitectures(t *testing.T) {
	if *otherArchitecture == "" {
		t.Skip("run make test-arm64")
	}
	c := startCluster(t, 1, cluster.NodeOptions{})
	c.Primary()
	c.AwaitServing(c.AddNode(cluster.NodeOptions{ID: "other", Program: *otherArchitecture}))
	all := calculations()
	var replies [2][]string
	for round := range replies {
		primary := c.Primary()
		replies[round] = c.calculate(primary, all)
		c.sameEverywhere()
		t.Log(c.Run("verify"))

		name := fmt.Sprint("round-", round)
		c.Run("snapshot", "create", "--name", name)
		if out, code := c.TryAs(*otherArchitecture, "snapshot", "verify", "--replay", name); code != 0 {
			t.Fatalf("snapshot verify: exit code %d\n%s", code, out)
		}

		ws := c.startWriters(2)
		ws.waitAcks(50)
		c.Crash(primary)
		db := c.Dial(c.PrimaryOtherThan(primary).Addr)
		ws.waitAcks(50)
		ws.end()
		ws.verify(db)
		db.Close()
		primary.Restart()
		c.AwaitServing(primary)
		c.sameEverywhere()
	}
	different := 0
	for i, calculation := range all {
		if a, b := replies[0][i], replies[1][i]; !calculation.agree(a, b) {
			t.Errorf("%v:\n%.300s\n%.300s", calculation.args, a, b)
		} else if a != b {
			different++
		}
	}
	t.Logf("%d of %d replies differ within their tolerance", different, len(all))
	c.Run("wal", "verify")
}

func (c *testCluster) calculate(n *cluster.Node, all []calculation) (replies []string) {
	ctx, db := c.t.Context(), c.Dial(n.Addr)
	defer db.Close()
	for _, calculation := range append([]calculation{{args: []any{"FLUSHALL"}}}, all...) {
		reply, err := db.Do(ctx, calculation.args...).Result()
		if err != nil {
			c.t.Fatalf("%v: %v", calculation.args, err)
		}
		replies = append(replies, fmt.Sprint(reply))
	}
	return replies[1:]
}
