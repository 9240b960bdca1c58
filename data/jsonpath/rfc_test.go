package jsonpath

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	rfc "github.com/theory/jsonpath"
)

// generator makes documents and paths that avoid the differences from RFC 9535, which TestSelect covers.
type generator struct{ *rand.Rand }

func (g generator) pick(options ...string) string { return options[g.IntN(len(options))] }
func (g generator) name() string                  { return g.pick("a", "b", "c") }
func (g generator) scalar() string {
	return g.pick("0", "1", "2", "1.5", "-3", `"a"`, `"b"`, `""`, "true", "false", "null")
}

func (g generator) value(depth int) string {
	var parts []string
	switch kind := g.IntN(5); {
	case depth == 0 || kind == 0:
		return g.scalar()
	case kind <= 2:
		for _, name := range []string{"a", "b", "c"} {
			if g.IntN(4) > 0 {
				parts = append(parts, fmt.Sprintf("%q:%s", name, g.value(depth-1)))
			}
		}
		return "{" + strings.Join(parts, ",") + "}"
	}
	for range 2 + g.IntN(3) { // so that -1 and -2 are inside
		parts = append(parts, g.value(depth-1))
	}
	return "[" + strings.Join(parts, ",") + "]"
}

func (g generator) condition(depth int) string {
	single := "@" + g.pick("", "."+g.name(), "[0]", "[-1]", "."+g.name()+"."+g.name())
	switch g.IntN(4 + 3*min(depth, 1)) {
	case 0:
		return g.pick("@", "$") + g.segment(depth-1)
	case 1:
		return single + g.pick("==", " != ") + g.scalar()
	case 2:
		return single + g.pick("<", "<=", ">", " >= ") + g.pick("1", "1.5", `"a"`)
	case 3:
		return single + g.pick("==", "!=") + "$.always"
	case 4:
		return g.pick("", "!") + "(" + g.condition(depth-1) + ")"
	}
	return g.condition(depth-1) + g.pick(" && ", "||") + g.condition(depth-1)
}

func (g generator) segment(depth int) string {
	index := func() string { return g.pick("0", "1", "3", "-1", "-2") }
	dots := g.pick("", "", "..")
	switch g.IntN(5 + 2*min(max(depth, 0), 1)) {
	case 0:
		return g.pick(".", "..") + g.pick(g.name(), "*")
	case 1:
		return dots + g.pick("[*]", `["`+g.name()+`"]`, "['"+g.name()+"','"+g.name()+"']")
	case 2:
		return dots + "[" + index() + g.pick("", ","+index()) + "]"
	case 3:
		return dots + "[" + g.pick("", index(), "-9") + ":" + g.pick("", index(), "9") + g.pick("", ":", ":2") + "]"
	case 4:
		return "." + g.name()
	}
	return dots + "[?" + g.condition(depth) + "]"
}

// The order of members is not defined in RFC 9535, so matches are compared by location, as multisets.
func TestEqualsAnIndependentImplementation(t *testing.T) {
	const documents, paths = 100, 60
	withMatches := 0
	for seed := range uint64(documents) {
		g := generator{rand.New(rand.NewPCG(seed, 0))}
		text := `{"always":` + g.value(1) + `,"a":` + g.value(3) + `,"b":` + g.value(3) + `}`
		root := document(t, text)
		var theirRoot any
		if err := json.Unmarshal([]byte(text), &theirRoot); err != nil {
			t.Fatal(err)
		}
		for range paths {
			path := "$"
			for range 1 + g.IntN(3) {
				path += g.segment(2)
			}
			var got, want []string
			for node := range rfc.MustParse(path).SelectLocated(theirRoot).All() {
				want = append(want, strings.ReplaceAll(node.Path.String(), "'", `"`))
			}
			p, err := Parse(path)
			if err != nil {
				t.Fatalf("%s: %v", path, err)
			}
			budget := NewBudget(root)
			matches, err := p.Locate(root, &budget)
			for _, m := range matches {
				got = append(got, string(m.At.Append(nil)))
			}
			slices.Sort(got)
			if slices.Sort(want); err != nil || !slices.Equal(got, want) {
				t.Fatalf("%s in %s: %v\n got %s\nwant %s", path, text, err, got, want)
			}
			withMatches += min(len(got), 1)
		}
	}
	if withMatches < documents*paths/4 {
		t.Errorf("only %d paths have matches", withMatches)
	}
}
