package stdlib

import (
	"fmt"
	"math"
	"strings"

	"github.com/redoubtdb/redoubt/data/lua"
)

func openBase(l *lua.Thread, globals *lua.Table) {
	globals.Set(l, lua.String("_G"), globals.Value())
	globals.Set(l, lua.String("_VERSION"), lua.String("Lua 5.1"))
	globals.Set(l, lua.String("next"), next)
	Register(l, globals, []Entry{
		{"assert", assert}, {"collectgarbage", collectGarbage}, {"error", raise},
		{"gcinfo", func(l *lua.Thread) int { return l.Return(lua.Int(l.Held()>>10 + 1)) }},
		{"getmetatable", getMetatable},
		{"ipairs", func(l *lua.Thread) int { return l.Return(lua.NextIndex, l.CheckTable(1).Value(), lua.Int(0)) }},
		{"load", func(l *lua.Thread) int { return load(l, globals) }},
		{"loadstring", func(l *lua.Thread) int { return loadString(l, globals) }},
		{"pairs", func(l *lua.Thread) int { return l.Return(lua.Next, l.CheckTable(1).Value(), lua.Nil) }},
		{"pcall", PCall}, {"rawequal", rawEqual}, {"rawget", rawGet}, {"rawset", rawSet}, {"select", selectArguments},
		{"setmetatable", setMetatable}, {"tonumber", toNumber},
		{"tostring", func(l *lua.Thread) int { return l.Return(ToString(l, l.CheckAny(1))) }},
		{"type", func(l *lua.Thread) int { return l.Return(typeNames[l.CheckAny(1).Type()]) }},
		{"unpack", unpack}, {"xpcall", xpcall},
	}...)
}

// next is a function of its own: in Lua 5.1, pairs does not return the global one.
var next = lua.Native(lua.NextFunc)

var typeNames = func() (names [lua.TypeNumber + 1]lua.Value) {
	for t := range names {
		names[t] = lua.Key(lua.Type(t).String())
	}
	return names
}()

var keyMetatable, keyToString = lua.Key("__metatable"), lua.Key("__tostring")

// metaField returns a field of a value's metatable, or nil.
func metaField(l *lua.Thread, v, key lua.Value) lua.Value {
	if meta := l.Metatable(v); meta != nil {
		return meta.Get(key)
	}
	return lua.Nil
}

func assert(l *lua.Thread) int {
	if !l.CheckAny(1).Truthy() {
		l.Errorf("%s", lua.CString(l.OptString(2, "assertion failed!")))
	}
	return l.Top()
}

func raise(l *lua.Thread) int {
	err, level := l.Arg(1), l.OptInt(2, 1)
	if err.IsText() && level > 0 {
		err = prefixed(l, l.Where(level), err)
	}
	l.Raise(err)
	return 0
}

// prefixed joins a string and a text.
func prefixed(l *lua.Thread, prefix string, text lua.Value) lua.Value {
	b := l.NewBuffer()
	b.Write(prefix)
	b.WriteText(text)
	return b.Value()
}

// collectGarbage frees nothing, as Go's collector decides when, but it updates the count.
func collectGarbage(l *lua.Thread) int {
	option := lua.CString(l.OptString(1, "collect"))
	switch option {
	case "count":
		return l.Return(lua.Number(float64(l.Held()) / 1024))
	case "collect":
		l.Collect()
	case "step":
		return l.Return(lua.True)
	case "setpause", "setstepmul":
		return l.Return(lua.Int(200)) // the default of each
	case "stop", "restart":
	default:
		l.ArgError(1, "invalid option '"+option+"'")
	}
	return l.Return(lua.Int(0))
}

func getMetatable(l *lua.Thread) int {
	meta := l.Metatable(l.CheckAny(1))
	if meta == nil {
		return l.Return(lua.Nil)
	}
	if shown := meta.Get(keyMetatable); !shown.IsNil() {
		return l.Return(shown)
	}
	return l.Return(meta.Value())
}

func setMetatable(l *lua.Thread) int {
	t, meta := l.CheckTable(1), l.Arg(2)
	if l.Top() < 2 || !meta.IsNil() && meta.Table() == nil {
		l.ArgError(2, "nil or table expected")
	}
	if !metaField(l, t.Value(), keyMetatable).IsNil() {
		l.Errorf("cannot change a protected metatable")
	}
	l.CheckWritable(t)
	t.SetMetatable(meta.Table())
	return l.Return(t.Value())
}

// countString counts the work of hashing or comparing a value.
func countString(l *lua.Thread, v lua.Value) lua.Value {
	if v.IsString() {
		l.Work(len(v.Str()))
	}
	return v
}

func rawEqual(l *lua.Thread) int {
	return l.Return(lua.Bool(lua.RawEqual(countString(l, l.CheckAny(1)), l.CheckAny(2))))
}

func rawGet(l *lua.Thread) int { return l.Return(l.CheckTable(1).Get(countString(l, l.CheckAny(2)))) }

func rawSet(l *lua.Thread) int {
	t := l.CheckTable(1)
	t.Set(l, l.CheckAny(2), l.CheckAny(3))
	return l.Return(t.Value())
}

