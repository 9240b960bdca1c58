package aggregate

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp"
)

var products = []Row{
	{{"name", String("Apple")}, {"kind", String("fruit")}, {"price", Number(3)}, {"tags", String("red, sweet")}},
	{{"name", String("Leek")}, {"kind", String("vegetable")}, {"price", Number(10)}, {"tags", String("green")}},
	{{"name", String("Lime")}, {"kind", String("fruit")}, {"price", Number(0.5)}, {"tags", String("green,,sour")}},
	{{"name", String("Salt")}, {"tags", String("")}, {"note", String("not indexed")}},
	{{"name", String("Plum")}, {"kind", String("fruit")}, {"price", Number(3)}, {"tags", String("sweet")}},
}

func compile(args [][]byte) (*Plan, error) {
	var p Pipeline
	for len(args) > 0 {
		n, err := p.ParseOption(args)
		if err != nil {
			return nil, err
		}
		if n == 0 {
			return nil, fmt.Errorf("unknown option %s", args[0])
		}
		args = args[n:]
	}
	return p.Compile(func(name string) bool { return slices.Contains([]string{"name", "kind", "price", "tags"}, name) })
}

func mustCompile(t *testing.T, line string) *Plan {
	args, _ := resp.SplitArgs([]byte(line))
	plan, err := compile(args)
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

func runOn(ctx context.Context, plan *Plan, stored []Row) (Result, error) {
	return plan.Run(ctx, func(yield func(Document, error) bool) {
		for _, row := range stored {
			d := Document{Values: make([]Value, len(plan.Inputs))}
			for i, input := range plan.Inputs {
				if at := slices.IndexFunc(row, func(f Field) bool { return f.Name == input.Source }); at >= 0 {
					d.Values[i] = row[at].Value
				}
			}
			if plan.LoadAll {
				d.All = row
			}
			if !yield(d, nil) {
				return
			}
		}
	})
}

func show(v Value) string {
	switch v.Kind() {
	case KindNull:
		return "null"
	case KindArray:
		var parts []string
		for _, e := range v.Elements() {
			parts = append(parts, show(e))
		}
		return "[" + strings.Join(parts, ",") + "]"
	}
	return v.Text()
}

// outcome returns the total and the rows as text, or the error.
func outcome(args [][]byte, stored []Row) string {
	plan, err := compile(args)
	if err != nil {
		return "error: " + err.Error()
	}
	plan.maxMemory = 8 << 20
	result, err := runOn(context.Background(), plan, stored)
	if err != nil {
		return "error: " + err.Error()
	}
	text := fmt.Sprint(result.Total)
	for _, row := range result.Rows {
		text += ";"
		for _, f := range row {
			text += " " + f.Name + "=" + show(f.Value)
		}
	}
	return text
}

// matches compares results exactly, and errors by a part of their text.
func matches(got, want string) bool {
	part, isError := strings.CutPrefix(want, "error: ")
	return got == want || isError && strings.HasPrefix(got, "error: ") && strings.Contains(got, part)
}

var pipelines = [][2]string{
	{`LOAD 4 @name price AS p LIMIT 2 2`, "5; name=Lime p=0.5; name=Salt"},
	{`LOAD * FILTER exists(@note) APPLY upper(@name) AS name`, "1; note=not indexed name=SALT tags="},
	{`LOAD 1 name SORTBY 4 @price DESC @name DESC`, "5; name=Leek price=10; name=Plum price=3; name=Apple price=3; name=Lime price=0.5; name=Salt"},
	{`sortby 1 @price max 2`, "5; price=0.5; price=3"},
	{`LIMIT 4 1 SORTBY 1 @name`, "5; name=Salt"},
	{`SORTBY 1 @name LIMIT 0 0`, "5"},
	{`GROUPBY 1 @kind REDUCE COUNT 0 REDUCE SUM 1 @price AS s`, "3; kind=fruit __generated_aliascount=3 s=6.5; kind=vegetable __generated_aliascount=1 s=10; kind=null __generated_aliascount=1 s=nan"},
	{`GROUPBY 0 REDUCE MIN 1 price AS lo REDUCE MAX 1 price AS hi REDUCE AVG 1 price AS avg REDUCE STDDEV 1 price AS sd`, "1; lo=0.5 hi=10 avg=4.125 sd=4.09013039727"},
	{`GROUPBY 0 REDUCE QUANTILE 2 @price 0.5 REDUCE QUANTILE 2 @price 1 AS hi REDUCE QUANTILE 2 @price 0 AS lo`, "1; __generated_aliasquantileprice,0.5=3 hi=10 lo=0.5"},
	{`GROUPBY 0 REDUCE COUNT_DISTINCT 1 kind AS a REDUCE COUNT_DISTINCTISH 1 price AS b REDUCE TOLIST 1 kind AS c`, "1; a=2 b=3 c=[fruit,vegetable]"},
	{`GROUPBY 0 REDUCE FIRST_VALUE 1 name AS a REDUCE FIRST_VALUE 3 name BY price AS b REDUCE FIRST_VALUE 4 name BY price DESC AS c`, "1; a=Apple b=Lime c=Leek"},
	{`FILTER "exists(@price) && @price == 3" GROUPBY 0 REDUCE RANDOM_SAMPLE 2 price 1 AS a REDUCE RANDOM_SAMPLE 2 name 9 AS b`, "1; a=[3] b=[Apple,Plum]"},
	{`APPLY split(@tags) AS t GROUPBY 1 @t REDUCE COUNT 0 AS n FILTER @n>1 APPLY @n*2 AS d SORTBY 1 @t`, "2; t=green n=2 d=4; t=sweet n=2 d=4"},
	{`GROUPBY 2 @kind @price REDUCE COUNT 0 AS n GROUPBY 1 @n REDUCE COUNT 0 AS groups`, "2; n=2 groups=1; n=1 groups=3"},
	{`APPLY 1+1 LIMIT 0 1 WITHCURSOR MAXIDLE 5 COUNT 2`, "5; 1+1=2"},
	{`APPLY @price*2 AS d`, "error: consider using EXISTS if applicable for price"},
	{`SORTBY 1 @note`, "error: Property `note` not loaded nor in schema"},
	{`GROUPBY 1 @kind FILTER @price`, "error: Property `price` not loaded nor in pipeline"},
	{`GROUPBY 1 kind`, "error: Did you mean `@kind`?"},
	{`GROUPBY 2 @kind @kind`, "error: specified more than once"},
	{`GROUPBY 0 LOAD *`, "error: LOAD cannot be applied"},
	{`GROUPBY 0 REDUCE HLL 1 @kind`, "error: No such reducer: HLL"},
	{`GROUPBY 0 REDUCE SUM 2 @price extra`, "error: Unknown argument `extra`"},
	{`GROUPBY 0 REDUCE QUANTILE 2 @price 2`, "error: between 0.0 and 1.0"},
	{`SORTBY 1 @name SORTBY 1 @kind`, "error: Multiple SORTBY"},
	{`SORTBY 2 @name UP`, "error: MISSING ASC or DESC"},
	{`LOAD 2 name`, "error: Bad arguments for LOAD: Expected an argument"},
	{`LOAD 99999999999 name`, "error: more than 1024"},
	{`LIMIT -1 5`, "error: Bad arguments for LIMIT"},
	{strings.Repeat("FILTER 1 ", MaxSteps+1), "error: limit of 256 steps"},
	{`APPLY @name AS s ` + strings.Repeat(`APPLY "format('%s%s',@s,@s)" AS s `, 40), "error: limit of 1048576 bytes"},
	{`APPLY "split('` + strings.Repeat("a,", 300) + `')" AS a APPLY @a AS b GROUPBY 2 @a @b`, "error: more than 65536 groups"},
}

func TestPipelines(t *testing.T) {
	for _, c := range pipelines {
		args, _ := resp.SplitArgs([]byte(c[0]))
		if got := outcome(args, products); !matches(got, c[1]) {
			t.Errorf("%.200s\n got %s\nwant %s", c[0], got, c[1])
		}
	}
}

var expressions = [][2]string{
	{"1 + 2*3 - 8/4", "5"}, {"10-2-3", "5"}, {"2^3^2", "512"}, {"-2^2", "4"}, {"7.5 % 2", "1.5"}, {"1 - -1e1", "11"},
	{"1/3", "0.333333333333"}, {"2^62", "4611686018427387904"}, {"2^63", "9.22337203685e+18"}, {"1e-5", "1e-05"},
	{"1/0", "inf"}, {"-inf", "-inf"}, {"0/0", "nan"}, {"0/0 < 1", "0"}, {"'4' * 2", "8"},
	{"1 || 0 && 0", "1"}, {"!1 == 2", "1"}, {"!0 && 0", "0"}, {"0 && 'a' * 2", "0"}, {"1 != 2", "1"}, {"2 <= 2", "1"},
	{"'10' < '9'", "1"}, {"'10' < 9", "0"}, {"'a' == 1", "0"}, {"NULL == NULL", "1"}, {"NULL < 0", "1"},
	{`'it\'s \d'`, `it's \d`}, {"case(1, 'a', 'b' * 2)", "a"}, {"exists(NULL)", "0"},
	{"floor(sqrt(10)) + ceil(0.1) + abs(-1) + log2(8) + log(exp(1))", "9"}, {"abs('x')", "nan"},
	{"UPPER('é\xff')", "É\xff"}, {"lower(1)", "null"}, {"strlen('é')", "2"}, {"startswith('abc', 'ab')", "1"},
	{"contains('aaaba', 'aa')", "2"}, {"contains('abababc', 'abab')", "2"}, {"contains('ab', '')", "3"},
	{"substr('hello', 1, 3)", "ell"}, {"substr('hello', -2, 99)", "lo"}, {"substr('hello', inf, 1)", ""}, {"substr('hello', 1, -2)", "el"},
	{"split(' a; b ,;', ';,')", "[a,b]"}, {"format('%s%% %s', 1.5, NULL)", "1.5% (null)"}, {"to_number(to_str(2)) + 1", "3"},
	{"timefmt(1517417144)", "2018-01-31T16:45:44Z"}, {"timefmt(1517417144, '%a %e %B 2006 %I%p %j %V')", "Wed 31 January 2006 04PM 031 05"},
	{"parsetime('2018-01-31T16:45:44Z', '%FT%TZ')", "1517417144"}, {"parsetime('2 january 1970 1pm +0100', '%d %b %Y %I%p %z')", "129600"},
	{"parsetime('19700102', '%Y%m%d')", "86400"}, {"parsetime('soon', '%F')", "null"},
	{"minute(1517417144)", "1517417100"}, {"hour(1517417144)", "1517414400"}, {"day(1517417144)", "1517356800"}, {"month(1517417144)", "1514764800"},
	{"format('%s %s %s %s %s', year(0), monthofyear(0), dayofyear(0), dayofmonth(0), dayofweek(0))", "1970 0 0 1 4"}, {"day(-1)", "null"},
	{"'a' + 1", "error: Could not convert"}, {"'a' < 1", "error: Error converting string 'a'"}, {"strlen(1)", "error: expected a string"},
	{"1 +", "error: Syntax error at offset 3"}, {"(1", "error: Syntax error"}, {"'a", "error: Syntax error"}, {"1 = 1", "error: near '= 1'"},
	{"price", "error: Unknown symbol 'price'"}, {"geodistance(1, 2)", "error: Unknown function name 'geodistance'"},
	{"abs()", "error: expects 1 arguments"}, {"format('%d', 1)", "error: %d"}, {"timefmt(0, '%Q')", "error: %Q is not supported"},
	{strings.Repeat("(", 200), "error: limit of 128 levels"}, {strings.Repeat("1+", 8000) + "1", "8001"},
	{strings.Repeat("1+", 9000) + "1", "error: limit of 16384 bytes"},
}

func apply(source string) [][]byte {
	return [][]byte{[]byte("APPLY"), []byte(source), []byte("AS"), []byte("x")}
}

func TestExpressions(t *testing.T) {
	for _, c := range expressions {
		if got := strings.TrimPrefix(outcome(apply(c[0]), products[:1]), "1; x="); !matches(got, c[1]) {
			t.Errorf("%.200s: got %q, want %q", c[0], got, c[1])
		}
	}
}

func TestPlanNamesItsInputs(t *testing.T) {
	plan := mustCompile(t, `LOAD 3 $.a AS a APPLY @price+@a AS b GROUPBY 1 @kind REDUCE SUM 1 b AS name SORTBY 1 @name`)
	if want := []Input{{"$.a", "a"}, {"price", "price"}, {"kind", "kind"}}; !slices.Equal(plan.Inputs, want) || plan.LoadAll {
		t.Errorf("got %v, want %v", plan.Inputs, want)
	}
}

func manyRows(n int) (rows []Row) {
	random := rand.New(rand.NewPCG(1, 2))
	for i := range n {
		rows = append(rows, Row{{"name", String(fmt.Sprint(i))}, {"price", Number(float64(random.IntN(n / 10)))}})
	}
	return rows
}

func TestSortKeepsOnlyItsWindow(t *testing.T) {
	stored := manyRows(5000)
	sorted := slices.Clone(stored)
	slices.SortStableFunc(sorted, func(a, b Row) int { return int(b[1].Value.number - a[1].Value.number) })
	for window, want := range map[string][]Row{"": sorted[:10], "MAX 1": sorted[:1], "LIMIT 70 30": sorted[70:100]} {
		plan := mustCompile(t, "LOAD 1 name SORTBY 2 @price DESC "+window)
		plan.maxMemory = 50_000
		got, err := runOn(t.Context(), plan, stored)
		if err != nil || got.Total != len(stored) || fmt.Sprint(got.Rows) != fmt.Sprint(want) {
			t.Errorf("%q: got %v, %v", window, got, err)
		}
	}
}

func TestRunStopsAtItsMemoryLimitAndWhenCanceled(t *testing.T) {
	stored := manyRows(5000)
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	for _, line := range []string{"LOAD *", "SORTBY 1 @name LIMIT 4999 1", "GROUPBY 1 @name LIMIT 0 1", "GROUPBY 0 REDUCE COUNT_DISTINCT 1 name", "GROUPBY 0 REDUCE QUANTILE 2 price 0.5"} {
		plan := mustCompile(t, line)
		if _, err := runOn(canceled, plan, stored); !errors.Is(err, context.Canceled) {
			t.Errorf("%s, canceled: %v", line, err)
		}
		plan.maxMemory = 20_000
		if _, err := runOn(t.Context(), plan, stored); err == nil || !strings.Contains(err.Error(), "20000 bytes of memory") {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestRowReply(t *testing.T) {
	var w resp.Writer
	Row{{"a", Array(Number(1.5), Null())}}.Write(&w)
	if want := "*2\r\n$1\r\na\r\n*2\r\n$3\r\n1.5\r\n$-1\r\n"; string(w.B) != want {
		t.Errorf("got %q, want %q", w.B, want)
	}
}

func TestCursorPagesThroughAResult(t *testing.T) {
	var cursors Cursors
	owner, now := Owner{"index", "user", "~*"}, time.Unix(0, 0)
	page, err := cursors.Open(owner, Result{5, slices.Clone(products)}, CursorOptions{Count: 1, MaxIdle: time.Second}, now)
	id, rows, pages := page.Cursor, page.Rows, 1
	for _, stranger := range []Owner{{"index", "other", "~*"}, {"other", "user", "~*"}, {"index", "user", "~a"}} {
		if _, err := cursors.Read(stranger, id, 0, now); err == nil || cursors.Delete(stranger, id, now) == nil {
			t.Errorf("%v reached the cursor", stranger)
		}
	}
	for ; err == nil && page.Cursor != 0; pages++ {
		now = now.Add(time.Second) // each read restarts the idle time
		page, err = cursors.Read(owner, id, 2, now)
		rows = append(rows, page.Rows...)
	}
	if err != nil || pages != 3 || fmt.Sprint(rows) != fmt.Sprint(products) || cursors.Memory() != 0 || cursors.Delete(owner, id, now) == nil {
		t.Errorf("%d pages with %v, %d bytes left, %v", pages, rows, cursors.Memory(), err)
	}
}

func TestCursorLimits(t *testing.T) {
	var cursors Cursors
	now := time.Unix(0, 0)
	open := func(index int, rows []Row) (Page, error) {
		return cursors.Open(Owner{Index: fmt.Sprint(index)}, Result{Rows: slices.Clone(rows)}, CursorOptions{Count: 1, MaxIdle: time.Hour}, now)
	}
	refused := func(index int, rows []Row, want string) {
		if _, err := open(index, rows); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	refused(0, slices.Repeat([]Row{{{"a", String(strings.Repeat("x", 1<<20))}}}, 300), "bytes of memory")
	var last Page
	for i := range MaxCursors {
		last, _ = open(i/MaxCursorsPerIndex, products)
	}
	refused(0, products, "INDEX_CURSOR_LIMIT")
	refused(99, products, "Too many cursors")
	cursors.DropIndex("0")
	if ofIndex, total := cursors.Count("0"); ofIndex != 0 || total != MaxCursors-MaxCursorsPerIndex {
		t.Errorf("%d and %d cursors after dropping an index", ofIndex, total)
	}
	now = now.Add(MaxCursorIdle + 1)
	if _, err := cursors.Read(Owner{Index: "7"}, last.Cursor, 0, now); err == nil {
		t.Error("read an expired cursor")
	}
	if cursors.Expire(now); cursors.Memory() != 0 {
		t.Errorf("%d bytes after expiry", cursors.Memory())
	}
}

// FuzzPipeline takes its input as a command line and as an expression. Neither may panic or leave a missing value.
func FuzzPipeline(f *testing.F) {
	for _, c := range slices.Concat(pipelines, expressions) {
		if len(c[0]) < 200 {
			f.Add(c[0])
		}
	}
	f.Fuzz(func(t *testing.T, input string) {
		line, _ := resp.SplitArgs([]byte(input))
		for _, args := range [][][]byte{line, apply(input)} {
			plan, err := compile(args)
			if err != nil {
				continue
			}
			plan.maxMemory = 1 << 20
			result, _ := runOn(t.Context(), plan, products)
			for _, row := range result.Rows {
				if result.Total < len(result.Rows) || slices.ContainsFunc(row, func(f Field) bool { return f.Value.kind == KindMissing }) {
					t.Fatalf("%q gave %v", args, result)
				}
			}
		}
	})
}
