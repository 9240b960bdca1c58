// Package stdlib is the standard library of Lua 5.1 without what reaches outside of the program: the
// base functions, string, table, math and coroutine. There is no io, os, package or debug, no print,
// no access to function environments, and no bytecode.
//
// Results and error messages are those of the reference implementation on x86-64 with glibc. Every
// function counts its memory and its work, so the bounds of package lua hold inside of it.
package stdlib

import "github.com/redoubtdb/redoubt/data/lua"

// Entry is a named function of a library.
type Entry struct {
	Name string
	Func lua.Func
}

// Register sets fields of a table to functions.
func Register(l *lua.Thread, t *lua.Table, entries ...Entry) *lua.Table {
	for _, e := range entries {
		t.Set(l, lua.String(e.Name), lua.Native(e.Func))
	}
	return t
}

// NewLibrary returns a table of functions.
func NewLibrary(l *lua.Thread, entries ...Entry) *lua.Table {
	return Register(l, l.NewTable(0, len(entries)), entries...)
}

// Open adds all libraries to the globals, and gives strings their metatable.
func Open(l *lua.Thread, vm *lua.VM, globals *lua.Table) {
	openBase(l, globals)
	strings := openString(l).Value()
	vm.StringMetatable = l.NewTable(0, 1)
	vm.StringMetatable.Set(l, lua.String("__index"), strings)
	globals.Set(l, lua.String("coroutine"), openCoroutine(l).Value())
	globals.Set(l, lua.String("table"), openTable(l).Value())
	globals.Set(l, lua.String("string"), strings)
	globals.Set(l, lua.String("math"), openMath(l).Value())
}