func selectArguments(l *lua.Thread) int {
	n := l.Top()
	if v := l.Arg(1); v.IsString() && strings.HasPrefix(v.Str(), "#") {
		return l.Return(lua.Int(n - 1))
	}
	i := l.CheckInt(1)
	if i < 0 {
		i += n
	}
	if i = min(i, n); i < 1 {
		l.ArgError(1, "index out of range")
	}
	return n - i
}

func toNumber(l *lua.Thread) int {
	var f float64
	var ok bool
	if base := l.OptInt(2, 10); base == 10 {
		f, ok = l.ToNumber(l.CheckAny(1))
	} else {
		s := l.CheckString(1)
		if base < 2 || base > 36 {
			l.ArgError(2, "base out of range")
		}
		l.Work(len(s))
		f, ok = parseUnsigned(strings.Trim(lua.CString(s), lua.Space), uint64(base))
	}
	if !ok {
		return l.Return(lua.Nil)
	}
	return l.Return(lua.Number(f))
}

// parseUnsigned reads all of s as C's strtoul does: a negative number wraps around, and one that is
// too large becomes the largest.
func parseUnsigned(s string, base uint64) (float64, bool) {
	s, negative := strings.CutPrefix(s, "-")
	if !negative {
		s = strings.TrimPrefix(s, "+")
	}
	if base == 16 && len(s) > 2 && s[0] == '0' && s[1]|0x20 == 'x' {
		s = s[2:]
	}
	var n uint64
	overflow := false
	for _, c := range []byte(s) {
		digit := base
		if isDigit(c) {
			digit = uint64(c - '0')
		} else if isAlpha(c) {
			digit = uint64(c|0x20-'a') + 10
		}
		if digit >= base {
			return 0, false
		}
		overflow = overflow || n > (math.MaxUint64-digit)/base
		n = n*base + digit
	}
	switch {
	case overflow:
		n = math.MaxUint64
	case negative:
		n = -n
	}
	return float64(n), s != ""
}

// ToString is the function tostring. A __tostring handler may return any value.
func ToString(l *lua.Thread, v lua.Value) lua.Value {
	if handler := metaField(l, v, keyToString); !handler.IsNil() {
		return l.Call1(handler, v)
	}
	switch v.Type() {
	case lua.TypeString:
		return v
	case lua.TypeNumber:
		return prefixed(l, "", v)
	case lua.TypeNil:
		return lua.String("nil")
	case lua.TypeBoolean:
		if v.Truthy() {
			return lua.String("true")
		}
		return lua.String("false")
	case lua.TypeUserdata:
		return lua.String("userdata: (nil)")
	}
	return l.NewString(fmt.Sprintf("%v: %#x", v.Type(), v.Address()))
}

func unpack(l *lua.Thread) int {
	t := l.CheckTable(1)
	from := l.OptInt(2, 1)
	to := l.OptInt(3, t.Len())
	n := max(0, to-from+1)
	if n > 0 && !l.HasRoom(n) {
		l.Errorf("too many results to unpack")
	}
	l.Work(n)
	for i := from; i <= to; i++ {
		l.Push(t.GetInt(i))
	}
	return n
}

// PCall is the function pcall. After an error, its value is on top of the stack.
func PCall(l *lua.Thread) int {
	l.CheckAny(1)
	l.Push(lua.Nil)
	args := l.Args()
	copy(args[1:], args)
	args[0] = lua.True
	if err := l.PCall(len(args)-2, lua.MultipleResults, nil); err != nil {
		return l.Return(lua.False, err.Value)
	}
	return l.Top()
}

func xpcall(l *lua.Thread) int {
	handler := l.CheckAny(2)
	l.SetTop(2)
	l.Push(lua.True)
	l.Push(l.Arg(1))
	err := l.PCall(0, lua.MultipleResults, func(err *lua.Error) {
		switch {
		case !err.Handleable():
		case handler.Function() == nil:
			err.Value = lua.String("error in error handling")
		default:
			err.Value = l.Call1(handler, err.Value)
		}
	})
	if err != nil {
		return l.Return(lua.False, err.Value)
	}
	return l.Top() - 2
}

func loadString(l *lua.Thread, globals *lua.Table) int {
	source := l.CheckString(1)
	return loadChunk(l, func() string { return source }, l.OptString(2, source), globals)
}

// load reads a chunk piece by piece from a function.
func load(l *lua.Thread, globals *lua.Table) int {
	name, reader := l.OptString(2, "=(load)"), l.CheckFunction(1)
	return loadChunk(l, func() string {
		b := l.NewBuffer()
		for {
			piece := l.Call1(reader)
			if !piece.IsNil() && !piece.IsText() {
				l.Errorf("reader function must return a string")
			}
			if piece.Text() == "" {
				return b.Value().Str()
			}
			b.WriteText(piece)
		}
	}, name, globals)
}

// loadChunk returns the function of a source, or nil and any error that reading or compiling it has.
func loadChunk(l *lua.Thread, read func() string, name string, globals *lua.Table) int {
	if err := l.Try(func() {
		proto, err := l.Compile(read(), name)
		if err != nil {
			l.Raise(l.NewString(err.Error()))
		}
		l.Push(l.NewClosure(proto, globals))
	}); err != nil {
		return l.Return(lua.Nil, err.Value)
	}
	return 1
}
