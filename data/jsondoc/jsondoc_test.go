package jsondoc

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func mustParse(t testing.TB, text string) Value {
	t.Helper()
	v, err := Parse([]byte(text))
	if err != nil {
		t.Fatalf("%.100s: %v", text, err)
	}
	return v
}

func nested(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }

var canonical = map[string]string{
	" {\"b\" :1,\r\n\t\"a\":[ ],\"b\":{ }} ":                          `{"b":{},"a":[]}`,
	`[9223372036854775807,-9223372036854775808,18446744073709551615]`: "",
	`[18446744073709551616,-9223372036854775809]`:                     `[1.8446744073709552e19,-9.223372036854776e18]`,
	`[1.0,1e2,-0,0.1,1E-5,1e-6,1e15,1e16,1.5e+300,1e-999]`:            `[1.0,100.0,-0.0,0.1,0.00001,1e-6,1000000000000000.0,1e16,1.5e300,0.0]`,
	`"\u00e9\ud83d\ude00\/\b\u0000\u001f\"\\<"`:                       `"é😀/\b\u0000\u001f\"\\<"`,
	`{"":"","a":[true,false,null]}`:                                   "",
	nested(MaxDepth):                                                  "",
}

func TestParseAndSerialize(t *testing.T) {
	for text, want := range canonical {
		if got := mustParse(t, text).String(); got != cmp.Or(want, text) {
			t.Errorf("%s: %s", text, got)
		}
	}
	f := Format{Indent: "\t", Newline: "\n", Space: " "}
	if got := string(f.Append(nil, mustParse(t, `{"a":[1,{}],"b":[]}`), 0)); got != "{\n\t\"a\": [\n\t\t1,\n\t\t{}\n\t],\n\t\"b\": []\n}" {
		t.Error(got)
	}
}

