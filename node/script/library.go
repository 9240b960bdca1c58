package script

import (
	"cmp"
	"strings"

	"github.com/redoubtdb/redoubt/data/library"
	"github.com/redoubtdb/redoubt/data/lua"
	"github.com/redoubtdb/redoubt/data/lua/stdlib"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// Loader loads function libraries, which share its interpreter. What a library's functions leave in
// its variables is there for the next call, and no other library can reach it.
type Loader struct {
	in         *Interpreter
	other      *lua.Table // the globals that are not in use: those for loading, or meanwhile those for calls
	loading    *Library   // nil: none
	registered *lua.Table // its functions, on the stack so that their memory counts
}

// Library is a function library that was run, so that its functions can be called.
type Library struct {
	Name      string
	Functions []*Function // as they were registered
	Err       error       // why it did not load; it then has no functions

	in      *Interpreter
	names   map[string]struct{} // of its functions in lower case, while it loads
	held    int                 // at most: what it kept when it was measured, and what it has allocated since
	kept    int                 // when it was last measured
	measure int                 // held, at which it is measured again
	spent   bool
}

// Function is a function of a library.
type Function struct {
	Name        string
	Description *string // nil: it has none
	Flags       Flags

	library *Library
	call    lua.Value
}

const (
	// libraryChunk is what libraries are called in error messages.
	libraryChunk = "@user_function"
	// keptShare is which part of what a call may hold a library may keep from one to the next.
	keptShare = 8
)

// NewLoader makes a loader of libraries whose functions may hold so many bytes.
func NewLoader(memory int64) *Loader {
	in := newInterpreter(memory)
	loader := &Loader{in: in}
	in.setUp(func(l *lua.Thread) {
		in.globals = in.openGlobals(l, false)
		// A library's chunk sees only what it takes to register functions.
		redis := stdlib.Register(l, in.openLogging(l), stdlib.Entry{Name: "register_function", Func: loader.register})
		loader.other = l.NewTable(0, 2)
		setField(l, loader.other, "redis", redis.Value())
		setField(l, loader.other, "server", redis.Value())
		rejectUnknown(l, redis)
		rejectUnknown(l, loader.other)
		seal(loader.other)
	})
	return loader
}

// Load runs the source of a library. The host is asked as with scripts, but is called for logging
// alone. An error is what the client is told.
func (loader *Loader) Load(h Host, code string) (*Library, error) {
	return loader.load(h, code, lua.Compile)
}

// LoadStored is Load for a library that a node has accepted before. Earlier versions accepted more than
// Lua 5.1, such as goto.
func (loader *Loader) LoadStored(h Host, code string) (*Library, error) {
	return loader.load(h, code, lua.CompileLegacy)
}

func (loader *Loader) load(h Host, code string, compile func(source, name string) (*lua.Proto, error)) (*Library, error) {
	head, err := library.Parse(code)
	if err != nil {
		return nil, err
	}
	proto, err := compile(head.Body, libraryChunk)
	if err != nil {
		return nil, errorf("Error compiling function: %s", err)
	}
	lib := &Library{Name: head.Name, in: loader.in, names: map[string]struct{}{}, held: proto.Size()}
	if err := loader.run(h, lib, proto); err != nil {
		return nil, errorf("Error registering functions: %s", err)
	}
	switch lib.names = nil; {
	case len(lib.Functions) == 0:
		return nil, Error("No functions registered")
	case lib.keepsTooMuch():
		return nil, Error("Error registering functions: " + lua.ErrMemory)
	}
	return lib, nil
}

// run runs a library's chunk. Its closures keep the table of globals, whose contents differ meanwhile.
func (loader *Loader) run(h Host, lib *Library, proto *lua.Proto) error {
	in := loader.in
	in.globals.Swap(loader.other)
	loader.loading = lib
	defer func() {
		in.globals.Swap(loader.other)
		loader.loading = nil
	}()
	var failed error
	stopped := in.run(h, func(l *lua.Thread) {
		l.Push(l.NewTable(0, 0).Value())
		loader.registered = l.Arg(1).Table()
		l.Push(l.NewClosure(proto, in.globals))
		if err := l.PCall(0, 0, nil); err != nil {
			failed = Error(describe(l, err).message)
		}
	})
	loader.registered = nil
	return cmp.Or(stopped, failed)
}

// Call calls the function, and writes its one reply to out.
func (f *Function) Call(h Host, keys, args [][]byte, out *resp.Writer) Result {
	lib := f.library
	r := lib.in.answer(h, f.Name, libraryChunk, out, func(l *lua.Thread) int {
		l.Push(f.call)
		pushList(l, keys)
		pushList(l, args)
		return 2
	})
	lib.spent = r.Stopped != nil || lib.keepsTooMuch()
	return r
}

// Library is the name of the library that has it.
func (f *Function) Library() string { return f.library.Name }

// Spent tells whether the library is to be loaded again after a call: it was stopped, or keeps more than it
// may. What its functions have left in its variables is gone then.
func (f *Function) Spent() bool { return f.library.spent }

// keepsTooMuch is called after the library has run. It measures what the library keeps once that may
// exceed its share, but not more often than after a quarter of that share was allocated.
func (lib *Library) keepsTooMuch() bool {
	lib.held += lib.in.vm.Allocated()
	most := lib.in.vm.Limit() / keptShare
	if lib.held <= max(most, lib.measure) {
		return false
	}
	roots := make([]lua.Value, len(lib.Functions))
	for i, f := range lib.Functions {
		roots[i] = f.call
	}
	lib.held = lib.in.vm.Reachable(most, roots...)
	lib.kept, lib.measure = lib.held, lib.held+most/4
	return lib.held > most
}

// Held is how many bytes the library kept when it was last measured.
func (lib *Library) Held() int64 { return int64(lib.kept) }

// register is redis.register_function.
func (loader *Loader) register(l *lua.Thread) int {
	lib := loader.loading
	if lib == nil {
		return fail(l, "redis.register_function can only be called on FUNCTION LOAD command")
	}
	f := &Function{library: lib, Flags: Declared}
	why := ""
	switch l.Top() {
	case 1:
		why = f.named(l)
	case 2:
		why = f.positional(l)
	default:
		why = "wrong number of arguments to redis.register_function"
	}
	_, taken := lib.names[strings.ToLower(f.Name)] // functions are called in any case
	switch {
	case why != "":
	case !library.ValidName(f.Name):
		why = library.ErrName.Error()
	case taken:
		why = "Function already exists in the library"
	}
	if why != "" {
		return fail(l, why)
	}
	lib.Functions = append(lib.Functions, f)
	lib.names[strings.ToLower(f.Name)] = struct{}{}
	loader.registered.Set(l, l.NewString(f.Name), f.call)
	if f.Description != nil {
		loader.registered.SetInt(l, len(lib.Functions), lua.String(*f.Description))
	}
	return 0
}

// positional reads a name and a function.
func (f *Function) positional(l *lua.Thread) (why string) {
	if !l.Arg(1).IsText() {
		return "first argument to redis.register_function must be a string"
	}
	f.Name = l.Arg(1).Text()
	if f.call = l.Arg(2); f.call.Function() == nil {
		return "second argument to redis.register_function must be a function"
	}
	return ""
}

// named reads a table of arguments.
func (f *Function) named(l *lua.Thread) (why string) {
	t := l.Arg(1).Table()
	if t == nil {
		return "calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments)."
	}
	named := false
	for k, v, at := t.Entry(0); at != 0; k, v, at = t.Entry(at) {
		if !k.IsText() {
			return "named argument key given to redis.register_function is not a string"
		}
		switch strings.ToLower(k.Text()) {
		case "function_name":
			if named = v.IsText(); !named {
				return "function_name argument given to redis.register_function must be a string"
			}
			f.Name = v.Text()
		case "description":
			if !v.IsText() {
				return "description argument given to redis.register_function must be a string"
			}
			d := v.Text()
			f.Description = &d
		case "callback":
			if f.call = v; v.Function() == nil {
				return "callback argument given to redis.register_function must be a function"
			}
		case "flags":
			flags := v.Table()
			if flags == nil {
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
	case f.call.IsNil():
		return "redis.register_function must get a callback argument"
	}
	return ""
}

// flags reads a list of flags; false: one is none.
func (f *Function) flags(t *lua.Table) bool {
	for i := 1; ; i++ {
		v := t.GetInt(i)
		if v.IsNil() {
			return true
		}
		flag := flagOf(strings.ToLower(v.Text()))
		if flag == 0 {
			return false
		}
		f.Flags |= flag
	}
}
