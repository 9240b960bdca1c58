package changes

import (
	"fmt"
	"strings"
	"testing"
)

func TestDeltasOfDocuments(t *testing.T) {
	p := newPrimary(t, Options{Deltas: true})
	for _, c := range [][2]string{
		{`JSON.SET k $ {"z":1,"a":[0,1,2,3],"o":{"b":true}}`, `3 {"z":1,"a":[0,1,2,3],"o":{"b":true}}`},
		{`JSON.SET k $["~/"] null`, `4 add /~0~1 null`},
		{`JSON.NUMINCRBY k z 0.5`, `4 replace /z 1.5`},
		{`JSON.TOGGLE k $..b`, `4 replace /o/b false`},
		{`JSON.ARRAPPEND k a 4 "5"`, `4 add /a/4 4 add /a/5 "5"`},
		{`JSON.ARRINSERT k a -1 [] {}`, `4 add /a/5 [] add /a/6 {}`},
		{`JSON.ARRPOP k a`, `4 remove /a/7`},
		{`JSON.ARRTRIM k a 2 4`, `4 remove /a/6 remove /a/5 remove /a/1 remove /a/0`},
		{`JSON.ARRTRIM k a 9 9`, `4 replace /a []`},
		{`JSON.MERGE k $ {"z":null,"no":null,"o":{"b":{"c":null},"d":1}}`, `3 remove /z replace /o/b {} add /o/d 1`},
		{`JSON.DEL k o.d`, `3 remove /o/d`},
		{`JSON.CLEAR k`, `0 {}`},
		{`JSON.DEL k`, `0`},
	} {
		deltas := p.run(0, c[0])
		if len(deltas) != 1 {
			t.Fatalf("%s: %d deltas", c[0], len(deltas))
		}
		got := fmt.Sprintf("%d %s", deltas[0].Length, string(deltas[0].Value))
		for _, op := range deltas[0].JSONPatch {
			got += fmt.Sprintf(" %s %s %s", op.Op, op.Path, string(op.Value))
		}
		if got = strings.Join(strings.Fields(got), " "); got != c[1] {
			t.Errorf("%s\n got %s\nwant %s", c[0], got, c[1])
		}
	}
}
