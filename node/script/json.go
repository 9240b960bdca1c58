package script

import (
	"math"
	"strconv"

	"github.com/redoubtdb/redoubt/data/lua"
)

// jsonConfig is what a script can set of cjson. It holds for that script alone.
type jsonConfig struct {
	sparseConvert bool
	sparseRatio   int
	sparseSafe    int
	encodeDepth   int
	decodeDepth   int
	encodeInvalid int // 0: refused, 1: written, 2: written as null
	decodeInvalid bool
	precision     int
	keepBuffer    bool
	markArrays    bool // decoded arrays get a metatable with keyIsArray
}

var defaultJSON = jsonConfig{
	sparseRatio: 2, sparseSafe: 10, encodeDepth: 1000, decodeDepth: 1000, decodeInvalid: true, precision: 14, keepBuffer: true,
}

// maxJSONDepth bounds the depths that a script can set.
const maxJSONDepth = 4000

// newJSON makes the library cjson for a configuration.
func newJSON(l *lua.Thread, cfg *jsonConfig) *lua.Table {
	t := l.NewTable(0, 16)
	add := func(name string, fn lua.Func) { setField(l, t, name, l.NewNative(fn)) }
	add("encode", func(l *lua.Thread) int { return jsonEncode(l, cfg) })
	add("decode", func(l *lua.Thread) int { return jsonDecode(l, cfg) })
	add("new", func(l *lua.Thread) int {
		own := defaultJSON
		return l.Return(newJSON(l, &own).Value())
	})
	add("encode_sparse_array", func(l *lua.Thread) int {
		mostArguments(l, 3)
		return setSwitch(l, 1, &cfg.sparseConvert) + setWithin(l, 2, &cfg.sparseRatio, 0, math.MaxInt32) +
			setWithin(l, 3, &cfg.sparseSafe, 0, math.MaxInt32)
	})
	setter := func(name string, set lua.Func) {
		add(name, func(l *lua.Thread) int { mostArguments(l, 1); return set(l) })
	}
	setter("encode_max_depth", func(l *lua.Thread) int { return setWithin(l, 1, &cfg.encodeDepth, 1, math.MaxInt32) })
	setter("decode_max_depth", func(l *lua.Thread) int { return setWithin(l, 1, &cfg.decodeDepth, 1, math.MaxInt32) })
	setter("encode_number_precision", func(l *lua.Thread) int { return setWithin(l, 1, &cfg.precision, 1, 14) })
	setter("encode_keep_buffer", func(l *lua.Thread) int { return setSwitch(l, 1, &cfg.keepBuffer) })
	setter("encode_invalid_numbers", func(l *lua.Thread) int { return setInvalidNumbers(l, &cfg.encodeInvalid) })
	setter("decode_invalid_numbers", func(l *lua.Thread) int { return setSwitch(l, 1, &cfg.decodeInvalid) })
	setter("decode_array_with_array_mt", func(l *lua.Thread) int { return setSwitch(l, 1, &cfg.markArrays) })
	setField(l, t, "null", lua.Null)
	setField(l, t, "_NAME", lua.String("cjson"))
	setField(l, t, "_VERSION", lua.String("2.1.0"))
	return t
}

// keyIsArray is the field of a metatable that makes its tables arrays, even if they are empty.
var keyIsArray = lua.Key("__is_cjson_array")

func mostArguments(l *lua.Thread, n int) {
	if l.Top() > n {
		l.ArgError(n+1, "found too many arguments")
	}
	l.SetTop(n) // what is pushed comes behind
}

// setWithin changes a number if argument n is there, and pushes it.
func setWithin(l *lua.Thread, n int, at *int, lo, hi int) int {
	if !l.Arg(n).IsNil() {
		v := l.CheckInt(n)
		if v < lo || v > hi {
			l.ArgError(1, "expected integer between "+strconv.Itoa(lo)+" and "+strconv.Itoa(hi))
		}
		*at = v
	}
	l.Push(lua.Int(*at))
	return 1
}

// setSwitch changes a switch if argument n is there, and pushes it.
func setSwitch(l *lua.Thread, n int, at *bool) int {
	switch v := l.Arg(n); v.Type() {
	case lua.TypeNil:
	case lua.TypeBoolean:
		*at = v.Truthy()
	default:
		*at = option(l, n, "off", "on") == 1
	}
	l.Push(lua.Bool(*at))
	return 1
}

func option(l *lua.Thread, n int, names ...string) int {
	s := l.CheckString(n)
	for i, name := range names {
		if s == name {
			return i
		}
	}
	l.ArgError(n, "invalid option '"+s+"'")
	return 0
}

func setInvalidNumbers(l *lua.Thread, at *int) int {
	switch v := l.Arg(1); v.Type() {
	case lua.TypeNil:
	case lua.TypeBoolean:
		*at = 0
		if v.Truthy() {
			*at = 1
		}
	default:
		*at = option(l, 1, "off", "on", "null")
	}
	if *at == 2 {
		return l.Return(lua.String("null"))
	}
	return l.Return(lua.Bool(*at == 1))
}
