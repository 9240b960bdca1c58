package script

import (
	"fmt"
	"time"

	lua "github.com/yuin/gopher-lua"
)

// open fills the globals. What is sealed there cannot be changed by scripts.
func (in *Interpreter) open() {
	l := in.state
	g := &lua.LTable{Metatable: lua.LNil}
	in.globals = g
	in.env = in.seal(g)

	g.RawSetString("_G", in.env)
	g.RawSetString("_VERSION", lua.LString("Lua 5.1"))
	in.functions(g, in.baseFunctions())
	for name, lib := range map[string]*lua.LTable{
		"redis": in.openRedis(), "string": in.openString(), "table": in.openTable(), "math": in.openMath(),
		"coroutine": in.openCoroutine(), "bit": in.library(bitFunctions), "struct": in.openStruct(),
		"cjson": in.openJSON(), "cmsgpack": in.openMsgpack(), "os": in.library(map[string]lua.LGFunction{"clock": osClock}),
	} {
		g.RawSetString(name, in.seal(lib))
	}
	missing := l.NewTable()
	missing.RawSetString("__index", l.NewFunction(missingGlobal))
	g.Metatable = missing
	l.Env = in.env
	l.G.Global = in.env
	in.openTypes()
}

var processBegan = time.Now()

// osClock counts seconds as they pass. Scripts measure themselves by it, and the processor time that C
// tells would be that of all threads here.
func osClock(l *lua.LState) int {
	l.Push(lua.LNumber(time.Since(processBegan).Seconds()))
	return 1
}

func missingGlobal(l *lua.LState) int {
	l.RaiseError(errNoGlobal, text0(l.Get(2)))
	return 0
}

const errNoGlobal = "Script attempted to access nonexistent global variable '%s'"

const errReadOnly = "Attempt to modify a readonly table"

// seal returns a table through which scripts read t and cannot change it.
func (in *Interpreter) seal(t *lua.LTable) *lua.LTable {
	mt := in.state.NewTable()
	mt.RawSetString("__index", t)
	mt.RawSetString("__newindex", in.state.NewFunction(func(l *lua.LState) int {
		l.RaiseError(errReadOnly)
		return 0
	}))
	sealed := &lua.LTable{Metatable: mt}
	in.sealed[sealed] = t
	return sealed
}

// unsealed is the table that scripts read through t.
func (in *Interpreter) unsealed(t *lua.LTable) *lua.LTable {
	if inner := in.sealed[t]; inner != nil {
		return inner
	}
	return t
}

// writable is argument n, a table that may be changed.
func (in *Interpreter) writable(l *lua.LState, n int) *lua.LTable {
	t := l.CheckTable(n)
	if in.sealed[t] != nil {
		l.Error(lua.LString(errReadOnly), 0)
	}
	return t
}

// readable is argument n, a table, sealed or not.
func (in *Interpreter) readable(l *lua.LState, n int) *lua.LTable {
	return in.unsealed(l.CheckTable(n))
}

func (in *Interpreter) functions(t *lua.LTable, all map[string]lua.LGFunction) {
	for name, f := range all {
		t.RawSetString(name, in.state.NewFunction(f))
	}
}

func (in *Interpreter) library(all map[string]lua.LGFunction) *lua.LTable {
	t := &lua.LTable{Metatable: lua.LNil}
	in.functions(t, all)
	return t
}

// openTypes gives values that are no tables the metatables that make the interpreter judge them
// as Lua does: its own reads "010" as eight.
func (in *Interpreter) openTypes() {
	l := in.state
	arithmetic := map[string]lua.LGFunction{}
	for event, op := range operators {
		arithmetic[event] = func(l *lua.LState) int {
			l.Push(lua.LNumber(op(operand(l, 1), operand(l, 2))))
			return 1
		}
	}
	arithmetic["__unm"] = func(l *lua.LState) int {
		l.Push(lua.LNumber(-operand(l, 1)))
		return 1
	}
	complain := func(what string) lua.LGFunction {
		return func(l *lua.LState) int {
			l.RaiseError("attempt to %s a %s value", what, l.Get(1).Type())
			return 0
		}
	}
	strings := in.library(arithmetic)
	strings.RawSetString("__index", in.unsealed(in.globals.RawGetString("string").(*lua.LTable)))
	l.SetMetatable(lua.LString(""), strings)
	for _, v := range []lua.LValue{lua.LNil, lua.LFalse, lua.LNumber(0), l.NewFunction(missingGlobal)} {
		mt := in.library(arithmetic)
		in.functions(mt, map[string]lua.LGFunction{"__index": complain("index"), "__newindex": complain("index"), "__len": complain("get length of")})
		if v.Type() != lua.LTFunction {
			in.functions(mt, map[string]lua.LGFunction{"__call": complain("call")})
		}
		l.SetMetatable(v, mt)
	}
	in.functions(strings, map[string]lua.LGFunction{"__call": complain("call"), "__newindex": complain("index")})
}

// operand is a number of an arithmetic operation, or text that is one.
func operand(l *lua.LState, n int) float64 {
	f, ok := toNumber(l.Get(n))
	if !ok {
		l.RaiseError("attempt to perform arithmetic on a %s value", l.Get(n).Type())
	}
	return f
}

// text is an error that the interpreter has raised, in Lua's words.
func (in *Interpreter) text(err lua.LValue) string {
	switch v := err.(type) {
	case lua.LString:
		return translate(string(v))
	case lua.LNumber:
		return formatNumber(float64(v))
	}
	return fmt.Sprint(in.toString(in.state, err))
}
