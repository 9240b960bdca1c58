package command_test

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
)

func newJSONSubject(t *testing.T, proto int) *subject {
	s := newSubject(t, 1, 1000, proto)
	return s
}

// ask returns a reply with spaces for its line ends, and without the lengths of its strings.
func (s *subject) ask(args ...string) string {
	s.t.Helper()
	request := make([][]byte, len(args))
	for i, a := range args {
		request[i] = []byte(a)
	}
	reply, _ := s.do(request)
	var lines []string
	for line := range strings.SplitSeq(strings.TrimSuffix(string(reply), "\r\n"), "\r\n") {
		if !bulkHeader.MatchString(line) {
			lines = append(lines, line)
		}
	}
	return strings.Join(lines, " ")
}

var bulkHeader = regexp.MustCompile(`^\$\d+$`)

func (s *subject) loggedEffects() (all []string) {
	_ = wal.EachUnit(s.unit.AppendTo(nil), func(effects []wal.Effect) error {
		for _, e := range effects {
			all = append(all, string(bytes.Join(e.Args, []byte(" "))))
		}
		return nil
	})
	return all
}

// converse takes lines of "request -> reply", optionally followed by " => effects".
func (s *subject) converse(script string) {
	s.t.Helper()
	s.strict = true
	for line := range strings.Lines(strings.TrimSpace(script)) {
		request, want, _ := strings.Cut(strings.TrimSpace(line), " -> ")
		want, effects, withEffects := strings.Cut(want, " => ")
		if got := s.ask(strings.Fields(request)...); got != want {
			s.t.Errorf("%s\n got %s\nwant %s", request, got, want)
		}
		if got := strings.Join(s.loggedEffects(), "; "); withEffects && got != effects || want[0] == '-' && got != "" {
			s.t.Errorf("%s logs %s", request, got)
		}
	}
}

