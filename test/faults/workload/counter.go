package workload

// NewCounters adds to and reads single numbers: INCR, INCRBY, DECR, GET.
func NewCounters(env *Env) *Commands { return newCommands(env, counters) }

var counters = kind{
	name: "counter", clients: 4, keys: 2, reads: 35,
	all:  func(key string) []any { return Cmd("GET", key) },
	read: func(_ dice, key string) []any { return Cmd("GET", key) },
	write: func(d dice, key string) []any {
		switch p := d.IntN(65); {
		case p < 20:
			return Cmd("INCR", key)
		case p < 35:
			return Cmd("DECR", key)
		}
		// Amounts of its own tell which of several additions is missing.
		return Cmd("INCRBY", key, 2+d.IntN(10_000))
	},
}
