package stdlib

import (
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/lua"
)

func openString(l *lua.Thread) *lua.Table {
	t := NewLibrary(l, []Entry{
		{"byte", stringByte}, {"char", stringChar}, {"dump", dump},
		{"find", func(l *lua.Thread) int { return search(l, true) }},
		{"format", format}, {"gfind", gmatch}, {"gmatch", gmatch}, {"gsub", gsub},
		{"len", func(l *lua.Thread) int { return l.Return(lua.Int(len(l.CheckString(1)))) }},
		{"lower", func(l *lua.Thread) int { return changeCase(l, 'A', 'Z') }},
		{"match", func(l *lua.Thread) int { return search(l, false) }},
		{"rep", rep}, {"reverse", reverse}, {"sub", sub},
		{"upper", func(l *lua.Thread) int { return changeCase(l, 'a', 'z') }},
	}...)
	t.Set(l, lua.String("gfind"), t.Get(lua.String("gmatch")))
	return t
}

// position is where an index counted from 1, or from the end when negative, is in n bytes.
func position(i, n int) int {
	if i < 0 {
		i = max(i+n+1, 0)
	}
	return i
}

// slice is the bytes from to to of s, counted from 1, as far as it has them.
func slice(s string, from, to int) string {
	if from, to = max(from, 1), min(to, len(s)); from > to {
		return ""
	}
	return s[from-1 : to]
}

func sub(l *lua.Thread) int {
	s := l.CheckString(1)
	return l.Return(l.NewString(slice(s, position(l.CheckInteger(2), len(s)), position(l.OptInteger(3, -1), len(s)))))
}

func stringByte(l *lua.Thread) int {
	s := l.CheckString(1)
	from := position(l.OptInteger(2, 1), len(s))
	s = slice(s, from, position(l.OptInteger(3, from), len(s)))
	if !l.HasRoom(len(s)) {
		l.Errorf("stack overflow (string slice too long)")
	}
	l.Work(len(s))
	for i := range len(s) {
		l.Push(lua.Int(int(s[i])))
	}
	return len(s)
}

func stringChar(l *lua.Thread) int {
	b := l.NewBuffer()
	for i := 1; i <= l.Top(); i++ {
		c := l.CheckInt(i)
		if c < 0 || c > 255 {
			l.ArgError(i, "invalid value")
		}
		b.Add(byte(c))
	}
	return l.Return(b.Value())
}

// dump returns only the signature of bytecode, which nothing here can load.
func dump(l *lua.Thread) int {
	if l.CheckFunction(1).Function().IsNative() {
		l.Errorf("unable to dump given function")
	}
	return l.Return(lua.String("\x1bLua"))
}

// changeCase flips the case of the letters from low to high. Other bytes are no letters in C's locale.
func changeCase(l *lua.Thread, low, high byte) int {
	s, b := l.CheckString(1), l.NewBuffer()
	b.Write(s)
	for i, c := range b.B {
		if c >= low && c <= high {
			b.B[i] = c ^ 0x20
		}
	}
	return l.Return(b.Value())
}

func reverse(l *lua.Thread) int {
	s, b := l.CheckString(1), l.NewBuffer()
	b.Write(s)
	slices.Reverse(b.B)
	return l.Return(b.Value())
}

func rep(l *lua.Thread) int {
	s, n := l.CheckString(1), max(0, l.CheckInt(2))
	if n == 1 {
		return l.Return(l.NewString(s))
	}
	l.Alloc(len(s) * n)
	return l.Return(lua.String(strings.Repeat(s, n)))
}