func TestJSONReplies(t *testing.T) {
	newJSONSubject(t, 2).converse(`
		JSON.SET k $.a 1 -> -ERR new objects must be created at the root
		JSON.SET k $ 1 XX -> $-1
		JSON.SET k . {"z":1,"a":[1,2.0,"x"],"o":{"a":true,"s":"é"}} NX -> +OK
		JSON.SET k $ 1 NX -> $-1
		JSON.SET k $ {a} -> -ERR key must be a string at line 1 column 2
		JSON.SET k $ [1.5] FPHA FP16 -> -ERR FPHA is not supported: floats are stored with 64 bits
		JSON.SET k $.x.y 1 -> $-1
		JSON.SET k $.z.y 1 -> $-1
		JSON.SET k $..y 1 -> -Err wrong static path
		JSON.SET k $.a[3] 1 -> -ERR array index out of range
		JSON.SET k n null -> +OK => JSON.SET k $["n"] null
		TYPE k -> +ReJSON-RL
		OBJECT ENCODING k -> raw
		SCAN 0 TYPE rejson-rl -> *2 0 *1 k
		JSON.GET k -> {"z":1,"a":[1,2.0,"x"],"o":{"a":true,"s":"é"},"n":null}
		JSON.GET k $.o.s -> ["é"]
		JSON.GET k $..a -> [[1,2.0,"x"],true]
		JSON.GET k ..a -> [1,2.0,"x"]
		JSON.GET k $.no -> []
		JSON.GET k .no -> -ERR Path does not exist
		JSON.GET k z .o.a z -> {"z":1,".o.a":true}
		JSON.GET k z $.no -> {"z":[1],"$.no":[]}
		JSON.GET k INDENT _ NEWLINE / NOESCAPE $.o SPACE ~ -> [/_{/__"a":~true,/__"s":~"é"/_}/]
		JSON.GET k FORMAT EXPAND $ -> -ERR FORMAT argument is not supported on RESP2
		JSON.GET none $ -> $-1
		SET s 1 -> +OK
		JSON.GET s -> -WRONGTYPE Existing key has wrong Redis type
		JSON.SET s $ 1 -> -WRONGTYPE Existing key has wrong Redis type
		JSON.MGET k none s k $.z -> *4 [1] $-1 $-1 [1]
		JSON.MGET k .no -> *1 $-1
		JSON.TYPE k $.a[*] -> *3 integer number string
		JSON.TYPE k .no -> $-1
		JSON.RESP k $.o -> *1 *5 +{ a +true s é
		JSON.RESP k a -> *4 +[ :1 2 x
		JSON.STRLEN k $.o.* -> *2 $-1 :2
		JSON.STRLEN k z -> -WRONGTYPE wrong type of path value - expected string
		JSON.STRLEN none -> $-1
		JSON.STRLEN none $ -> -ERR could not perform this operation on a key that doesn't exist
		JSON.OBJKEYS k -> *4 z a o n
		JSON.OBJKEYS k no -> $-1
		JSON.OBJLEN k $.* -> *4 $-1 $-1 :2 $-1
		JSON.ARRLEN k z -> -ERR Path does not exist or not an array
		JSON.ARRINDEX k $..a 2.0 -> *2 :1 $-1
		JSON.ARRINDEX k a 2 -> :-1
		JSON.ARRINDEX k a "x" 0 -1 -> :-1
		JSON.ARRINDEX k a "x" 99 -> :2
		JSON.DEBUG MEMORY k $.z -> *1 :16
		JSON.DEBUG MEMORY none -> :0
		JSON.NUMINCRBY k $.a[*] 1 -> [2,3.0,null] => JSON.SET k $["a"][1] 3.0; JSON.SET k $["a"][0] 2
		JSON.NUMMULTBY k z 0.5 -> 0.5
		JSON.NUMPOWBY k a[0] 62 -> 4611686018427387904
		JSON.NUMINCRBY k $.a[1,0] 4611686018427387904 -> -ERR numeric overflow
		JSON.NUMMULTBY k a[1] 1e308 -> -ERR result is not a number
		JSON.NUMINCRBY k o 1 -> -ERR Path does not exist or does not contains a number
		JSON.TOGGLE k $..a -> *2 $-1 :0 => JSON.TOGGLE k $["o"]["a"]
		JSON.TOGGLE k o.a -> true
		JSON.STRAPPEND k $..s "!" -> *1 :3
		JSON.STRAPPEND k o.s 1 -> -WRONGTYPE wrong type of path value - expected string
		JSON.ARRAPPEND k $..a [] 5 -> *2 :5 $-1
		JSON.ARRINSERT k a -1 4 -> :6 => JSON.ARRINSERT k $["a"] 4 4
		JSON.ARRINSERT k a 7 4 -> -ERR index out of bounds
		JSON.ARRPOP k a -> 5 => JSON.ARRPOP k $["a"] 5
		JSON.ARRPOP k $.a[3] -> *1 $-1
		JSON.ARRTRIM k a 1 -2 -> :3 => JSON.ARRTRIM k $["a"] 1 3
		JSON.MERGE k $ {"z":null,"o":{"s":null,"t":{"u":null}}} -> +OK
		JSON.GET k -> {"a":[3.0,"x",[]],"o":{"a":true,"t":{}},"n":null}
		JSON.CLEAR k $.a[*] -> :1
		JSON.TOGGLE k -> -ERR wrong number of arguments for 'json.toggle' command
		JSON.MSET k $.n 1 j $.a 1 -> -ERR new objects must be created at the root
		JSON.MSET k $.n 1 j $ [] j . [1] -> +OK
		JSON.MSET k $.o 1 k $.o.a 2 -> +OK
		PEXPIRE j 100 -> :1
		JSON.SET j $ [2] -> +OK
		COPY j c -> :1
		RENAME c d -> +OK
		JSON.DEL j $[0] -> :1
		EXISTS j -> :0
		JSON.GET d -> [2]
		PTTL d -> :100
		JSON.DEL k $.a[0,2,0] -> :2 => JSON.DEL k $["a"][2]; JSON.DEL k $["a"][0]
		JSON.GET k -> {"a":["x"],"o":1,"n":1}
		JSON.FORGET k -> :1
		JSON.DEL k -> :0`)
	newJSONSubject(t, 3).converse(`
		JSON.SET k $ {"a":[1,2.5,"x",{"b":true}]} -> +OK
		JSON.GET k $.a[0] -> [1]
		JSON.GET k FORMAT EXPAND $ .no -> *2 *1 %1 a *4 :1 ,2.5 x %1 b #t *0
		JSON.GET k FORMAT EXPAND1 $.a[*] -> *1 *4 :1 ,2.5 "x" {"b":true}
		JSON.TYPE k $.a -> *1 *1 array
		JSON.TYPE none -> *1 _
		JSON.TYPE k $[ -> -ERR Error occurred at position 2, expected an index, a quoted name, a slice, '*' or '?'
		JSON.NUMINCRBY k .a[*] 1 -> *4 :2 ,3.5 _ _
		JSON.ARRPOP k FORMAT EXPAND $.a -> *1 %1 b #t`)
}

