package jsonpath

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/jsondoc"
)

func document(t testing.TB, text string) jsondoc.Value {
	t.Helper()
	v, err := jsondoc.Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func selected(path string, root jsondoc.Value) ([]string, error) {
	p, err := Parse(path)
	if err != nil {
		return nil, err
	}
	matches, err := p.Select(nil, root)
	texts := make([]string, len(matches))
	for i, v := range matches {
		texts[i] = v.String()
	}
	return texts, err
}

const sample = `{"a":[1,2.5,"x",{"a":true,"b":[3,4]}],"b-c":{"é":"abc","q\"\\n":null},"$d":2.5}`

// cases has both syntaxes, and each difference from RFC 9535 that the package comment lists.
var cases = map[string]string{
	"a[0]": "1", ".a[-1].b": "[3,4]", `["b-c"].é`: `"abc"`, "$d": "2.5", "..b[1]": "4", "$.a.[1]": "2.5", "$.nothing": "",
	"$..a": `[1,2.5,"x",{"a":true,"b":[3,4]}] true`, "$.a[ 2 , 0 ]": `"x" 1`, "$.a[:-1:2]": `1 "x"`, "$.a[99999999999999999999]": "",
	`$.a[?(@ == $.$d)]`: "2.5", `$..[?(@>2 && @<4 || @=="x")]`: `2.5 2.5 "x" 3`, `$.a[?!(@>1)].a`: "true",

	"$.a[-9]":                "1",
	"$.a[?(@.b[*]==4)].a":    "true",
	"$.a[?(@.b[*]!=4)]":      `1 2.5 "x"`,
	"$.a[?(@.x==@.y)]":       "",
	"$.a[?(@.a>false)].b":    "[3,4]",
	"$.a[?(@.b<=@.b)]":       "",
	`$.b-c[?(@=~"(?i)B\w")]`: `"abc"`,
	`$.b-c[?(@=~"(")]`:       "",
	`$.b-c['q"\n',"q\"\\n"]`: "null null",
}

func TestSelect(t *testing.T) {
	root := document(t, sample)
	for path, want := range cases {
		if got, err := selected(path, root); err != nil || strings.Join(got, " ") != want {
			t.Errorf("%s: %s, %v", path, got, err)
		}
	}
	for _, path := range []string{"", "$.", "$..", "$[", "$[0", "$[::-1]", "$[::0]", "$[0,'a']", "$['a]", "$.a b", "$[?()]", "$[?(@ in [1])]", "$.a.length()",
		"$[?(length(@)>1)]", "$[?" + strings.Repeat("(", 100) + "@" + strings.Repeat(")", 100) + "]", "$" + strings.Repeat(".a", 300)} {
		if _, err := Parse(path); !errors.As(err, new(*SyntaxError)) {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestLimits(t *testing.T) {
	deep := document(t, strings.Repeat("[", 100)+strings.Repeat("]", 100))
	text := document(t, `["`+strings.Repeat("a", 1<<20)+`"]`)
	for _, c := range []struct {
		path string
		root jsondoc.Value
		want error
	}{
		{"$" + strings.Repeat("..*", 20) + ".x", deep, ErrTooComplex},
		{"$" + strings.Repeat("[0,0]", 60) + ".x", deep, ErrTooComplex},
		{"$..[?($..[?($..[?($..[?(@.x)])])])]", deep, ErrTooComplex},
		{`$[?(@=~"(a?){1000}b")]`, text, ErrTooComplex},
		{`$[?(@=~"` + strings.Repeat("a{1000}", 1000) + `")]`, document(t, `["a"]`), ErrTooComplex},
		{`$[?(@=~@)]`, text, ErrTooComplex},
		{"$." + strings.Repeat("a", MaxLength), deep, ErrTooLong},
		{`$["` + strings.Repeat("a", MaxLength) + `"]`, deep, nil},
		{`$..[?(@=~"^a+$")]`, text, nil},
		{"$..*..*", deep, nil},
	} {
		if _, err := selected(c.path, c.root); !errors.Is(err, c.want) {
			t.Errorf("%.50s: %v", c.path, err)
		}
	}
}

// FuzzParse checks that Select, Locate and Lookup agree on any path.
func FuzzParse(f *testing.F) {
	for path := range cases {
		f.Add(path)
	}
	root := document(f, sample)
	f.Fuzz(func(t *testing.T, path string) {
		want, err := selected(path, root)
		if v, ok := Lookup([]byte(path), root); ok && (err != nil || !slices.Equal(want, []string{v.String()})) {
			t.Fatalf("Lookup finds %s, and Select %s: %v", v, want, err)
		}
		if err != nil {
			return
		}
		p, _ := Parse(path)
		budget := NewBudget(root)
		matches, err := p.Locate(root, &budget)
		if err != nil {
			return
		}
		var got []string
		for _, m := range matches {
			found, _ := selected(string(m.At.Append(nil)), root)
			got = append(got, found...)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("Locate finds %s, and Select %s", got, want)
		}
	})
}
