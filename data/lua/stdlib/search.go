package stdlib

import (
	"strings"

	"github.com/redoubtdb/redoubt/data/lua"
)

// search is string.find or string.match.
func search(l *lua.Thread, find bool) int {
	s, pattern := l.CheckString(1), l.CheckString(2)
	start := min(max(position(l.OptInteger(3, 1), len(s))-1, 0), len(s))
	if l.Work(len(pattern)); find && (l.Arg(4).Truthy() || !strings.ContainsAny(lua.CString(pattern), "^$*+?.([%-")) {
		at := strings.Index(s[start:], pattern)
		if at < 0 {
			l.Work((len(s) - start) / 8)
			return l.Return(lua.Nil)
		}
		l.Work(at / 8)
		return l.Return(lua.Int(start+at+1), lua.Int(start+at+len(pattern)))
	}
	pattern, anchored := strings.CutPrefix(lua.CString(pattern), "^")
	m := matcher{l: l, src: s, pat: pattern}
	from, to := m.find(start, anchored)
	switch {
	case from < 0:
		return l.Return(lua.Nil)
	case find:
		return l.Return(lua.Int(from+1), lua.Int(to)) + m.pushCaptures(from, to, false)
	}
	return m.pushCaptures(from, to, true)
}

func gmatch(l *lua.Thread) int {
	s, pattern, next := l.CheckString(1), lua.CString(l.CheckString(2)), 0
	l.Work(len(pattern))
	return l.Return(l.NewNative(func(l *lua.Thread) int {
		m := matcher{l: l, src: s, pat: pattern}
		from, to := m.find(next, false)
		if from < 0 {
			return 0
		}
		if next = to; from == to {
			next++
		}
		return m.pushCaptures(from, to, true)
	}, l.Arg(1), l.Arg(2)))
}

func gsub(l *lua.Thread) int {
	src := l.CheckString(1)
	pattern, anchored := strings.CutPrefix(lua.CString(l.CheckString(2)), "^")
	with, most := l.Arg(3), l.OptInt(4, len(src)+1)
	if !with.IsText() && with.Function() == nil && with.Table() == nil {
		l.ArgError(3, "string/function/table expected")
	}
	l.Work(len(pattern))
	m, b := matcher{l: l, src: src, pat: pattern}, l.NewBuffer()
	n, copied := 0, 0
	for at := 0; n < most; {
		from, to := m.find(at, anchored)
		if from < 0 {
			break
		}
		b.Write(src[copied:from])
		m.replace(&b, from, to, with)
		if n, copied, at = n+1, to, max(to, from+1); anchored {
			break
		}
	}
	b.Write(src[copied:])
	return l.Return(b.Value(), lua.Int(n))
}

// replace writes what stands for the match from s to e.
func (m *matcher) replace(b *lua.Buffer, s, e int, with lua.Value) {
	l := m.l
	var v lua.Value
	switch with.Type() {
	case lua.TypeFunction:
		l.Push(with)
		l.Call(m.pushCaptures(s, e, true), 1)
		v = l.Pop()
	case lua.TypeTable:
		v = l.Index(with, m.capture(0, s, e))
	default:
		m.expand(b, s, e, with.Text())
		return
	}
	switch {
	case !v.Truthy():
		b.Write(m.src[s:e])
	case v.IsText():
		b.WriteText(v)
	default:
		l.Errorf("invalid replacement value (a %v)", v.Type())
	}
}

// expand writes a replacement in which %1 stands for a capture and %0 for the match.
func (m *matcher) expand(b *lua.Buffer, s, e int, with string) {
	for {
		m.l.Work(4)
		plain, rest, more := strings.Cut(with, "%")
		if b.Write(plain); !more {
			return
		}
		c := byte(0)
		if rest != "" {
			c, rest = rest[0], rest[1:]
		}
		switch {
		case !isDigit(c):
			b.Add(c)
		case c == '0':
			b.Write(m.src[s:e])
		default:
			b.WriteText(m.capture(int(c-'1'), s, e))
		}
		with = rest
	}
}