func TestJSONArraysOfIntegersStayExact(t *testing.T) {
	newJSONSubject(t, 2).converse(`
		JSON.SET k $ {"a":[9223372036854775808,9223372036854775807],"n":9223372036854775807} -> +OK
		JSON.NUMINCRBY k $.a[*] 1 -> [9223372036854775809,9223372036854775808]
		JSON.NUMINCRBY k a[0] -9223372036854775807 -> 2
		JSON.NUMPOWBY k a[0] 9999999999 -> -ERR numeric overflow
		JSON.NUMPOWBY k a[0] 63 -> 9223372036854775808
		JSON.NUMMULTBY k a[1] 2 -> -ERR numeric overflow
		JSON.NUMMULTBY k $.a[1] -1 -> [-9223372036854775808]
		JSON.NUMINCRBY k n 1 -> -ERR numeric overflow`)
}

func TestJSONDelOfAnOlderServerKeepsTheKey(t *testing.T) {
	s := newJSONSubject(t, 2)
	del := string(bytes.Join(command.BeforeRedis8(bytes.Fields([]byte("json.del k $.a"))), []byte(" ")))
	s.converse(`JSON.SET k $ {"a":1} -> +OK
		` + del + ` -> -ERR wrong number of arguments for 'json.del' command`)
	s.ctx.Foreign = true
	s.converse(del + " -> :1 => JSON.SET k $ {}")
}

func repeatJSON(n int, format string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = fmt.Sprintf(format, i)
	}
	return strings.Join(parts, ",")
}

func TestJSONLimits(t *testing.T) {
	s := newJSONSubject(t, 2)
	nested := func(n int) string { return strings.Repeat("[", n) + strings.Repeat("]", n) }
	s.ask("JSON.SET", "k", "$", `{"o":{},"a":[],"deep":`+nested(100)+`,"n":[`+repeatJSON(1000, `["%d"]`)+`]}`)
	text := `"` + strings.Repeat("x", 100<<10) + `"`
	for _, c := range [][]string{
		{"recursion limit", "JSON.SET", "k", "$.new", nested(127)},
		{"recursion limit", "JSON.MERGE", "k", "$.o", `{"a":` + nested(126) + `}`},
		{"recursion limit", "JSON.ARRAPPEND", "k", "$.a", nested(126)},
		{"size limit", "JSON.SET", "k", "$.n[*]", text},
		{"size limit", "JSON.MSET", "k", "$.n[:500]", text, "k", "$.n[500:]", text},
		{"size limit", "JSON.MERGE", "k", "$.n[*]", `{"a":` + text + `}`},
		{"size limit", "JSON.ARRAPPEND", "k", "$.n[*]", text},
		{"size limit", "JSON.STRAPPEND", "k", "$.n[*][0]", text},
		{"too much work", "JSON.DEL", "k", "$..*..*..*..*..*..x"},
		{"too much work", "JSON.GET", "k", "$[" + strings.Repeat(`"n",`, 4000) + `"n"]`},
	} {
		if got := s.ask(c[1:]...); !strings.Contains(got, c[0]) || !s.unit.Empty() {
			t.Errorf("%s %.40s: %.100s", c[1], c[3], got)
		}
	}
	if s.ask("JSON.SET", "k", "$.new", nested(126)) != "+OK" || s.rebuild() != nil {
		t.Error("a document at the depth limit cannot be stored")
	}
	path := wal.Effect{Args: bytes.Fields([]byte("JSON.SET k $.o 1"))}
	if err := s.replayer.Apply([]wal.Effect{path}); !errors.Is(err, command.ErrBadEffect) {
		t.Errorf("an effect with a path: %v", err)
	}
}

