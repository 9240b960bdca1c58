package node

import (
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/engine"
)

func configRows() []*command.Command {
	const help = command.Loading | command.Stale
	everywhere := []string{"request_policy:all_nodes", "response_policy:all_succeeded"}
	return []*command.Command{{
		Name: "config", Summary: "Commands about parameters of the server",
		Group: "server", Since: "2.0.0", Arity: -2,
		Sub: []*command.Command{
			{Name: "get", Summary: "Returns the values of parameters",
				Since: "2.0.0", Arity: -3, Flags: engine.AdminAnywhere | command.Polled | command.Repeatable, Handler: configGet},
			{Name: "set", Summary: "Sets parameters, all or none",
				Since: "2.0.0", Arity: -4, Flags: engine.AdminAnywhere | command.SkipBudget, Handler: configSet, Secret: configSecret,
				Tips: everywhere},
			{Name: "resetstat", Summary: "Sets the counters of INFO to zero",
				Since: "2.0.0", Arity: 2, Flags: engine.AdminAnywhere, Handler: configResetStat, Tips: everywhere},
			{Name: "rewrite", Summary: "Fails: a node has no configuration file that it could write",
				Since: "2.8.0", Arity: 2, Flags: engine.AdminAnywhere, Handler: configRewrite, Tips: everywhere},
			{Name: "help", Summary: "Explains the subcommands",
				Since: "5.0.0", Arity: 2, Flags: help, Handler: func(x *command.Ctx) { x.Help(configHelp...) }},
		},
	}}
}

var configHelp = []string{
	"GET <pattern>",
	"    Return parameters matching the glob-like <pattern> and their values.",
	"SET <directive> <value>",
	"    Set the configuration <directive> to <value>.",
	"RESETSTAT",
	"    Reset statistics reported by the INFO command.",
	"REWRITE",
	"    Rewrite the configuration file.",
}

func configGet(x *command.Ctx) {
	n, found := of(x), matchingParameters(x.Args[2:])
	x.Out.Map(len(found))
	for _, p := range found {
		x.Out.BulkString(p.name)
		x.Out.BulkString(p.get(n.engine, n.settings))
	}
}

// matchingParameters returns the parameters that match any of the glob-style patterns, sorted by name.
func matchingParameters(sources [][]byte) (found []parameter) {
	if len(sources) == 1 {
		if p, ok := findParameter(string(sources[0])); ok {
			return []parameter{p}
		}
	}
	var patterns []*command.Pattern
	for _, source := range sources {
		patterns = append(patterns, command.CompilePattern(source, true))
	}
	for _, p := range parameters {
		if slices.ContainsFunc(patterns, func(pattern *command.Pattern) bool { return pattern.Match([]byte(p.name)) }) {
			found = append(found, p)
		}
	}
	return found
}

func configSet(x *command.Ctx) {
	pairs := x.Args[2:]
	if len(pairs)%2 != 0 {
		x.Out.Error("ERR wrong number of arguments for 'config|set' command")
		return
	}
	var changes []change
	for pair := range slices.Chunk(pairs, 2) {
		name := strings.ToLower(string(pair[0]))
		p, ok := findParameter(name)
		switch {
		case !ok:
			x.Out.Error("ERR Unknown option or number of arguments for CONFIG SET - '" + string(pair[0]) + "'")
			return
		case p.set == nil:
			configFailed(x, name, "can't set immutable config")
			return
		case slices.ContainsFunc(changes, func(c change) bool { return c.name == name }):
			configFailed(x, name, "duplicate parameter")
			return
		}
		changes = append(changes, change{p, string(pair[1])})
	}
	n := of(x)
	if name, err := n.settings.setAll(changes); err != nil {
		configFailed(x, name, err.Error())
		return
	}
	n.server.LimitsChanged() // existing connections get the new protocol limits too
	x.Out.OK()
}

func configFailed(x *command.Ctx, name, why string) {
	x.Out.Error("ERR CONFIG SET failed (possibly related to argument '" + name + "') - " + why)
}

func configResetStat(x *command.Ctx) {
	n := of(x)
	n.engine.ResetStats()
	n.server.Stats.Reset()
	n.admin.ResetRates()
	n.defrag.ResetStats()
	x.Out.OK()
}

func configRewrite(x *command.Ctx) {
	x.Out.Error("ERR The server is running without a config file")
}
