package script

import (
	"github.com/redoubtdb/redoubt/data/lua"
	"github.com/redoubtdb/redoubt/data/lua/stdlib"
)

// openGlobals returns the read-only globals of scripts or functions.
func (in *Interpreter) openGlobals(l *lua.Thread, forScripts bool) *lua.Table {
	redis := in.openRedis(l, forScripts)
	g := l.NewTable(0, 128) // sparse, so that few names share a chain
	stdlib.Open(l, in.vm, g)
	stdlib.Register(l, g, stdlib.Entry{Name: "pcall", Func: pcall})
	setField(l, g, "os", stdlib.NewLibrary(l, stdlib.Entry{Name: "clock", Func: osClock}).Value())
	setField(l, g, "cjson", newJSON(l, &in.json).Value())
	setField(l, g, "cmsgpack", openMsgpack(l).Value())
	setField(l, g, "struct", openStruct(l).Value())
	setField(l, g, "bit", openBit(l).Value())
	setField(l, g, "redis", redis.Value())
	setField(l, g, "server", redis.Value())
	if forScripts { // functions get these as arguments
		g.Set(l, keyKeys, lua.False)
		g.Set(l, keyArgv, lua.False)
	}
	rejectUnknown(l, g)
	seal(g)
	seal(in.vm.StringMetatable)
	return g
}

func setField(l *lua.Thread, t *lua.Table, name string, v lua.Value) { t.Set(l, lua.String(name), v) }

// seal makes a table read-only, with all tables that it leads to.
func seal(t *lua.Table) {
	if t == nil || t.ReadOnly {
		return
	}
	t.ReadOnly = true
	seal(t.Metatable())
	for _, v, at := t.Entry(0); at != 0; _, v, at = t.Entry(at) {
		seal(v.Table())
	}
}

// rejectUnknown makes it an error to read a field that a table does not have.
func rejectUnknown(l *lua.Thread, t *lua.Table) {
	t.SetMetatable(stdlib.NewLibrary(l, stdlib.Entry{Name: "__index", Func: func(l *lua.Thread) int {
		switch {
		case l.Top() != 2:
			l.Errorf("Wrong number of arguments to luaProtectedTableError")
		case !l.Arg(2).IsText():
			l.Errorf("Second argument to luaProtectedTableError must be a string or number")
		}
		l.Errorf("Script attempted to access nonexistent global variable '%s'", lua.CString(l.Arg(2).Text()))
		return 0
	}}))
}

// osClock counts seconds as they pass. Scripts measure themselves by it, and the CPU time that C
// reports would be that of all threads here.
func osClock(l *lua.Thread) int { return l.Return(lua.Number(clock().Seconds())) }

// pcall is Redis's. For an error table it returns the text in the field err, as scripts knew it before
// Redis 7. If that is no text, it returns the field as a third result.
func pcall(l *lua.Thread) int {
	if l.Top() == 0 {
		l.Push(lua.True) // Redis does not check for a function, and calls its own first result
	}
	n := stdlib.PCall(l)
	results := l.Args()[l.Top()-n:]
	if results[0].Truthy() || results[1].Table() == nil {
		return n
	}
	err := results[1]
	message := l.Index(err, keyErr)
	if message.IsText() {
		return l.Return(lua.False, message)
	}
	return l.Return(lua.False, err, message)
}