// A snapshot with a document beyond the limit could not be loaded.
func TestJSONMSetCountsNamesThatItAddsAgain(t *testing.T) {
	s, half := newJSONSubject(t, 2), strings.Repeat("x", jsondoc.MaxSize/2)
	s.ask("JSON.SET", "k", "$", `{"`+half+`":1}`)
	if got := s.ask("JSON.MSET", "k", "$", `{"a":"`+half+`"}`, "k", "$.*", "2"); !strings.Contains(got, "size limit") {
		t.Error(got)
	}
}

func TestJSONEditsCostWhatTheyChange(t *testing.T) {
	s := newJSONSubject(t, 2)
	s.unmoved = true
	s.ask("JSON.SET", "k", "$", `{"list":[`+repeatJSON(20000, "%d")+`],`+repeatJSON(30000, `"f%d":{"n":1,"s":"some text"}`)+`}`)
	s.ask("JSON.SET", "k", "$.new", "1") // the members' slice grows once
	s.ask("JSON.ARRAPPEND", "k", "$.list", "1")
	for _, request := range []string{`JSON.SET k $.f20000.s "x"`, "JSON.NUMINCRBY k f9.n 1", "JSON.DEL k $.f1", "JSON.SET k $.f1 2",
		`JSON.MERGE k $ {"f2":null,"f3":{"n":2}}`, "JSON.ARRAPPEND k list 1", "JSON.ARRPOP k list"} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		reply := s.ask(strings.Fields(request)...)
		runtime.ReadMemStats(&after)
		if logged, took := len(s.unit.AppendTo(nil)), after.TotalAlloc-before.TotalAlloc; s.unit.Empty() || logged > 100 || took > 100<<10 {
			t.Errorf("%s: %s, logs %d bytes and allocates %d", request, reply, logged, took)
		}
	}
	// Many small effects would cost more than the document, or take quadratic time to apply.
	for _, request := range []string{"JSON.NUMINCRBY k $..* 1", "JSON.DEL k $.list[:2000]"} {
		if s.ask(strings.Fields(request)...); len(s.loggedEffects()) != 1 || s.checkReplica() != nil {
			t.Errorf("%s logs %d effects: %v", request, len(s.loggedEffects()), s.checkReplica())
		}
	}
	s.ctx.Args, s.ctx.Listener = bytes.Fields([]byte("JSON.GET k $.f5.s")), nil
	get := s.table.Find(s.ctx.Args[0])
	s.ctx.Cmd = get
	if n := testing.AllocsPerRun(100, func() { s.out.B = s.out.B[:0]; get.Handler(&s.ctx) }); n > 0 {
		t.Errorf("JSON.GET of a field allocates %v times", n)
	}
}

// jsonModel is a document as plain Go values, in a struct so that it can be replaced in place.
type jsonModel struct {
	scalar   string // the text of anything but an array or object
	isObject bool
	names    []string
	children []*jsonModel
}

func (m *jsonModel) isArray() bool { return m.scalar == "" && !m.isObject }

func (m *jsonModel) String() string {
	parts := make([]string, len(m.children))
	for i, child := range m.children {
		if parts[i] = child.String(); m.isObject {
			parts[i] = strconv.Quote(m.names[i]) + ":" + parts[i]
		}
	}
	if m.isObject {
		return "{" + strings.Join(parts, ",") + "}"
	}
	return cmp.Or(m.scalar, "["+strings.Join(parts, ",")+"]")
}

