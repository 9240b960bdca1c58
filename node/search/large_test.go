package search_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// Large fields are read again only after they have changed, so every kind of edit must be noticed.
func TestEditsOfLargeFieldsEqualARebuild(t *testing.T) {
	c, _ := newPrimary(t)
	c.expect("FT.CREATE i ON JSON SCHEMA $.a AS a TAG $.in.b[*].t AS b TEXT $.in.c.* AS c TAG $.in.b[?(@.t!=$.not)].t AS d TAG $.s AS s TEXT", "OK")
	long := strings.Repeat("x", 3000)
	c.must("JSON.SET", "k", "$", fmt.Sprintf(`{"a":[%s"x"],"in":{"b":[%s{}],"c":{"long":%q}},"not":"","s":%[3]q}`,
		strings.Repeat(`"xxxxxxxx",`, 400), strings.Repeat(`{"t":"xxxx"},`, 400), long))
	edits := []string{
		`JSON.ARRAPPEND k $.a "%"`, `JSON.SET k $.a[1] "%"`, "JSON.ARRPOP k $.a", "JSON.DEL k $.a[0,1]", `JSON.SET k $.in.b[0].t "%"`,
		`JSON.ARRINSERT k $.in.b 0 {"t":"%"}`, "JSON.ARRTRIM k $.in.b 1 -1", `JSON.MERGE k $ {"in":{"c":{"m":"%"}}}`, "JSON.DEL k $.in.c.m",
		`JSON.SET k $.not "%"`, `JSON.STRAPPEND k $.s ",%"`,
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 150 {
		edit := strings.Replace(edits[random.IntN(len(edits))], "%", fmt.Sprint("w", random.IntN(6)), 1)
		c.must(words(edit)...)
		rebuilt := c.restarted()
		for _, query := range []string{"FT.TAGVALS i a", "FT.TAGVALS i c", "FT.TAGVALS i d", "FT.SEARCH i w0|w1|w2 NOCONTENT WITHSCORES SCORER TFIDF.DOCNORM"} {
			if c.expect(query, show(rebuilt.must(words(query)...))); t.Failed() {
				t.Fatalf("after %s", edit)
			}
		}
	}
}
