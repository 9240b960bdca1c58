package script

import (
	"math"

	"github.com/redoubtdb/redoubt/data/lua"
)

// jsonWriter writes one value as JSON.
type jsonWriter struct {
	l   *lua.Thread
	cfg *jsonConfig
	lua.Buffer
}

func jsonEncode(l *lua.Thread, cfg *jsonConfig) int {
	if l.Top() != 1 {
		l.ArgError(1, "expected 1 argument")
	}
	w := jsonWriter{l, cfg, l.NewBuffer()}
	w.value(l.Arg(1), 0)
	return l.Return(w.Value())
}

func (w *jsonWriter) refuse(v lua.Value, why string) {
	w.l.Errorf("Cannot serialise %v: %s", v.Type(), why)
}

func (w *jsonWriter) value(v lua.Value, depth int) {
	switch w.l.Work(4); v.Type() {
	case lua.TypeString:
		w.string(v.Str())
	case lua.TypeNumber:
		w.number(v)
	case lua.TypeBoolean:
		if v.Truthy() {
			w.Write("true")
		} else {
			w.Write("false")
		}
	case lua.TypeNil, lua.TypeUserdata:
		w.Write("null")
	case lua.TypeTable:
		w.table(v.Table(), depth+1)
	default:
		w.refuse(v, "type not supported")
	}
}

func (w *jsonWriter) number(v lua.Value) {
	f := v.Float()
	if math.IsInf(f, 0) || math.IsNaN(f) {
		switch {
		case w.cfg.encodeInvalid == 0:
			w.refuse(v, "must not be NaN or Inf")
		case w.cfg.encodeInvalid == 2:
			w.Write("null")
			return
		case math.IsNaN(f):
			w.Write("nan")
			return
		}
	}
	w.Grow(numberRoom)
	w.B = lua.AppendNumber(w.B, f, w.cfg.precision)
}

// jsonEscapes has the text for each byte that a string cannot hold as it is.
var jsonEscapes = func() (escapes [256]string) {
	const hex = "0123456789abcdef"
	for c := range byte(' ') {
		escapes[c] = `\u00` + string([]byte{hex[c>>4], hex[c&15]})
	}
	escapes[127] = `\u007f`
	for i, c := range []byte("\"\\/\b\t\n\f\r") {
		escapes[c] = `\` + `"\/btnfr`[i:i+1]
	}
	return escapes
}()

func (w *jsonWriter) string(s string) {
	w.l.Work(len(s) / 2)
	w.Add('"')
	plain := 0
	for i := range len(s) {
		if escape := jsonEscapes[s[i]]; escape != "" {
			w.Write(s[plain:i])
			w.Write(escape)
			plain = i + 1
		}
	}
	w.Write(s[plain:])
	w.Add('"')
}

func (w *jsonWriter) table(t *lua.Table, depth int) {
	if depth > min(w.cfg.encodeDepth, maxJSONDepth) {
		w.l.Errorf("Cannot serialise, excessive nesting (%d)", depth)
	}
	w.l.Work(t.Slots())
	if meta := t.Metatable(); meta != nil && meta.Get(keyIsArray).Truthy() {
		w.array(t, t.Len(), depth)
	} else if n := w.arrayLength(t); n > 0 {
		w.array(t, n, depth)
	} else {
		w.object(t, depth)
	}
}

// arrayLength is the largest key of an array, or negative if the table is none.
func (w *jsonWriter) arrayLength(t *lua.Table) int {
	most, items := 0, 0
	for k, _, at := t.Entry(0); at != 0; k, _, at = t.Entry(at) {
		if !k.IsNumber() || k.Float() < 1 || k.Float() != math.Floor(k.Float()) {
			return -1
		}
		switch items++; {
		case k.Float() > math.MaxInt32:
			// cjson's int overflows on x86-64, so a table with only such keys is an object.
			most = math.MinInt32
		case int(k.Float()) > most:
			most = int(k.Float())
		}
	}
	if w.cfg.sparseRatio > 0 && most > items*w.cfg.sparseRatio && most > w.cfg.sparseSafe {
		if !w.cfg.sparseConvert {
			w.refuse(t.Value(), "excessively sparse array")
		}
		return -1
	}
	return most
}

func (w *jsonWriter) array(t *lua.Table, n, depth int) {
	w.Add('[')
	for i := 1; i <= n; i++ {
		if i > 1 {
			w.Add(',')
		}
		w.value(t.GetInt(i), depth)
	}
	w.Add(']')
}

func (w *jsonWriter) object(t *lua.Table, depth int) {
	w.Add('{')
	start := len(w.B)
	for k, v, at := t.Entry(0); at != 0; k, v, at = t.Entry(at) {
		if len(w.B) > start {
			w.Add(',')
		}
		switch {
		case k.IsString():
			w.string(k.Str())
		case k.IsNumber():
			w.Add('"')
			w.number(k)
			w.Add('"')
		default:
			w.refuse(k, "table key must be a number or string")
		}
		w.Add(':')
		w.value(v, depth)
	}
	w.Add('}')
}