func (m *jsonModel) clone() *jsonModel {
	c := &jsonModel{scalar: m.scalar, isObject: m.isObject, names: slices.Clone(m.names)}
	for _, child := range m.children {
		c.children = append(c.children, child.clone())
	}
	return c
}

func (m *jsonModel) member(name string) *jsonModel {
	if !slices.Contains(m.names, name) {
		m.names, m.children = append(m.names, name), append(m.children, &jsonModel{scalar: "null"})
	}
	return m.children[slices.Index(m.names, name)]
}

// remove deletes descendants.
func (m *jsonModel) remove(gone ...*jsonModel) {
	for i, child := range slices.Backward(slices.Clone(m.children)) {
		if child.remove(gone...); slices.Contains(gone, child) {
			if m.children = slices.Delete(m.children, i, i+1); m.isObject {
				m.names = slices.Delete(m.names, i, i+1)
			}
		}
	}
}

func (m *jsonModel) merge(patch *jsonModel) {
	if !patch.isObject {
		*m = *patch.clone()
		return
	}
	if !m.isObject {
		*m = jsonModel{isObject: true}
	}
	for i, name := range patch.names {
		if patch.children[i].scalar == "null" {
			m.remove(m.member(name))
		} else {
			m.member(name).merge(patch.children[i])
		}
	}
}

// step selects children by name, by index, or all with "*"; with recursive, those of all descendants too.
func (m *jsonModel) step(selector string, recursive bool) (found []*jsonModel) {
	for i, child := range m.children {
		if selector == "*" || m.isObject && strconv.Quote(m.names[i]) == selector || !m.isObject && strconv.Itoa(i) == selector {
			found = append(found, child)
		}
	}
	for i := 0; recursive && i < len(m.children); i++ {
		found = append(found, m.children[i].step(selector, true)...)
	}
	return found
}

