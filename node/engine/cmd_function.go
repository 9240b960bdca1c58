package engine

import (
	"errors"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/library"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/node/script/scripting"
)

func functionRows() []*command.Command {
	const flags = command.NoScript | command.Stale | command.SkipMonitor | command.NoMandatoryKeys | command.RunScript | command.RunFunction
	keys := func(f command.KeyFlags, how string) []command.KeySpec {
		return []command.KeySpec{{Notes: "We cannot tell how the keys will be used so we assume the worst, " + how, Flags: f,
			Index: 2, Find: command.FindKeyNum, First: 1, Step: 1}}
	}
	const change, grow = command.NoScript | command.Write, command.NoScript | command.Write | command.DenyOOM
	code := command.SecretAfter(1) // code is data
	everywhere := []string{"request_policy:all_shards", "response_policy:all_succeeded"}
	rows := []*command.Command{
		{Name: "fcall", Summary: "Calls a function of a library",
			Arity: -3, Flags: flags | command.MayReplicate,
			Effects: command.EffectsUnbounded, Handler: func(x *command.Ctx) { fcall(x, false) },
			KeySpecs: keys(command.KeyRW|command.KeyAccess|command.KeyUpdate, "RW and UPDATE")},
		{Name: "fcall_ro", Summary: "Calls a function of a library that only reads",
			Arity: -3, Flags: flags | command.ReadOnly,
			Effects: command.EffectsUnbounded, Handler: func(x *command.Ctx) { fcall(x, true) },
			KeySpecs: keys(command.KeyRO|command.KeyAccess, "RO and ACCESS")},
		{Name: "function", Summary: "Commands about libraries of Lua functions",
			Arity: -2, Sub: []*command.Command{
				{Name: "load", Summary: "Adds a library of functions",
					Arity: -3, Flags: grow | command.Audited, Tips: everywhere,
					Reply: command.ReplyShort, Effects: command.EffectsArguments, AuditSecret: code, Handler: changing(functionLoad)},
				{Name: "delete", Summary: "Removes a library",
					Arity: 3, Flags: change | command.Audited, Tips: everywhere,
					Reply: command.ReplyShort, Effects: command.EffectsArguments, Handler: changing(functionDelete)},
				{Name: "flush", Summary: "Removes all libraries",
					Arity: -2, Flags: change | command.Audited, Tips: everywhere,
					Reply: command.ReplyShort, Effects: command.EffectsArguments, Handler: changing(functionFlush)},
				{Name: "restore", Summary: "Adds the libraries that FUNCTION DUMP has returned",
					Arity: -3, Flags: grow | command.Audited | command.Expands, Tips: everywhere,
					Reply: command.ReplyShort, Effects: command.EffectsArguments, AuditSecret: code, Handler: changing(functionRestore)},
				{Name: "dump", Summary: "Returns all libraries in a form for FUNCTION RESTORE",
					Arity: 2, Flags: command.NoScript | command.ShowsData | command.NeedsShard, Handler: functionDump},
				{Name: "list", Summary: "Lists the libraries and their functions",
					Arity: -2, Flags: command.NoScript | command.ShowsData | command.NeedsShard, Tips: []string{"nondeterministic_output_order"}, Handler: functionList},
				{Name: "stats", Summary: "Tells which function runs, and how many there are",
					Arity: 2, Flags: command.NoScript | command.AllowBusy, Handler: functionStats,
					Tips: []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"}},
				{Name: "kill", Summary: "Ends a slow function that has not written",
					Arity: 2, Flags: command.NoScript | command.AllowBusy | command.Audited,
					Unrepeatable: command.Always, Handler: func(x *command.Ctx) { killScript(x, true) },
					Tips: []string{"request_policy:all_shards", "response_policy:one_succeeded"}},
				{Name: "help", Summary: "Explains the subcommands",
					Arity: 2, Flags: command.Loading | command.Stale, Handler: func(x *command.Ctx) { x.Help(functionHelp...) }},
			}},
	}
	for _, r := range rows {
		r.Group, r.Since, r.Categories = "scripting", "7.0.0", command.CatScripting
		for _, sub := range r.Sub {
			sub.Since, sub.Categories = "7.0.0", command.CatScripting
		}
	}
	rows[len(rows)-1].Categories = 0
	return rows
}

var functionHelp = []string{
	"LOAD [REPLACE] <FUNCTION CODE>",
	"    Create a new library with the given library name and code.",
	"DELETE <LIBRARY NAME>",
	"    Delete the given library.",
	"LIST [LIBRARYNAME PATTERN] [WITHCODE]",
	"    Return general information on all the libraries:",
	"    * Library name",
	"    * The engine used to run the Library",
	"    * Library description",
	"    * Functions list",
	"    * Library code (if WITHCODE is given)",
	"    It also possible to get only function that matches a pattern using LIBRARYNAME argument.",
	"STATS",
	"    Return information about the current function running:",
	"    * Function name",
	"    * Command used to run the function",
	"    * Duration in MS that the function is running",
	"    If no function is running, return nil",
	"    In addition, returns a list of available engines.",
	"KILL",
	"    Kill the current running function.",
	"FLUSH [ASYNC|SYNC]",
	"    Delete all the libraries.",
	"    When called without the optional mode argument, the behavior is determined by the",
	"    lazyfree-lazy-user-flush configuration directive. Valid modes are:",
	"    * ASYNC: Asynchronously flush the libraries.",
	"    * SYNC: Synchronously flush the libraries.",
	"DUMP",
	"    Return a serialized payload representing the current libraries, can be restored using FUNCTION RESTORE command",
	"RESTORE <PAYLOAD> [FLUSH|APPEND|REPLACE]",
	"    Restore the libraries represented by the given payload, it is possible to give a restore policy to",
	"    control how to handle existing libraries (default APPEND):",
	"    * FLUSH: delete all existing libraries.",
	"    * APPEND: appends the restored libraries to the existing libraries. On collision, abort.",
	"    * REPLACE: appends the restored libraries to the existing libraries, On collision, replace the old",
	"      libraries with the new libraries (notice that even on this option there is a chance of failure",
	"      in case of functions name collision with another library).",
}

// changing makes the handler of a command that changes libraries. It returns what they are from now on;
// nil: it has changed nothing, and answered.
func changing(change func(x *command.Ctx) *libraryChange) func(*command.Ctx) {
	return func(x *command.Ctx) {
		if x.Mode == command.Replay {
			command.ReplayLibraries(x)
			return
		}
		Of(x).readLibraries() // an error or a no-op has no entry of its own to wait for
		c := change(x)
		if c == nil {
			return
		}
		if err := Of(x).changeLibraries(c); err != nil {
			x.Out.Error("ERR " + err.Error())
			return
		}
		if x.Cmd.Name == "restore" {
			x.Effect(slices.Concat(x.Args[:2], [][]byte{rdb.PortableLibraries(x.Args[2])}, x.Args[3:])...)
		} else {
			x.EffectSelf()
		}
		c.answer(x)
	}
}

func wrongFunctionCall(x *command.Ctx) {
	x.Out.Error("ERR unknown subcommand or wrong number of arguments for '" + string(x.Args[1]) + "'. Try FUNCTION HELP.")
}

func answerOK(x *command.Ctx) { x.Out.OK() }

func functionLoad(x *command.Ctx) *libraryChange {
	e, last := Of(x), len(x.Args)-1
	replace := false
	for _, option := range x.Args[2:last] {
		if replace = command.EqualFold(option, "REPLACE"); !replace {
			x.Out.Error("ERR Unknown option given: " + string(option))
			return nil
		}
	}
	code := string(x.Args[last])
	h, err := library.Parse(code)
	if _, there := x.KS.Libraries().Get(h.Name); err == nil && there && !replace {
		err = errLibraryThere(h.Name)
	}
	var lib *scripting.Library
	if err == nil {
		lib, err = e.scripts.libraries.Load(code)
	}
	if err != nil {
		x.Out.Error("ERR " + err.Error())
		return nil
	}
	return &libraryChange{scripting.Change{Add: []*scripting.Library{lib}}, func(x *command.Ctx) { x.Out.BulkString(lib.Name) }}
}

func functionDelete(x *command.Ctx) *libraryChange {
	name := string(x.Args[2])
	if _, there := x.KS.Libraries().Get(name); !there {
		x.Out.Error("ERR Library not found")
		return nil
	}
	return &libraryChange{scripting.Change{Remove: name}, answerOK}
}

func functionFlush(x *command.Ctx) *libraryChange {
	switch {
	case len(x.Args) > 3:
		wrongFunctionCall(x)
	case len(x.Args) == 3 && !command.EqualFold(x.Args[2], "SYNC") && !command.EqualFold(x.Args[2], "ASYNC"):
		x.Out.Error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option")
	case x.KS.Libraries().Len() == 0:
		x.Out.OK()
	default:
		return &libraryChange{scripting.Change{Flush: true}, answerOK}
	}
	return nil
}

func functionRestore(x *command.Ctx) *libraryChange {
	c := &libraryChange{answer: answerOK}
	replace := false
	switch {
	case len(x.Args) > 4:
		wrongFunctionCall(x)
		return nil
	case len(x.Args) == 3 || command.EqualFold(x.Args[3], "APPEND"):
	case command.EqualFold(x.Args[3], "REPLACE"):
		replace = true
	case command.EqualFold(x.Args[3], "FLUSH"):
		c.Flush = true
	default:
		x.Out.Error("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.")
		return nil
	}
	err := rdb.RestoreLibraries(x.Args[2], func(name, code string) error {
		for _, other := range c.Add {
			if other.Name == name {
				return errLibraryThere(name)
			}
		}
		lib, err := Of(x).scripts.libraries.Restore(code)
		if err == nil {
			c.Add = append(c.Add, lib)
		}
		return err
	})
	var said library.Error
	switch {
	case errors.Is(err, rdb.ErrBadDump):
		err = library.Error("DUMP payload version or checksum are wrong")
	case errors.As(err, &said):
		err = said
	case errors.Is(err, rdb.ErrCorrupt):
		err = library.Error("failed loading the given functions payload")
	}
	for _, lib := range c.Add {
		if _, there := x.KS.Libraries().Get(lib.Name); err == nil && there && !replace && !c.Flush {
			err = library.Error("Library " + lib.Name + " already exists")
		}
	}
	if err != nil {
		x.Out.Error("ERR " + err.Error())
		return nil
	}
	return c
}

func functionDump(x *command.Ctx) {
	Of(x).readLibraries()
	x.Out.Bulk(rdb.DumpLibraries(x.KS.Libraries()))
}

func functionList(x *command.Ctx) {
	var pattern []byte
	withCode := false
	for o := x.Options(2); o.Next(); {
		switch {
		case o.Is("WITHCODE") && !withCode:
			withCode = true
		case o.Is("LIBRARYNAME") && pattern == nil:
			if !o.Value() {
				x.Out.Error("ERR library name argument was not given")
				return
			}
			pattern = x.Args[o.Pos]
		default:
			x.Out.Error("ERR Unknown argument " + string(x.Args[o.Pos]))
			return
		}
	}
	e := Of(x)
	e.readLibraries()
	known := e.libraries()
	var shown []*scripting.Library
	for name := range x.KS.Libraries().All() {
		if pattern == nil || command.Match(pattern, []byte(name), true) {
			shown = append(shown, known.Library(name))
		}
	}
	x.Out.Array(len(shown))
	for _, lib := range shown {
		describeLibrary(x, lib, withCode)
	}
}

func describeLibrary(x *command.Ctx, lib *scripting.Library, withCode bool) {
	w := x.Out
	if withCode {
		w.Map(4)
	} else {
		w.Map(3)
	}
	w.BulkString("library_name")
	w.BulkString(lib.Name)
	w.BulkString("engine")
	w.BulkString("LUA")
	w.BulkString("functions")
	w.Array(len(lib.Functions))
	for _, f := range lib.Functions {
		w.Map(3)
		w.BulkString("name")
		w.BulkString(f.Name)
		w.BulkString("description")
		if f.Description == nil {
			w.Null()
		} else {
			w.BulkString(*f.Description)
		}
		w.BulkString("flags")
		flags := f.Flags.Names()
		w.Set(len(flags))
		for _, name := range flags {
			w.SimpleString(name)
		}
	}
	if withCode {
		w.BulkString("library_code")
		w.BulkString(lib.Code)
	}
}

// functionStats is called while a script is under way, or finds none.
func functionStats(x *command.Ctx) {
	e, w := Of(x), x.Out
	r := e.scripts.run
	if r != nil && !r.function {
		x.Error(errBusy)
		return
	}
	libraries, functions := e.libraries().Len()
	w.Map(2)
	w.BulkString("running_script")
	if r == nil {
		e.readLibraries()
		w.Null()
	} else {
		w.Map(3)
		w.BulkString("name")
		w.BulkString(r.name)
		w.BulkString("command")
		w.Array(len(r.request))
		for _, a := range r.request {
			w.Bulk(a)
		}
		w.BulkString("duration_ms")
		w.Int(time.Since(r.began).Milliseconds())
	}
	w.BulkString("engines")
	w.Map(1)
	w.BulkString("LUA")
	w.Map(2)
	w.BulkString("libraries_count")
	w.Int(int64(libraries))
	w.BulkString("functions_count")
	w.Int(int64(functions))
}
