package engine

import (
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/script/scripting"
)

func scriptRows() []*command.Command {
	const flags = command.NoScript | command.Stale | command.SkipMonitor | command.NoMandatoryKeys | command.RunScript
	const write, read = flags | command.MayReplicate, flags | command.ReadOnly
	keys := func(f command.KeyFlags, notes string) []command.KeySpec {
		return []command.KeySpec{{Notes: notes, Flags: f, Index: 2, Find: command.FindKeyNum, First: 1, Step: 1}}
	}
	const any, shown = command.KeyRW | command.KeyAccess | command.KeyUpdate, command.KeyRO | command.KeyAccess
	rows := []*command.Command{
		{Name: "eval", Summary: "Runs a Lua script",
			Since: "2.6.0", Arity: -3, Flags: write | command.SendsScript,
			Effects: command.EffectsUnbounded, Handler: func(x *command.Ctx) { eval(x, false, false) },
			KeySpecs: keys(any, "We cannot tell how the keys will be used so we assume the worst, RW and UPDATE")},
		{Name: "evalsha", Summary: "Runs a Lua script that is known, by the SHA-1 of its source",
			Since: "2.6.0", Arity: -3, Flags: write,
			Effects: command.EffectsUnbounded, Handler: func(x *command.Ctx) { eval(x, false, true) },
			KeySpecs: keys(any, "")},
		{Name: "eval_ro", Summary: "Runs a Lua script that only reads",
			Since: "7.0.0", Arity: -3, Flags: read | command.SendsScript,
			Effects: command.EffectsUnbounded, Handler: func(x *command.Ctx) { eval(x, true, false) },
			KeySpecs: keys(shown, "We cannot tell how the keys will be used so we assume the worst, RO and ACCESS")},
		{Name: "evalsha_ro", Summary: "Runs a known Lua script that only reads",
			Since: "7.0.0", Arity: -3, Flags: read,
			Effects: command.EffectsUnbounded, Handler: func(x *command.Ctx) { eval(x, true, true) },
			KeySpecs: keys(shown, "")},
		{Name: "script", Summary: "Commands about Lua scripts",
			Since: "2.6.0", Arity: -2, Sub: []*command.Command{
				{Name: "debug", Summary: "Fails: there is no debugger",
					Since: "3.2.0", Arity: 3, Flags: command.NoScript, Handler: scriptDebug},
				{Name: "exists", Summary: "Tells which scripts are known",
					Since: "2.6.0", Arity: -3, Flags: command.NoScript | command.SkipBudget | command.NeedsShard, Handler: scriptExists,
					Tips: []string{"request_policy:all_shards", "response_policy:agg_logical_and"}},
				{Name: "flush", Summary: "Forgets all scripts",
					Since: "2.6.0", Arity: -2, Flags: command.NoScript | command.NeedsShard | command.NeedsHandover | command.Audited, Handler: scriptFlush,
					Tips: []string{"request_policy:all_nodes", "response_policy:all_succeeded"}},
				{Name: "kill", Summary: "Ends a slow script that has not written",
					Since: "2.6.0", Arity: 2, Flags: command.NoScript | command.AllowBusy | command.Audited,
					Unrepeatable: command.Always, Handler: func(x *command.Ctx) { killScript(x, false) },
					Tips: []string{"request_policy:all_shards", "response_policy:one_succeeded"}},
				{Name: "load", Summary: "Makes a script known without running it",
					Since: "2.6.0", Arity: 3, Flags: command.NoScript | command.Stale | command.SkipBudget | command.NeedsShard | command.LoadsScript, Handler: scriptLoad,
					Tips: []string{"request_policy:all_nodes", "response_policy:all_succeeded"}},
				{Name: "show", Summary: "Returns the source of a cached script",
					Since: "8.0.0", Arity: 3, Flags: command.NoScript | command.Stale | command.NeedsShard, Handler: scriptShow},
				{Name: "help", Summary: "Explains the subcommands",
					Since: "5.0.0", Arity: 2, Flags: command.Loading | command.Stale,
					Handler: func(x *command.Ctx) { x.Help(scriptHelp...) }},
			}},
	}
	for _, r := range rows {
		r.Group, r.Categories = "scripting", command.CatScripting
		for _, sub := range r.Sub {
			sub.Categories = command.CatScripting
		}
	}
	rows[len(rows)-1].Categories = 0
	return rows
}

