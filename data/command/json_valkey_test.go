package command_test

import (
	"bytes"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
)

// The expected documents were derived from valkey-json's source: there is no package of it to compare with.
func TestWritesOfValkeyJSON(t *testing.T) {
	for _, c := range []struct{ before, write, after string }{
		{`[1,2,3]`, `ARRTRIM k $ 0 -1`, `[]`},
		{`[1]`, `ARRTRIM k . -1 -1`, `[]`},
		{`[1,2,3]`, `ARRTRIM k $ -1 1`, `[1,2]`},
		{`[1,2,3]`, `arrtrim k $ 1 9`, `[2,3]`},
		{`["a",true,1.5,7,null,[1],{"a":1}]`, `CLEAR k $[*]`, `["",false,0.0,0,null,[],{}]`},
		{`"a"`, `CLEAR k`, `""`},
		{`{"a":{"a":"x"}}`, `CLEAR k $..a`, `{"a":{}}`},
		{`{"a":null}`, `CLEAR k .a`, `{"a":null}`},
		{`[[],[1]]`, `ARRINSERT k $[*] -1 0`, `[[0],[0,1]]`},
		{`[1.5,2]`, `NUMINCRBY k $[*] 0.5`, `[2,2.5]`},
		{`[9007199254740992,9223372036854775807]`, `NUMINCRBY k $[*] 1`, `[9007199254740993,9.223372036854776e18]`},
		{`{}`, `NUMINCRBY k $.a 1`, `{}`},
		{`[2.5,9007199254740993,0.1]`, `NUMMULTBY k $[*] 2`, `[5,18014398509481984,0.2]`},
		{`"a"`, `STRAPPEND k "b"`, `"ab"`},
		{`[{"a":1},{},3]`, `SET k $[*].a 2`, `[{"a":2},{"a":2},3]`},
		{`[{},{}]`, `SET k $[0:1].a 2 NX`, `[{"a":2},{}]`},
		{`[{"a":1},{}]`, `SET k $..a 2`, `[{"a":2},{}]`},
		{`{"b":1}`, `SET k $["a","b"] 2`, `{"b":2}`},
		{`{"a":1}`, `SET k $.a[0] 2`, `{"a":1}`},
		{`{}`, `SET k $["\u00e9"] 1`, `{"é":1}`},
		{`{}`, `SET k $['it\'s'] 1`, `{"it's":1}`},
		{`{"a":[1]}`, `MSET k $.a [1,2] k $.a[*] 0`, `{"a":[0,0]}`},
		{`{"a":1}`, `DEL k $.*`, `{}`},
		{`[[1],[1,2]]`, `DEL k $[*][-2]`, `[[1],[2]]`},
		{`[{"a":1},{"a":2},{"a":"x"},{}]`, `DEL k $[?(@.a!=1)]`, `[{"a":1},{"a":"x"},{}]`},
		{`[null]`, `DEL k $[?(@<=null)]`, `[null]`},
		{`{"n":1,"o":{"n":1}}`, `SET k $[?(@.n==1)].n 2`, `{"n":2,"o":{"n":1}}`},
		{`{"a":1,"b":5}`, `NUMINCRBY k $.*[?(@>2)] 1`, `{"a":1,"b":6}`},
		{`[5,[5]]`, `DEL k $[*][?(@>2)]`, `[[5]]`},
		{`{"o":{"n":1},"l":[{"n":1},2]}`, `DEL k $..[?(@.n)]`, `{"l":[2]}`},
		{`{"n":1}`, `DEL k $[?(@.n)]`, `{"n":1}`},
		{`{}`, `SET k $["a/b"] 1`, ""},
		{`"a\u0000"`, `STRAPPEND k $ "b"`, ""},
	} {
		s := newJSONSubject(t, 2)
		s.strict, s.ctx.Foreign = true, true
		s.ask("JSON.SET", "k", "$", c.before)
		commands := command.FromValkeyJSON(bytes.Fields([]byte("JSON." + c.write)))
		for _, args := range commands {
			if reply, _ := s.do(args); (reply[0] == '-') != (c.after == "") {
				t.Errorf("%s: %s", c.write, reply)
			}
		}
		if got := s.ask("JSON.GET", "k"); got != c.after && c.after != "" {
			t.Errorf("%s on %s: %s, want %s", c.write, c.before, got, c.after)
		}
	}
}

func TestValkeyJSONReplacesAKeyWithoutItsExpiry(t *testing.T) {
	s := newJSONSubject(t, 2)
	s.ctx.Foreign = true
	commands := command.FromValkeyJSON(raw("JSON.SET", "k", "$", "1"))
	set := string(bytes.Join(commands[0], []byte(" ")))
	s.converse(set + " -> +OK\nPEXPIREAT k 5000 -> :1\n" + set + " -> +OK => JSON.SET k $ 1; PERSIST k")
}
