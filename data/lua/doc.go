// Package lua is a compiler and virtual machine for Lua 5.1. It knows nothing of Redis, and has no
// libraries: package stdlib provides the standard ones.
//
//	proto, err := lua.Compile(source, "@name")   // immutable, and shared between VMs
//	vm := lua.NewVM(limit)
//	err = vm.Run(poll, func(l *lua.Thread) {      // one goroutine at a time
//		l.Push(l.NewClosure(proto, globals))
//		l.Call(0, 1)
//	})
//
// # Compatibility
//
// Programs observe more than the reference manual defines, so this package follows the reference
// implementation (5.1.5 on x86-64) there too: the order in which operands are read, the layout of
// tables and therefore the order of next and the result of # on a table with holes, and the text of
// errors. String keys hash as in Redis, which uses all of their bytes. There is no bytecode format,
// and there are no weak tables, finalizers or full userdata. A table can be read-only.
//
// # Errors
//
// A Lua error is a Go panic with an *Error, which Thread.PCall and VM.Run recover. Any other panic
// passes through. Go functions raise errors by Thread.Raise and Thread.Errorf.
//
// # Bounds
//
// No program can exhaust or stall the process.
//
//   - Memory is counted where it is allocated. When the count passes the limit, the VM measures what
//     the program can still reach, and raises "not enough memory" if that is too much.
//   - The poll function is called after a fixed amount of work: loop iterations, calls, and bytes that
//     an operation touches. Its error stops the program, which cannot catch it.
//   - Lua calls use the VM's own stack, up to 20,000 deep. Calls through Go (pcall, metamethods,
//     coroutines) and the syntax of a source nest up to 200 deep.
//
// Coroutines need no goroutines. As in Lua 5.1, one cannot yield across a call through Go.
package lua
