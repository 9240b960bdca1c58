package script

import (
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/redoubtdb/redoubt/node/library"
	"github.com/redoubtdb/redoubt/node/resp"
)

// Library is a function library that was run, so that its functions can be called. It has an interpreter
// of its own: what its functions leave in its variables is there for the next call, and is its alone.
type Library struct {
	Name      string
	Functions []*Function // as they were registered
	Err       error       // why it did not load; it then has no functions

	in        *Interpreter // nil if the library did not load
	registry  *lua.LTable  // where the meter finds the functions
	calls     int
	allocated int64 // by the process, when what it keeps was last measured
}

// Function is a function of a library.
type Function struct {
	Name        string
	Description *string // nil: it has none
	Flags       Flags

	library *Library
	call    *lua.LFunction
}

const (
	// libraryChunk is what libraries are called in error messages.
	libraryChunk = "user_function"
	// keptShare is which part of what a call may hold a library may keep from one to the next.
	keptShare = 8
	// settleEvery is after how many calls a library is looked at that may keep too much. A call may make
	// a table of 32 MB before it is measured itself: see maxArray.
	settleEvery = 8
)

// scriptsAlone are what functions do not find in the library redis.
var scriptsAlone = [...]string{"breakpoint", "debug", "replicate_commands"}

// LoadLibrary runs the source of a library, whose functions may hold so many bytes. The host is asked as with
// scripts, but is called for logging alone. An error is what the client is told.
func LoadLibrary(h Host, code string, memory int64) (*Library, error) {
	head, err := library.Parse(code)
	if err != nil {
		return nil, err
	}
	proto, err := compile(head.Body, libraryChunk, functionsAlone)
	if err != nil {
		return nil, errorf("Error compiling function: %s", err)
	}
	in := newInterpreter(memory, true)
	lib := &Library{Name: head.Name, in: in, registry: newTable(0, 0)}
	in.state.G.Registry.RawSetString("functions", lib.registry)
	redis := in.unsealed(in.globals.RawGetString("redis").(*lua.LTable))
	for _, name := range scriptsAlone {
		redis.RawSetString(name, lua.LNil)
	}
	if err := lib.run(h, proto); err != nil {
		return nil, err
	}
	if len(lib.Functions) == 0 {
		return nil, Error("No functions registered")
	}
	if lib.keepsTooMuch() {
		return nil, Error("Error registering functions: " + errMemory.Error())
	}
	return lib, nil
}

// run runs the library's chunk, which sees nothing but what it takes to register functions.
func (lib *Library) run(h Host, proto *lua.FunctionProto) error {
	in := lib.in
	usual := in.env.Metatable.(*lua.LTable)
	names := in.library(nil)
	names.RawSetString("redis", in.seal(lib.openRedis()))
	names.Metatable = in.globals.Metatable
	sight := newTable(0, 2)
	sight.RawSetString("__index", names)
	sight.RawSetString("__newindex", usual.RawGetString("__newindex"))

	in.env.Metatable, in.loading = sight, true
	defer func() { in.env.Metatable, in.loading = usual, false }()
	in.begin(h)
	fn := in.state.NewFunctionFromProto(proto)
	fn.Env = in.env
	err := in.protected(fn)
	in.state.SetTop(0)
	switch stopped := in.guard.stopped; {
	case stopped != nil:
		return errorf("Error registering functions: %s", stopped)
	case err != nil:
		msg, _, _ := in.message(err)
		return errorf("Error registering functions: %s", msg)
	}
	return nil
}

// openRedis is the library redis as the chunk sees it.
func (lib *Library) openRedis() *lua.LTable {
	in := lib.in
	t := in.library(map[string]lua.LGFunction{"register_function": lib.register, "log": in.log})
	setConstants(t, false)
	t.Metatable = in.globals.Metatable
	return t
}

// Call calls the function, and writes its one reply to out.
func (f *Function) Call(h Host, keys, args [][]byte, out *resp.Writer) Result {
	in := f.library.in
	in.begin(h)
	err := in.protected(f.call, list(keys), list(args))
	return in.answer(err, f.Name, libraryChunk, out)
}

