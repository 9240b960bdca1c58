package workload

import "fmt"

// NewSortedSets reads and writes sorted sets of a few members: ZADD (also with GT, NX
// and INCR), ZINCRBY, ZREM, ZPOPMIN, ZPOPMAX, ZSCORE, ZRANK, ZCARD, ZRANGE by rank and
// by score.
func NewSortedSets(env *Env) *Commands { return newCommands(env, sortedSets) }

const (
	zsetMembers = 4
	maxScore    = 10_000 // of what is set, so that increments stay exact in a score
)

var sortedSets = kind{
	name: "zset", clients: 3, keys: 3, unknown: fewUnknown, reads: 40,
	all: func(key string) []any { return Cmd("ZRANGE", key, 0, -1, "WITHSCORES") },
	read: func(d dice, key string) []any {
		switch p := d.IntN(100); {
		case p < 20:
			return Cmd("ZSCORE", key, zsetName(d.IntN(zsetMembers)))
		case p < 35:
			return Cmd("ZRANK", key, zsetName(d.IntN(zsetMembers)))
		case p < 45:
			return Cmd("ZCARD", key)
		case p < 65:
			return Cmd("ZRANGE", key, d.IntN(maxScore)-maxScore/4, d.IntN(maxScore), "BYSCORE", "WITHSCORES")
		}
		return Cmd("ZRANGE", key, 0, -1, "WITHSCORES")
	},
	write: func(d dice, key string) []any {
		member, by := d.IntN(zsetMembers), 1+d.IntN(maxScore)
		name := zsetName(member)
		switch p := d.IntN(100); {
		case p < 20:
			return Cmd("ZADD", key, by, name)
		case p < 35:
			return Cmd("ZADD", key, by, name, d.IntN(maxScore), zsetName((member+1)%zsetMembers))
		case p < 47:
			return Cmd("ZADD", key, "GT", "CH", by, name)
		case p < 53:
			return Cmd("ZADD", key, "NX", by, name)
		case p < 60:
			return Cmd("ZADD", key, "INCR", by, name)
		case p < 75:
			return Cmd("ZINCRBY", key, by-maxScore/2, name)
		case p < 88:
			return Cmd("ZREM", key, name)
		case p < 95:
			return Cmd("ZPOPMIN", key)
		}
		return Cmd("ZPOPMAX", key)
	},
}

func zsetName(member int) string { return fmt.Sprint("m", member) }
