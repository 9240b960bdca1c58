package command

import (
	"slices"
	"strconv"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// IndexSlot is the slot to which the definitions of search indexes belong. In a sharded cluster only its owner changes
// them, and they move with it. The other shards have copies.
const IndexSlot = 0

// IsIndexEffect reports whether an effect changes the definitions of search indexes.
func IsIndexEffect(args [][]byte) bool {
	return slices.Contains([]string{effectSetIndex, effectDropIndex, effectSetAlias, effectDropAlias, effectAllIndexes}, string(args[0]))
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

// AllIndexesEffect returns the effect that leaves another shard with exactly these search indexes and aliases.
func AllIndexesEffect(x *keyspace.Indexes) [][]byte {
	args := [][]byte{[]byte(effectAllIndexes)}
	for _, effect := range IndexEffects(x) {
		args = append(args, []byte(strconv.Itoa(len(effect))))
		for _, word := range effect {
			args = append(args, []byte(word))
		}
	}
	return args
}

// IsAllIndexesEffect reports whether an effect is one of AllIndexesEffect.
func IsAllIndexesEffect(args [][]byte) bool {
	return len(args) > 0 && string(args[0]) == effectAllIndexes
}

// ReplaceIndexes applies and logs another shard's AllIndexesEffect. It reports whether the effect is valid.
func (c *Ctx) ReplaceIndexes(effect [][]byte) bool {
	if !IsAllIndexesEffect(effect) || !replaceIndexes(c.KS, effect[1:]) {
		return false
	}
	c.EffectIn(0, effect...)
	return true
}

// splitIndexEffects decodes the arguments of effectAllIndexes.
func splitIndexEffects(words [][]byte) (effects [][][]byte, ok bool) {
	for len(words) > 0 {
		n, err := strconv.Atoi(string(words[0]))
		if err != nil || n < 3 || n >= len(words) {
			return nil, false
		}
		if name := string(words[1]); name != effectSetIndex && (name != effectSetAlias || n != 3) {
			return nil, false
		}
		effects, words = append(effects, words[1:n+1]), words[n+1:]
	}
	return effects, true
}

// replaceIndexes applies effectAllIndexes, or nothing if that is malformed. It keeps the definitions that do not change,
// so that their indexes are not built again.
func replaceIndexes(ks *keyspace.Keyspace, words [][]byte) bool {
	effects, ok := splitIndexEffects(words)
	if !ok {
		return false
	}
	wanted := map[string][][]byte{}
	for _, effect := range effects {
		if string(effect[0]) == effectSetIndex {
			wanted[string(effect[1])] = effect[2:]
		}
	}
	x := ks.Indexes()
	for _, alias := range x.Aliases() {
		x.DeleteAlias(alias)
	}
	for _, d := range x.All() {
		if !slices.EqualFunc(d.Args, wanted[d.Name], func(a string, b []byte) bool { return a == string(b) }) {
			x.Delete(d.Name)
		}
	}
	for _, effect := range effects {
		if string(effect[0]) == effectSetAlias || x.Get(string(effect[1])) == nil {
			applyIndexEffect(ks, effect)
		}
	}
	return true
}
