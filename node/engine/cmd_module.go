package engine

import "github.com/redoubtdb/redoubt/data/command"

// No module can be loaded: MODULE answers as a redis-server does with enable-module-command no. It lists the
// modules whose commands are built in, because client libraries look for them.

// BuiltInModules are those modules, each with the version that its commands follow.
var BuiltInModules = []struct {
	Name    string
	Version int64
}{
	{"ReJSON", 80800},
	{"search", 80000},
}

func moduleList(x *command.Ctx) {
	x.Out.Array(len(BuiltInModules))
	for _, m := range BuiltInModules {
		x.Out.Map(4)
		x.Out.BulkString("name")
		x.Out.BulkString(m.Name)
		x.Out.BulkString("ver")
		x.Out.Int(m.Version)
		x.Out.BulkString("path")
		x.Out.BulkString("")
		x.Out.BulkString("args")
		x.Out.Array(0)
	}
}

const errModuleOff command.Error = `ERR MODULE command not allowed. If the enable-module-command option is set to "local", you can run it from a local connection, otherwise you need to set this option in the configuration file, and then restart the server.`

func moduleRows() []*command.Command {
	refused := func(name, summary, since string, arity int) *command.Command {
		return &command.Command{Name: name, Summary: summary, Since: since, Arity: arity, Flags: command.Admin | command.NoScript | command.NoAsyncLoading,
			Handler: func(x *command.Ctx) { x.Error(errModuleOff) }}
	}
	return []*command.Command{{
		Name: "module", Summary: "Commands about modules",
		Group: "server", Since: "4.0.0", Arity: -2,
		Sub: []*command.Command{
			{Name: "list", Summary: "Lists the built-in modules",
				Since: "4.0.0", Arity: 2, Flags: command.Admin | command.NoScript | command.Polled, Tips: []string{"nondeterministic_output_order"},
				Handler: moduleList},
			refused("load", "Fails: no modules can be loaded",
				"4.0.0", -3),
			refused("loadex", "Fails: no modules can be loaded",
				"7.0.0", -3),
			refused("unload", "Fails: no modules can be loaded",
				"4.0.0", 3),
			{Name: "help", Summary: "Explains the subcommands",
				Since: "5.0.0", Arity: 2, Flags: command.Loading | command.Stale,
				Handler: func(x *command.Ctx) { x.Help(moduleHelp...) }},
		},
	}}
}

var moduleHelp = []string{
	"LIST",
	"    Return a list of loaded modules.",
	"LOAD <path> [<arg> ...]",
	"    Load a module library from <path>, passing to it any optional arguments.",
	"LOADEX <path> [[CONFIG NAME VALUE] [CONFIG NAME VALUE]] [ARGS ...]",
	"    Load a module library from <path>, while passing it module configurations and optional arguments.",
	"UNLOAD <name>",
	"    Unload a module.",
}
