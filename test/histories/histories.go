// Package histories generates random writes of all types to a few keys, in which values often travel between
// keys and databases. Many of them fail or change nothing, as on a key of another type.
package histories

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
)

// DBs is the number of databases that are written.
const DBs = 3

// In a template, S, L, H, E, Z, X and P are a key that is usually a string, list, hash, set, sorted set, stream
// or HyperLogLog, and K any key. v is one of a few words, n a small number, d a database, and t a TTL in
// milliseconds: up to two seconds, or a day.
var (
	templates = strings.Split(`set S v|set S n|set S v px t|set S v keepttl|mset S v K v S v|append S v|incr S|setbit S n 1|getdel S|`+
		`bitop xor S S S|bitop not K S|rpush L v v v|lpush L v|lpop L|lmove L L left right|rpoplpush L K|lrem L 1 v|sort L alpha store K|`+
		`hset H v v v v|hset H v n|hdel H v|hpexpire H t fields 1 v|hpexpire H t fields 2 v v|sadd E v v v|srem E v|spop E|smove E E v|`+
		`sunionstore K E E|sinterstore E E E|sdiffstore E E E|zadd Z n v n v|zincrby Z n v|zpopmin Z|zunionstore Z 2 Z E|`+
		`zinterstore K 2 Z Z|zdiffstore Z 2 Z Z|zrangestore K Z 0 1|xadd X * v v|xadd X maxlen 3 * v v|xgroup create X g 0 mkstream|`+
		`xreadgroup group g v count 1 streams X >|xautoclaim X g v 0 0 count 1|pfadd P v v|pfmerge P P P|pfcount P|`+
		`xadd X idmp v v * v v|xadd X 1-1 v v|xnack X g fail ids 1 1-1 force|xcfgset X idmp-maxsize n|`+
		`del K|del K K|pexpire K t|persist K|rename K K|rename L L|rename E E|copy K K replace|copy K K db d replace|move K d`, "|")
	rare = []string{"swapdb d d", "swapdb d d", "flushdb", "flushall"}
)

// Generator makes commands.
type Generator struct {
	Rand *rand.Rand
	Keys int // of each type
	// OneIn is how many commands there are for each flush or SWAPDB.
	OneIn int
}

const kinds = "SLHEZXP"

// Key returns any key's name, such as "L:3".
func (g Generator) Key() string { return g.key(kinds[g.Rand.IntN(len(kinds))]) }

func (g Generator) key(kind byte) string { return fmt.Sprintf("%c:%d", kind, g.Rand.IntN(g.Keys)) }

// Next returns a command and its database.
func (g Generator) Next() (db int, args []string) {
	r, from := g.Rand, templates
	if r.IntN(g.OneIn) == 0 {
		from = rare
	}
	args = strings.Fields(from[r.IntN(len(from))])
	for i, word := range args {
		switch {
		case word == "K":
			args[i] = g.Key()
		case len(word) == 1 && strings.Contains(kinds, word):
			args[i] = g.key(word[0])
		case word == "v":
			args[i] = fmt.Sprint("v", r.IntN(6))
		case word == "n":
			args[i] = strconv.Itoa(r.IntN(20))
		case word == "d":
			args[i] = strconv.Itoa(r.IntN(DBs))
		case word == "t":
			args[i] = strconv.Itoa([]int{1 + r.IntN(200), 1 + r.IntN(2000), 86_400_000}[r.IntN(3)])
		}
	}
	return r.IntN(DBs), args
}
