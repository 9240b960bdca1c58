package script

import (
	"math"
	"math/bits"

	"github.com/redoubtdb/redoubt/data/lua"
	"github.com/redoubtdb/redoubt/data/lua/stdlib"
)

// openBit returns LuaJIT's library bit: operations on 32 bits.
func openBit(l *lua.Thread) *lua.Table {
	return stdlib.NewLibrary(l, []stdlib.Entry{
		{Name: "tobit", Func: func(l *lua.Thread) int { return pushBits(l, bitArgument(l, 1)) }},
		{Name: "bnot", Func: func(l *lua.Thread) int { return pushBits(l, ^bitArgument(l, 1)) }},
		{Name: "bswap", Func: func(l *lua.Thread) int { return pushBits(l, bits.ReverseBytes32(bitArgument(l, 1))) }},
		{Name: "tohex", Func: bitToHex},
		{Name: "band", Func: bitOperator(func(a, b uint32) uint32 { return a & b })},
		{Name: "bor", Func: bitOperator(func(a, b uint32) uint32 { return a | b })},
		{Name: "bxor", Func: bitOperator(func(a, b uint32) uint32 { return a ^ b })},
		{Name: "lshift", Func: bitShift(func(b uint32, n int) uint32 { return b << n })},
		{Name: "rshift", Func: bitShift(func(b uint32, n int) uint32 { return b >> n })},
		{Name: "arshift", Func: bitShift(func(b uint32, n int) uint32 { return uint32(int32(b) >> n) })},
		{Name: "rol", Func: bitShift(bits.RotateLeft32)},
		{Name: "ror", Func: bitShift(func(b uint32, n int) uint32 { return bits.RotateLeft32(b, -n) })},
	}...)
}

// bitArgument is the low half of a number, rounded as the processor does when this is added.
func bitArgument(l *lua.Thread, n int) uint32 {
	const lowBits = 1<<52 + 1<<51
	return uint32(math.Float64bits(l.CheckNumber(n) + lowBits))
}

func pushBits(l *lua.Thread, b uint32) int { return l.Return(lua.Int(int(int32(b)))) }

func bitOperator(op func(a, b uint32) uint32) lua.Func {
	return func(l *lua.Thread) int {
		b := bitArgument(l, 1)
		for i := l.Top(); i > 1; i-- {
			b = op(b, bitArgument(l, i))
		}
		return pushBits(l, b)
	}
}

func bitShift(op func(b uint32, n int) uint32) lua.Func {
	return func(l *lua.Thread) int {
		return pushBits(l, op(bitArgument(l, 1), int(bitArgument(l, 2)&31)))
	}
}

// bitToHex writes the low digits, in capitals if their number is negative.
func bitToHex(l *lua.Thread) int {
	b, n, digits := bitArgument(l, 1), int32(8), "0123456789abcdef"
	if l.Top() > 1 {
		n = max(int32(bitArgument(l, 2)), -math.MaxInt32)
	}
	if n < 0 {
		n, digits = -n, "0123456789ABCDEF"
	}
	text := make([]byte, min(n, 8))
	for i := len(text) - 1; i >= 0; i-- {
		text[i] = digits[b&15]
		b >>= 4
	}
	return l.Return(l.NewStringFrom(text))
}
