package command_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// The replies were derived from valkey-json's source. They are the same in both protocols.
func TestJSONInValkeysDialect(t *testing.T) {
	const script = `
		JSON.SET k $.a 1 XX -> -SYNTAXERR A new Valkey key's path must be root
		JSON.SET k $ {a} -> -SYNTAXERR Failed to parse JSON string due to syntax error
		JSON.SET k $ {"n":1,"e":{},"o":{"n":2.5,"s":"x","@b":true},"a":[0,1,2,3,4,5,6]} -> +OK
		JSON.SET k $.x.y 1 -> -NONEXISTENT JSON path does not exist
		JSON.SET k $.n.y 1 -> -ERROR Cannot insert a member into a non-object value
		JSON.SET k $.a[7] 1 -> -OUTOFBOUNDARIES Array index is out of bounds
		JSON.SET k $..y 1 -> +OK
		JSON.SET k $.*.n 1 NX -> nil
		JSON.SET k $.*.n 1 XX -> nil
		JSON.GET k $n -> [1]
		JSON.GET k $.a[5:1:-2] -> [5,3]
		JSON.GET k $.a[-8] -> []
		JSON.GET k .a[-8] -> -OUTOFBOUNDARIES Array index is out of bounds
		JSON.GET k n[0] -> -WRONGTYPE JSON element is not an array
		JSON.GET k $[ -> -SYNTAXERR Invalid JSON path
		SET s 1 -> +OK
		JSON.MGET k s $ -> -WRONGTYPE Not a JSON document key
		JSON.TYPE k $..n -> *2 +integer +number
		JSON.TYPE k no -> nil
		JSON.OBJLEN k $.. -> *4 :4 :0 :3 nil
		JSON.OBJLEN k no -> -NONEXISTENT JSON path does not exist
		JSON.OBJKEYS k $.n -> *1 *0
		JSON.OBJKEYS k * -> *3 n s @b
		JSON.ARRLEN k * -> :7
		JSON.STRLEN k n -> -WRONGTYPE JSON element is not a string
		JSON.STRLEN none $ -> nil
		JSON.RESP k o -> *4 +{ *2 n 2.5 *2 s x *2 @b +true
		JSON.ARRINDEX k a 6.0 -1 -1 -> :6
		JSON.ARRINDEX k a 6 99 -> :-1
		JSON.ARRINDEX none $ 1 -> -NONEXISTENT Document key does not exist
		JSON.DEBUG FIELDS k -> :14
		JSON.DEBUG FIELDS k $.* -> *4 :1 :0 :3 :7
		JSON.DEBUG DEPTH k -> :2
		JSON.DEBUG MEMORY none -> nil
		JSON.NUMINCRBY k ..n 0.5 -> 3
		JSON.NUMMULTBY k $.o.* 0.1 -> [0.30000000000000004,null,null]
		JSON.NUMINCRBY k $.no "1" -> -WRONGTYPE Value is not a number
		JSON.NUMMULTBY k n 1.5e308 -> -OVERFLOW Multiplication would overflow
		JSON.TOGGLE k o.@b -> false
		JSON.TOGGLE k -> -WRONGTYPE JSON element is not a bool
		JSON.ARRTRIM k $.a -1 5 -> *1 :6 => JSON.ARRTRIM k $["a"] 0 5
		JSON.ARRTRIM k a 0 -1 -> :0
		JSON.CLEAR k $.o.* -> :2
		JSON.GET k o -> {"n":0.0,"s":"","@b":false}
		PEXPIRE k 100 -> :1
		JSON.MSET k $.a [[],[1,2]] k $.a[*][0] 7 k $.o 1 k $.o.n 2 -> +OK
		JSON.ARRPOP k a[*] 0 -> 7
		JSON.ARRAPPEND k a[*] 3 -> :1
		JSON.DEL k $..* -> :9 => JSON.SET k $ {}
		PTTL k -> :100
		JSON.SET k . 1 -> +OK => JSON.SET k $ 1; PERSIST k`
	for proto, null := range map[int]string{2: "$-1", 3: "_"} {
		s := newJSONSubject(t, proto)
		s.ctx.Valkey = true
		s.converse(strings.ReplaceAll(script, "nil", null))
	}
}

func TestValkeysMSetIsRefusedAsAWhole(t *testing.T) {
	s := newJSONSubject(t, 2)
	s.ctx.Valkey = true
	deep := strings.Repeat(`{"a":`, 100) + `{"x":1}` + strings.Repeat("}", 100)
	s.converse(`JSON.MSET k $ 1 k $ {"a":0} -> +OK
		JSON.MSET j $ 1 k $.a ` + deep + ` k $..x ` + deep + ` -> -LIMIT Document path nesting limit is exceeded
		JSON.MGET k j . -> *2 {"a":0} $-1
		JSON.MSET k $.a {"long":1,"x":2} k $..* {"p":1,"q":2} k $.*.p [] k $..q 3 k $.a 4 k $.b 5 -> +OK
		JSON.GET k -> {"a":4,"b":5}`)
}

func TestImportsIgnoreTheDialect(t *testing.T) {
	s := newJSONSubject(t, 2)
	s.ctx.Valkey, s.ctx.Foreign = true, true
	s.converse("JSON.SET k $ [1,2] -> +OK\nJSON.ARRTRIM k . 0 -1 -> :2")
}

// The model only supplies requests here. The replica knows nothing of dialects.
func TestEffectsOfValkeysDialectReplay(t *testing.T) {
	first := testenv.Seed(t, 0)
	for seed := first; seed < first+uint64(testenv.Rounds(t, 5)); seed++ {
		rng, s, model := rand.New(rand.NewPCG(seed, 1)), newJSONSubject(t, 2), &jsonModel{isObject: true}
		s.ctx.Valkey = true
		for range 100 {
			s.ask("JSON.SET", "k", "$", model.String())
			request := randomEdit(rng, model)
			if rng.IntN(8) == 0 {
				request[2] += ".."
			}
			if request[0] == "JSON.SET" && rng.IntN(2) == 0 {
				request = append([]string{"JSON.MSET", "k", "$.*.a", "[{}]"}, request[1:]...)
			}
			if s.ask(request...); s.replica.Digest() != s.ks.Digest() {
				t.Fatalf("seed %d, %.200s: the replica differs", seed, request)
			}
		}
	}
}