// scriptDebug answers SCRIPT DEBUG: there is no debugger.
func scriptDebug(x *command.Ctx) {
	switch mode := x.Args[2]; {
	case command.EqualFold(mode, "NO"):
		x.Out.OK()
	case command.EqualFold(mode, "YES"), command.EqualFold(mode, "SYNC"):
		x.Out.Error("ERR SCRIPT DEBUG: there is no debugger; what a script passes to redis.log is in the node's log")
	default:
		x.Out.Error("ERR Use SCRIPT DEBUG YES/SYNC/NO")
	}
}

var scriptHelp = []string{
	"DEBUG (YES|SYNC|NO)",
	"    Set the debug mode for subsequent scripts executed. There is none but NO.",
	"EXISTS <sha1> [<sha1> ...]",
	"    Return information about the existence of the scripts in the script cache.",
	"FLUSH [ASYNC|SYNC]",
	"    Flush the Lua scripts cache. Very dangerous on replicas.",
	"    When called without the optional mode argument, the behavior is determined by the",
	"    lazyfree-lazy-user-flush configuration directive. Valid modes are:",
	"    * ASYNC: Asynchronously flush the scripts cache.",
	"    * SYNC: Synchronously flush the scripts cache.",
	"KILL",
	"    Kill the currently executing Lua script.",
	"LOAD <script>",
	"    Load a script into the scripts cache without executing it.",
	"SHOW <sha1>",
	"    Show a script from the scripts cache.",
}

func scriptExists(x *command.Ctx) {
	e := Of(x)
	x.Out.Array(len(x.Args) - 2)
	for _, arg := range x.Args[2:] {
		sha := scripting.Name(arg)
		if source, ok := e.scripts.cache.Source(sha); ok {
			e.retainScript(SessionOf(x), sha, source) // the client will send only the SHA-1
			x.Out.Int(1)
		} else {
			e.readScript(sha)
			x.Out.Int(0)
		}
	}
}

// scriptShow answers SCRIPT SHOW. Unlike SCRIPT EXISTS, it neither pins nor logs the script.
func scriptShow(x *command.Ctx) {
	e, sha := Of(x), scripting.Name(x.Args[2])
	e.readScript(sha)
	if source, ok := e.scripts.cache.Source(sha); ok {
		x.Out.BulkString(source)
	} else {
		x.Out.Error("NOSCRIPT No matching script.")
	}
}

func scriptFlush(x *command.Ctx) {
	if len(x.Args) > 3 || len(x.Args) == 3 && !command.EqualFold(x.Args[2], "SYNC") && !command.EqualFold(x.Args[2], "ASYNC") {
		x.Out.Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option")
		return
	}
	if err := Of(x).flushScripts(); err != nil {
		x.Out.Error(err.Error())
		return
	}
	x.Out.OK()
}

func scriptLoad(x *command.Ctx) {
	sc, err := Of(x).scripts.cache.Local.BySource(x.Args[2])
	if err != nil {
		x.Out.Error(err.Error())
		return
	}
	Of(x).retainScript(SessionOf(x), sc.SHA, sc.Source)
	x.Out.BulkString(sc.SHA)
}

// killScript ends a slow script or function. It is called while one is under way,
// or finds none.
func killScript(x *command.Ctx, function bool) {
	switch r := Of(x).scripts.slow; {
	case r == nil:
		x.Out.Error("NOTBUSY No scripts in execution right now.")
	case r.function != function:
		x.Error(r.busy())
	default:
		r.stop = errScriptKilled
		x.Out.OK()
	}
}
