package query

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

func render(n Node) string {
	list := func(operator string, nodes []Node) string {
		var parts []string
		for _, n := range nodes {
			parts = append(parts, render(n))
		}
		return "(" + strings.Join(parts, operator) + ")"
	}
	switch n := n.(type) {
	case And:
		return list(" & ", n)
	case Or:
		return list(" | ", n)
	case Not:
		return "-" + render(n.Node)
	case Term:
		return strings.Join(append(n.Fields[:len(n.Fields):len(n.Fields)], n.Text), ":")
	}
	return fmt.Sprint(n)
}

var dialects = []struct{ query, first, second string }{
	{"a b | c d", "((a & b) | (c & d))", "((a & b) | (c & d))"},
	{"@f:{a} @g:{b} | c", "({f [{0 a 0}]} & ({g [{0 b 0}]} | c))", "(({f [{0 a 0}]} & {g [{0 b 0}]}) | c)"},
	{"-a b", "-(a & b)", "(-a & b)"},
	{"@f:a b", "(f:a & f:b)", "(f:a & b)"},
	{"@f:a|b", "(f:a | f:b)", "(f:a | b)"},
	{"@f:a | @g:b", "(f:a | g:b)", "(f:a | g:b)"},
	{"@f:'a b'", "(f:a & f:b)", "{[f] [a b]}"},
	{`It's 100% a\-b, really?`, "(it & s & 100 & a-b & really)", "(it & s & 100 & a-b & really)"},
	{"a\tb\r\n", "(a & b)", "(a & b)"},
	{"D’Angelo 山田\u3000太郎", "(d’angelo & 山田\u3000太郎)", "(d’angelo & 山田\u3000太郎)"},
	{"covid-19 -1.5", "(covid & -19 & -1.5)", "(covid & -19 & -1.5)"},
	{`@meta.a\ b:{ x y\  | *z }`, "{meta.a b [{0 x y  0} {2 z 0}]}", "{meta.a b [{0 x y  0} {2 z 0}]}"},
	{"@n:[-1.5e3, +inf]", "{n -1500 +Inf}", "{n -1500 +Inf}"},
}

func TestDialects(t *testing.T) {
	for _, c := range dialects {
		for i, want := range []string{c.first, c.second} {
			if q, err := Parse(c.query, nil, i+1); err != nil {
				t.Errorf("%q in dialect %d: %v", c.query, i+1, err)
			} else if got := render(q.Root); got != want {
				t.Errorf("%q in dialect %d: got %s, want %s", c.query, i+1, got, want)
			}
		}
	}
}

func TestMalformedQueries(t *testing.T) {
	for _, query := range []string{"(", ")", "a |", "()", "@", "@f", "@f:", "@f:{}", "@f:{a", "@f:[1", "@f:[a b]", "@f:[nan 1]", "{a}", `"a`, "a:b", "%%a%", "a -",
		"*=>[KNN]", "*=>[KNN -1 @v $p]", "*=>[KNN 1 @v $p] a", "@v:[VECTOR_RANGE -1 $p]", "@g:[200 0 1 km]", "@g:[0 0 1 parsec]", "a=>{$weight: -1}",
		"(a b)=>{$slop: -2}", "(a b)=>{$inorder: maybe}", "a=>[KNN 1 @v $p HYBRID_POLICY x]", "a=>[KNN 1 @v $p BATCH_SIZE 0]"} {
		if q, err := Parse(query, map[string]string{"p": "1"}, 2); err == nil {
			t.Errorf("%q parses as %s", query, render(q.Root))
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, c := range dialects {
		f.Add(c.query, false)
	}
	f.Add(`(@a|b:(x* *y %z% w'a?*' "p q") ~$p -ismissing(@c) @n>=$p)=>{$weight:2}=>[KNN $p @v $p EF_RUNTIME 1 AS d]`, false)
	f.Add(`@v:[VECTOR_RANGE 1 $p]=>{$yield_distance_as: d} @g:[1 2 3 km] @t:{$p*|"a"}`, true)
	f.Fuzz(func(t *testing.T, query string, legacy bool) {
		dialect := 2
		if legacy {
			dialect = 1
		}
		q, err := Parse(query, map[string]string{"p": "1"}, dialect)
		if err != nil {
			return
		}
		Walk(q.Root, func(n Node) {
			if n == nil {
				t.Fatal("the tree has a nil node")
			}
		})
	})
}

func FuzzWildcard(f *testing.F) {
	f.Add("a*b?c*", "axxbécd")
	f.Add("*a*a", "aab")
	plain := regexp.MustCompile(`^[a-zé*?]*$`)
	f.Fuzz(func(t *testing.T, pattern, word string) {
		got := Pattern{Form: Wildcard, Text: pattern}.Matches(word)
		if len(pattern) > maxPattern || !plain.MatchString(pattern) || !plain.MatchString(word) {
			return
		}
		if want := regexp.MustCompile("^" + strings.NewReplacer("*", ".*", "?", ".").Replace(pattern) + "$").MatchString(word); got != want {
			t.Errorf("%q on %q: got %v", pattern, word, got)
		}
	})
}
