package workload

// NewHashes reads and writes hashes of a few fields: HSET of one field and of two,
// HSETNX, HINCRBY, HDEL, HGET, HMGET, HGETALL.
func NewHashes(env *Env) *Commands { return newCommands(env, hashes) }

// The fields a and b are strings, n is a number that only HINCRBY writes.
var hashes = kind{
	name: "hash", clients: 4, keys: 2, reads: 45,
	all: func(key string) []any { return Cmd("HGETALL", key) },
	read: func(d dice, key string) []any {
		switch p := d.IntN(45); {
		case p < 20:
			return Cmd("HGETALL", key)
		case p < 35:
			return Cmd("HMGET", key, "a", "b", "n")
		}
		return Cmd("HGET", key, []string{"a", "b", "n"}[d.IntN(3)])
	},
	write: func(d dice, key string) []any {
		field, value := []string{"a", "b"}[d.IntN(2)], d.IntN(1_000_000_000)
		switch p := d.IntN(55); {
		case p < 12:
			return Cmd("HSET", key, field, value)
		case p < 23:
			return Cmd("HSET", key, "a", value, "b", -value)
		case p < 31:
			return Cmd("HSETNX", key, field, value)
		case p < 45:
			return Cmd("HINCRBY", key, "n", 1+d.IntN(10_000))
		case p < 50:
			return Cmd("HDEL", key, field)
		}
		return Cmd("HDEL", key, field, "n")
	},
}
