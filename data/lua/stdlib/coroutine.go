package stdlib

import "github.com/redoubtdb/redoubt/data/lua"

func openCoroutine(l *lua.Thread) *lua.Table {
	return NewLibrary(l, []Entry{
		{"create", func(l *lua.Thread) int { return l.Return(newCoroutine(l).Value()) }},
		{"resume", resume}, {"running", running},
		{"status", func(l *lua.Thread) int { return l.Return(lua.String(checkCoroutine(l).Status().String())) }},
		{"wrap", wrap}, {"yield", (*lua.Thread).Yield},
	}...)
}

func newCoroutine(l *lua.Thread) *lua.Thread {
	if fn := l.Arg(1).Function(); fn == nil || fn.IsNative() {
		l.ArgError(1, "Lua function expected")
	}
	return l.NewCoroutine(l.Arg(1))
}

func checkCoroutine(l *lua.Thread) *lua.Thread {
	co := l.Arg(1).Thread()
	if co == nil {
		l.ArgError(1, "coroutine expected")
	}
	return co
}

func resume(l *lua.Thread) int {
	n, err := l.Resume(checkCoroutine(l), l.Top()-1)
	if err != nil {
		return l.Return(lua.False, err.Value)
	}
	l.Args()[0] = lua.True
	return n + 1
}

func running(l *lua.Thread) int {
	if l.IsMain() {
		return l.Return(lua.Nil)
	}
	return l.Return(l.Value())
}

func wrap(l *lua.Thread) int {
	co := newCoroutine(l)
	return l.Return(l.NewNative(func(l *lua.Thread) int {
		n, err := l.Resume(co, l.Top())
		switch {
		case err == nil:
		case err.Value.IsText():
			l.Raise(prefixed(l, l.Where(1), err.Value))
		default:
			l.Raise(err.Value)
		}
		return n
	}, co.Value()))
}
