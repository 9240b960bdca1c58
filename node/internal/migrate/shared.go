package migrate

import (
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/keyspace"
)

// Clients send some commands to every primary that has slots. A new shard has missed them, so it takes
// their results from the source of its first moves. A new kind of such state needs a row in shared.

// shared lists the kinds of state that all shards have in common.
var shared = []struct {
	// copy returns the effects that add what a keyspace has.
	copy func(*keyspace.Keyspace) [][]string
	// changes reports whether an effect in the source's log is a later change.
	changes func(args [][]byte) bool
}{
	{copyLibraries, named("FUNCTION")},
	{copyScripts, named(command.EffectAddScript)},
	{copyNotify, named(command.EffectNotify)},
	{func(ks *keyspace.Keyspace) [][]string { return command.IndexEffects(ks.Indexes()) }, command.IsIndexEffect},
}

func named(name string) func([][]byte) bool {
	return func(args [][]byte) bool { return command.EqualFold(args[0], name) }
}

func changesShared(args [][]byte) bool {
	for _, kind := range shared {
		if kind.changes(args) {
			return true
		}
	}
	return false
}

func copyLibraries(ks *keyspace.Keyspace) (effects [][]string) {
	for _, code := range ks.Libraries().All() {
		effects = append(effects, []string{"FUNCTION", "LOAD", "REPLACE", code})
	}
	return effects
}

func copyScripts(ks *keyspace.Keyspace) (effects [][]string) {
	for source := range ks.Scripts().Sources() {
		effects = append(effects, []string{command.EffectAddScript, source})
	}
	return effects
}

func copyNotify(ks *keyspace.Keyspace) [][]string {
	if o := ks.NotifyOverride(); o != nil {
		return [][]string{{command.EffectNotify, o.Value, o.Replaces}}
	}
	return nil
}
