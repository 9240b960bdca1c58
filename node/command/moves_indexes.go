package command

import (
	"slices"

	"github.com/redoubtdb/redoubt/node/keyspace"
)

// IsIndexEffect reports whether an effect changes the definitions of search indexes.
func IsIndexEffect(args [][]byte) bool {
	return slices.Contains([]string{effectSetIndex, effectDropIndex, effectSetAlias, effectDropAlias}, string(args[0]))
}

// IndexEffects returns the effects that give another shard the same search indexes and aliases.
func IndexEffects(x *keyspace.Indexes) (effects [][]string) {
	for _, d := range x.All() {
		effects = append(effects, append([]string{effectSetIndex, d.Name}, d.Args...))
	}
	for _, alias := range x.Aliases() {
		name, _ := x.Alias(alias)
		effects = append(effects, []string{effectSetAlias, alias, name})
	}
	return effects
}
