package script

import (
	"bytes"
	"math"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/data/libm"
	"github.com/redoubtdb/redoubt/data/lua"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// The fields by which a table stands for a reply that is no Lua type.
var (
	keyErr, keyOK, keyDouble, keyBigNumber = lua.Key("err"), lua.Key("ok"), lua.Key("double"), lua.Key("big_number")
	keyVerbatim, keyFormat, keyString      = lua.Key("verbatim_string"), lua.Key("format"), lua.Key("string")
	keyMap, keySet                         = lua.Key("map"), lua.Key("set")
	// keyCounted marks an error that was counted in the statistics when its command ran.
	keyCounted = lua.Key("ignore_error_stats_update")
)

const (
	// maxReplyDepth is how deep a table may be nested that becomes a reply.
	maxReplyDepth = 7995
	// entryDepth is what a map or set counts for.
	entryDepth = 3
)

// replyWriter writes what a script has returned.
type replyWriter struct {
	l       *lua.Thread
	out     *resp.Writer
	resp3   bool // the script has chosen that version
	end     int  // of out.B, beyond which the reply is larger than what a script may hold
	counted bool
}

func (w *replyWriter) value(v lua.Value, depth int) {
	if w.l.Work(10); len(w.out.B) > w.end {
		w.l.Raise(lua.String(lua.ErrMemory))
	}
	switch {
	case depth >= maxReplyDepth:
		w.out.Error("ERR reached lua stack limit")
	case v.IsString():
		w.l.Work(len(v.Str()) / 8)
		w.out.BulkString(v.Str())
	case v.IsNumber():
		w.out.Int(lua.ToInt64(v.Float()))
	case v.Table() != nil:
		if !w.special(v.Table(), depth) {
			w.array(v.Table(), depth)
		}
	case v.Type() == lua.TypeBoolean && w.resp3:
		w.out.Bool(v.Truthy())
	case v == lua.True:
		w.out.Int(1)
	default:
		w.out.Null()
	}
}

// special writes a table that stands for a reply by the name of its field, if it is one.
func (w *replyWriter) special(t *lua.Table, depth int) bool {
	if t.Slots() == len(t.Array()) {
		return false
	}
	if s := t.Get(keyErr); s.IsString() {
		w.out.Error(lua.CString(s.Str()))
		w.counted = w.counted || depth == 0 && t.Get(keyCounted) == lua.True
		return true
	}
	if s := t.Get(keyOK); s.IsString() {
		w.out.SimpleString(lua.CString(s.Str()))
		return true
	}
	if n := t.Get(keyDouble); n.IsNumber() {
		w.out.Double(n.Float())
		return true
	}
	if s := t.Get(keyBigNumber); s.IsString() {
		w.out.BigNumber(lineEnds.Replace(s.Str()))
		return true
	}
	if v := t.Get(keyVerbatim).Table(); v != nil {
		if format, text := v.Get(keyFormat), v.Get(keyString); format.IsString() && text.IsString() {
			w.out.Verbatim((format.Str() + "   ")[:3], text.Str())
			return true
		}
	}
	if m := t.Get(keyMap).Table(); m != nil {
		w.out.Map(countEntries(w.l, m))
		for k, v, at := m.Entry(0); at != 0; k, v, at = m.Entry(at) {
			w.value(k, depth+entryDepth)
			w.value(v, depth+entryDepth)
		}
		return true
	}
	if m := t.Get(keySet).Table(); m != nil {
		w.out.Set(countEntries(w.l, m))
		for k, _, at := m.Entry(0); at != 0; k, _, at = m.Entry(at) {
			w.value(k, depth+entryDepth)
		}
		return true
	}
	return false
}

func countEntries(l *lua.Thread, t *lua.Table) (n int) {
	l.Work(t.Slots())
	for _, _, at := t.Entry(0); at != 0; _, _, at = t.Entry(at) {
		n++
	}
	return n
}

// array writes the elements up to the first nil.
func (w *replyWriter) array(t *lua.Table, depth int) {
	n := 0
	for !t.GetInt(n + 1).IsNil() {
		n++
	}
	w.l.Work(n)
	w.out.Array(n)
	for i := 1; i <= n; i++ {
		w.value(t.GetInt(i), depth+1)
	}
}

var lineEnds = strings.NewReplacer("\r", " ", "\n", " ")

// readReply makes Lua's value of a command's reply, which is well-formed.
func readReply(l *lua.Thread, b []byte) lua.Value {
	r := replyReader{l: l, rest: b}
	l.BeginBuild()
	v := r.value()
	l.EndBuild()
	return v
}

type replyReader struct {
	l    *lua.Thread
	rest []byte
}

func (r *replyReader) line() (kind byte, text []byte) {
	end := bytes.IndexByte(r.rest, '\r')
	kind, text, r.rest = r.rest[0], r.rest[1:end], r.rest[end+2:]
	return kind, text
}

func (r *replyReader) bulk(n int) []byte {
	b := r.rest[:n]
	r.rest = r.rest[n+2:]
	return b
}

func (r *replyReader) value() lua.Value {
	l := r.l
	l.Work(10)
	kind, text := r.line()
	switch kind {
	case ':':
		i, _ := resp.ParseInt(text)
		return lua.Number(float64(i))
	case '+':
		return field(l, keyOK, l.NewName(string(text))).Value()
	case '-':
		t := errorTable(l, "-"+string(text))
		t.Set(l, keyCounted, lua.True)
		return t.Value()
	case '_':
		return lua.Nil
	case '#':
		return lua.Bool(text[0] == 't')
	case ',':
		return field(l, keyDouble, lua.Number(parseFloat(string(text)))).Value()
	case '(':
		return field(l, keyBigNumber, l.NewStringFrom(text)).Value()
	}
	n, _ := resp.ParseInt(text)
	if n < 0 {
		return lua.False
	}
	return r.counted(kind, int(n))
}

// counted reads a reply whose first line has a length.
func (r *replyReader) counted(kind byte, n int) lua.Value {
	l := r.l
	switch kind {
	case '$':
		return l.NewStringFrom(r.bulk(n))
	case '=':
		b := r.bulk(n)
		v := field(l, keyString, l.NewStringFrom(b[4:]))
		v.Set(l, keyFormat, l.NewStringFrom(b[:3]))
		return field(l, keyVerbatim, v.Value()).Value()
	case '%':
		return field(l, keyMap, r.entries(n, true)).Value()
	case '~':
		return field(l, keySet, r.entries(n, false)).Value()
	case '|': // attributes are not shown to scripts
		for range 2 * n {
			r.value()
		}
		return r.value()
	}
	t := l.NewTable(n, 0)
	for i := range n {
		t.Array()[i] = r.value()
	}
	return t.Value()
}

func parseFloat(s string) float64 {
	f, err := strconv.ParseFloat(s, 64)
	if err != nil && f == 0 {
		return libm.NaN
	}
	return f
}

// entries reads a map's, or a set's, whose values are true.
func (r *replyReader) entries(n int, values bool) lua.Value {
	t := r.l.NewTable(0, n)
	for range n {
		key, value := r.value(), lua.True
		if values {
			value = r.value()
		}
		if !key.IsNil() && !(key.IsNumber() && math.IsNaN(key.Float())) { // those cannot be keys
			t.Set(r.l, key, value)
		}
	}
	return t.Value()
}

// field is a table with one field, as replies that are no Lua type are shown.
func field(l *lua.Thread, name, v lua.Value) *lua.Table {
	t := l.NewTable(0, 1)
	t.Set(l, name, v)
	return t
}

// errorTable is how an error is shown to scripts. "-CODE text" keeps its code, other text gets
// ERR.
func errorTable(l *lua.Thread, text string) *lua.Table {
	code, msg := "ERR", text
	if rest, coded := strings.CutPrefix(text, "-"); coded {
		if c, m, two := strings.Cut(rest, " "); two {
			code, msg = c, m
		} else {
			msg = rest
		}
	}
	return field(l, keyErr, l.NewString(code+" "+strings.Trim(msg, "\r\n")))
}