func TestParseErrors(t *testing.T) {
	for text, want := range map[string]string{
		"":          "EOF while parsing a value at line 1 column 0",
		"hello":     "expected value at line 1 column 1",
		"nul":       "EOF while parsing a value at line 1 column 3",
		"[1,\n2 3]": "expected `,` or `]` at line 2 column 3",
		"[1,]":      "trailing comma at line 1 column 4",
		"{a:1}":     "key must be a string at line 1 column 2",
		`{"a"1}`:    "expected `:` at line 1 column 5",
		"[1":        "EOF while parsing a list at line 1 column 2",
		"1 1":       "trailing characters at line 1 column 3",
		"01":        "invalid number at line 1 column 2",
		"1e999":     "number out of range at line 1 column 5",
		`"\ud800"`:  "unexpected end of hex escape at line 1 column 8",
		"\ufeff{}":  "expected value, found a byte order mark at line 1 column 1",
		"\"\xff\"":  ErrNotUTF8.Error(),

		nested(MaxDepth + 1): "recursion limit exceeded at line 1 column 128",
	} {
		if _, err := Parse([]byte(text)); err == nil || err.Error() != want {
			t.Errorf("%.20q: %v", text, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	for text := range canonical {
		f.Add([]byte(text))
	}
	f.Add([]byte("[" + strings.Repeat(`0.5,`, 200) + "1.5]"))
	f.Fuzz(func(t *testing.T, text []byte) {
		v, err := Parse(text)
		if err != nil {
			stricter := regexp.MustCompile("UTF-8|hex escape|out of range|recursion")
			if json.Valid(text) && !stricter.MatchString(err.Error()) {
				t.Fatal(err)
			}
			return
		}
		var want, got any
		if err := errors.Join(json.Unmarshal(text, &want), json.Unmarshal(v.Append(nil), &got)); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%s: %v", v, err)
		}
		checkTotals(t, v)
	})
}

// checkTotals compares what edits have kept up to date with a count from scratch.
func checkTotals(t *testing.T, v Value) {
	t.Helper()
	if again := mustParse(t, v.String()); again.Size() != v.Size() || again.String() != v.String() || !Equal(again, v.Clone()) {
		t.Fatalf("size %d, after parsing %d: %.200s", v.Size(), again.Size(), v)
	}
	var check func(Value)
	check = func(v Value) {
		if !v.isNode() {
			return
		}
		var sum totals
		for step, child := range v.Children() {
			if sum.add(totalsOf(child)); step.IsName() {
				sum.add(totalsOfName(step.Name))
			}
			check(child)
		}
		if kept := *(*totals)(v.p); kept != sum {
			t.Fatalf("a node has totals %v, and its children %v", kept, sum)
		}
	}
	check(v)
}

func TestObjectKeepsOrderThroughEdits(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	root, at := mustParse(t, `[{}]`), Pointer{{Index: 0}}
	var names []string
	for i := range 6000 {
		name := strconv.Itoa(rng.IntN(300))
		if shrinking := i/1500%2 == 1; rng.IntN(10) == 0 != shrinking {
			(Editor{Value: &root}).Delete(at, Name(name))
			names = slices.DeleteFunc(names, func(n string) bool { return n == name })
		} else if (Editor{Value: &root}).Set(append(at, Name(name)), NewString(name)); !slices.Contains(names, name) {
			names = append(names, name)
		}
		if i%50 != 0 {
			continue
		}
		object, _ := root.At(at)
		var got []string
		for name := range object.Members() {
			v, _ := object.Member(name)
			got = append(got, v.Str())
		}
		if checkTotals(t, root); !slices.Equal(got, names) || object.Len() != len(names) {
			t.Fatalf("after %d edits: %v, want %v", i, got, names)
		}
	}
}

func TestMemoryIsWhatTheHeapHolds(t *testing.T) {
	join := func(n int, format string) string {
		parts := make([]string, n)
		for i := range parts {
			parts[i] = fmt.Sprintf(format, i)
		}
		return strings.Join(parts, ",")
	}
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	for name, text := range map[string]string{
		"small": "{" + join(10, `"field%d":"some words"`) + "}", "vector": `{"v":[` + join(768, "%d.5") + "]}",
		"members": "{" + join(500, `"a longer name %04d":{"a":1,"text":"some words"}`) + "}", "elements": "[" + join(500, `"a longer string %d"`) + "]",
	} {
		docs := make([]Value, 1<<20/len(text))
		before, counted := heap(), 0
		for i := range docs {
			docs[i] = mustParse(t, text)
			if docs[i].Kind() == Object {
				Editor{Value: &docs[i]}.Set(Pointer{Name("a name that is added")}, NewInt(1))
			}
			counted += docs[i].Memory()
		}
		if held := heap() - before; held < counted*97/100 || held > counted*103/100 {
			t.Errorf("%s: %d bytes counted, %d in the heap", name, counted, held)
		}
		t.Logf("%s: %d bytes of text in %d", name, len(text), docs[0].Memory())
	}
}

func TestPointerText(t *testing.T) {
	p := Pointer{Name(`a"\'` + "\n]"), {Index: 10}, Name("")}
	text := p.Append(nil)
	if got, ok := ParsePointer(text); !ok || !slices.Equal(got, p) || string(text) != `$["a\"\\'`+"\n"+`]"][10][""]` {
		t.Errorf("%s: %v", text, got)
	}
	for _, other := range []string{"", ".", "$.a", "$[-1]", "$[01]", "$[+1]", "$[]]", "$['a']", `$["a","b"]`, `$["\n"]`, `$["a"`, `$["a\"]`} {
		if _, ok := ParsePointer([]byte(other)); ok {
			t.Errorf("%s is no pointer", other)
		}
	}
}

type reverts []func()

func (*reverts) Reserve(int)                {}
func (*reverts) Replaced(_, _ int)          {}
func (r *reverts) Add(revert func(), _ int) { *r = append(*r, revert) }

func TestVersionIsNotReusedAfterARevert(t *testing.T) {
	root := mustParse(t, `{"a":[`+strings.Repeat("1,", 5000)+`1]}`)
	array, _ := root.Member("a")
	texts := map[Version]string{}
	check := func() {
		for _, v := range []Value{root, array} {
			text := string(v.Append(nil))
			if earlier, seen := texts[v.Version()]; seen && earlier != text {
				t.Fatalf("%.20s has the version of %.20s", text, earlier)
			}
			texts[v.Version()] = text
		}
	}
	for n := range int64(4) {
		var log reverts
		check()
		Editor{&root, &log}.Splice(Pointer{Name("a")}, 0, 1, NewInt(n))
		check()
		for _, revert := range slices.Backward(log) {
			revert()
		}
	}
}