// Library is the name of the library that has it.
func (f *Function) Library() string { return f.library.Name }

// Spent tells whether the library is to be loaded anew after a call: it was stopped, or keeps more than it
// may. What its functions have left in its variables is gone then.
func (f *Function) Spent() bool {
	lib := f.library
	if lib.calls++; lib.in.guard.stopped != nil {
		return true
	}
	return lib.calls%settleEvery == 0 && lib.keepsTooMuch()
}

// keepsTooMuch measures what the library keeps, if the process has allocated as much since it last did.
func (lib *Library) keepsTooMuch() bool {
	g := &lib.in.guard
	most, now := g.limit/keptShare, g.processAllocated()
	if lib.calls > 0 && now-lib.allocated < most {
		return false
	}
	lib.allocated = now
	var m meter
	return m.all(lib.in.state, most) > most
}

// Held is how many bytes the library held when it was last measured in a call.
func (lib *Library) Held() int64 {
	if lib.in == nil {
		return 0
	}
	return lib.in.Held()
}

// register is redis.register_function.
func (lib *Library) register(l *lua.LState) int {
	if !lib.in.loading {
		return fail(l, "redis.register_function can only be called on FUNCTION LOAD command")
	}
	f := &Function{library: lib, Flags: Declared}
	why := ""
	switch l.GetTop() {
	case 1:
		why = f.named(l)
	case 2:
		why = f.positional(l)
	default:
		why = "wrong number of arguments to redis.register_function"
	}
	switch {
	case why != "":
	case !library.ValidName(f.Name):
		why = library.ErrName.Error()
	case lib.has(f.Name):
		why = "Function already exists in the library"
	}
	if why != "" {
		return fail(l, why)
	}
	lib.Functions = append(lib.Functions, f)
	lib.registry.RawSetInt(len(lib.Functions), f.call)
	return 0
}

// has tells whether a function is there; they are called in any case.
func (lib *Library) has(name string) bool {
	for _, f := range lib.Functions {
		if strings.EqualFold(f.Name, name) {
			return true
		}
	}
	return false
}

// positional reads a name and a function.
func (f *Function) positional(l *lua.LState) (why string) {
	if !isText(l.Get(1)) {
		return "first argument to redis.register_function must be a string"
	}
	f.Name = text0(l.Get(1))
	call, ok := l.Get(2).(*lua.LFunction)
	if !ok {
		return "second argument to redis.register_function must be a function"
	}
	f.call = call
	return ""
}

// named reads a table of arguments.
func (f *Function) named(l *lua.LState) (why string) {
	t, ok := l.Get(1).(*lua.LTable)
	if !ok {
		return "calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments)."
	}
	named := false
	for k, v := t.Next(lua.LNil); k != lua.LNil; k, v = t.Next(k) {
		if !isText(k) {
			return "named argument key given to redis.register_function is not a string"
		}
		switch strings.ToLower(text0(k)) {
		case "function_name":
			if named = isText(v); !named {
				return "function_name argument given to redis.register_function must be a string"
			}
			f.Name = text0(v)
		case "description":
			if !isText(v) {
				return "description argument given to redis.register_function must be a string"
			}
			d := text0(v)
			f.Description = &d
		case "callback":
			if f.call, ok = v.(*lua.LFunction); !ok {
				return "callback argument given to redis.register_function must be a function"
			}
		case "flags":
			flags, ok := v.(*lua.LTable)
			if !ok {
				return "flags argument to redis.register_function must be a table representing function flags"
			}
			if !f.flags(flags) {
				return "unknown flag given"
			}
		default:
			return "unknown argument given to redis.register_function"
		}
	}
	switch {
	case !named:
		return "redis.register_function must get a function name argument"
	case f.call == nil:
		return "redis.register_function must get a callback argument"
	}
	return ""
}

// flags reads a list of flags; false: one is none.
func (f *Function) flags(t *lua.LTable) bool {
	for i := 1; ; i++ {
		v := t.RawGetInt(i)
		if v == lua.LNil {
			return true
		}
		flag := flagOf(strings.ToLower(text0(v)))
		if flag == 0 {
			return false
		}
		f.Flags |= flag
	}
}