var modelNames = []string{"a", "b", "c", `q"\`, ""}

func randomJSON(rng *rand.Rand, depth int) *jsonModel {
	m := &jsonModel{isObject: rng.IntN(2) == 0}
	n := rng.IntN(5)
	switch scalars := []string{"null", "true", "false", "7", "-300", `""`, `"é"`, `"` + strings.Repeat("x", 300) + `"`}; {
	case depth == 0 || rng.IntN(4) == 0:
		return &jsonModel{scalar: scalars[rng.IntN(len(scalars))]}
	case depth == 1 && rng.IntN(8) == 0:
		n = 60 + rng.IntN(10) // around the most that is packed
	}
	for i := range n {
		child := randomJSON(rng, depth-1)
		switch {
		case !m.isObject:
			m.children = append(m.children, child)
		case i < 5:
			*m.member(modelNames[rng.IntN(len(modelNames))]) = *child
		default:
			*m.member(fmt.Sprint("m", i)) = *child
		}
	}
	return m
}

// randomEdit applies a write to the model, and returns its request.
func randomEdit(rng *rand.Rand, root *jsonModel) []string {
	path, matches, recursed := "$", []*jsonModel{root}, false
	for range 1 + rng.IntN(2) {
		selector := []string{"*", "0", "1", strconv.Quote(modelNames[rng.IntN(len(modelNames))])}[rng.IntN(4)]
		recursive := !recursed && rng.IntN(4) == 0
		if recursive {
			path, recursed = path+"..", true
		}
		var next []*jsonModel
		for _, m := range matches {
			next = append(next, m.step(selector, recursive)...)
		}
		path, matches = path+"["+selector+"]", next
	}
	value := randomJSON(rng, 2)
	each := func(edit func(m *jsonModel), request ...string) []string {
		for _, m := range matches {
			edit(m)
		}
		return slices.Insert(request, 1, "k", path)
	}
	eachArray := func(edit func([]*jsonModel) []*jsonModel, request ...string) []string {
		return each(func(m *jsonModel) {
			if m.isArray() {
				m.children = edit(m.children)
			}
		}, request...)
	}
	switch op := rng.IntN(13); {
	case op == 0 || len(matches) == 0 || len(matches) > 40 && op < 5:
		name := modelNames[rng.IntN(len(modelNames))]
		*root.member(name) = *randomJSON(rng, 3)
		return []string{"JSON.SET", "k", "$[" + strconv.Quote(name) + "]", root.member(name).String()}
	case op == 1:
		return each(func(m *jsonModel) { *m = *value.clone() }, "JSON.SET", value.String())
	case op == 2 && !recursed:
		return each(func(m *jsonModel) { m.merge(value) }, "JSON.MERGE", value.String())
	case op == 3:
		return eachArray(func(a []*jsonModel) []*jsonModel { return append(a, value.clone(), value.clone()) }, "JSON.ARRAPPEND", value.String(), value.String())
	case op == 4:
		return eachArray(func(a []*jsonModel) []*jsonModel { return slices.Insert(a, 0, value.clone()) }, "JSON.ARRINSERT", "0", value.String())
	case op == 5:
		return eachArray(func(a []*jsonModel) []*jsonModel { return a[min(1, len(a)):] }, "JSON.ARRPOP", "0")
	case op == 6:
		return eachArray(func(a []*jsonModel) []*jsonModel { return a[min(1, len(a)):min(40, len(a))] }, "JSON.ARRTRIM", "1", "39")
	case op == 7:
		return each(func(m *jsonModel) {
			if _, err := strconv.Atoi(m.scalar); err == nil {
				m.scalar = "0"
			}
			m.names, m.children = nil, nil
		}, "JSON.CLEAR")
	case op == 8:
		return each(func(m *jsonModel) {
			m.scalar = cmp.Or(map[string]string{"true": "false", "false": "true"}[m.scalar], m.scalar)
		}, "JSON.TOGGLE")
	case op == 9:
		return each(func(m *jsonModel) {
			if n, err := strconv.Atoi(m.scalar); err == nil {
				m.scalar = strconv.Itoa(n + 100)
			}
		}, "JSON.NUMINCRBY", "100")
	case op == 10:
		return each(func(m *jsonModel) {
			if text, ok := strings.CutSuffix(m.scalar, `"`); ok {
				m.scalar = text + `more"`
			}
		}, "JSON.STRAPPEND", `"more"`)
	}
	root.remove(matches...)
	return []string{"JSON.DEL", "k", path}
}

// Random edits leave the model's document on the primary, on a replica, and on a node that began with a snapshot.
func TestJSONModel(t *testing.T) {
	const edits = 200
	first := testenv.Seed(t, 0)
	for seed := first; seed < first+uint64(testenv.Rounds(t, 10)); seed++ {
		rng, s, model := rand.New(rand.NewPCG(seed, 0)), newJSONSubject(t, 2), &jsonModel{isObject: true}
		for i := range edits {
			if len(model.children) == 0 {
				s.ask("JSON.SET", "k", "$", "{}", "NX")
			}
			if i == edits/2 {
				if err := s.rebuild(); err != nil {
					t.Fatal(err)
				}
			}
			request := randomEdit(rng, model)
			reply, want := s.ask(request...), model.String()
			if len(model.children) == 0 {
				want = "$-1"
			}
			if got := s.ask("JSON.GET", "k"); got != want || reply[0] == '-' {
				t.Fatalf("seed %d, %.200s: %.100s\n got %.500s\nwant %.500s", seed, request, reply, got, want)
			}
			if digest := s.ks.Digest(); s.replica.Digest() != digest || s.rebuilt != nil && s.rebuilt.Digest() != digest {
				t.Fatalf("seed %d, %.200s: a node that applied the effects differs", seed, request)
			}
		}
		s.ask("DEL", "k")
		if keys, expires := s.ks.DB(0).Overhead(); s.ks.DB(0).MemoryUsed() != keys+expires {
			t.Fatalf("seed %d: memory is left of a deleted document", seed)
		}
	}
}
