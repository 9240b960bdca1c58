package engine_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/node/engine"
)

// In these requests, K is 0 or 1, # a number, and W a word that is sometimes long.
var (
	dataRequests = strings.Split(`SET sK W|APPEND sK W|SETRANGE sK #00 W|INCR n|SET sK # EX 9999|BITOP OR sK s0 s1|PFADD pK # W|PFCOUNT pK|`+
		`HSET hK t W n #|HSET hK f# W|HDEL hK f# t|HINCRBY hK n #|HEXPIRE hK 9999 FIELDS 2 f# n|HPERSIST hK FIELDS 1 n|`+
		`RPUSH lK W # #|LPUSH lK W|LPOP lK|LMOVE lK lK LEFT RIGHT|LTRIM lK 1 -2|LSET lK 1 W|LREM lK 0 #|LINSERT lK BEFORE # W|SORT lK ALPHA STORE lK|`+
		`SADD eK # # #|SADD eK W|SPOP eK 2|SMOVE eK eK #|SUNIONSTORE eK e0 e1|`+
		`ZADD zK # m# # W|ZINCRBY zK # m#|ZPOPMIN zK|ZREMRANGEBYSCORE zK # 9|ZUNIONSTORE zK 2 z0 z1|`+
		`XADD xK 1-* f W|XADD xK MAXLEN 9 1-* f W|XGROUP CREATE xK gK 0 MKSTREAM|XREADGROUP GROUP gK cK COUNT 2 STREAMS xK >|XACK xK gK 1-#|`+
		`XAUTOCLAIM xK gK cK 0 0|XDEL xK 1-#|XGROUP DELCONSUMER xK gK cK|XGROUP DESTROY xK g1|`+
		`JSON.SET jK $ {"t":"W","n":#,"a":[]}|JSON.NUMINCRBY jK $.n #|JSON.ARRAPPEND jK $.a #|JSON.ARRPOP jK $.a|JSON.DEL jK $.t|`+
		`RENAME hK hK|COPY jK jK REPLACE|MOVE zK 1|DEL sK hK|PEXPIREAT lK 1|EXPIRE hK 9999|PERSIST hK|`+
		`FT.SEARCH h *|FT.SEARCH j *|FT.ALIASUPDATE alias h|FT.ALIASDEL alias|`+strings.Join(indexRequests, "|"), "|")
	indexRequests = []string{"FT.CREATE h PREFIX 1 h SCHEMA t TAG n NUMERIC", "FT.CREATE j ON JSON PREFIX 1 j SCHEMA $.t AS t TAG $.n AS n NUMERIC"}
	rareRequests  = []string{"FLUSHALL", "FLUSHDB", "SWAPDB 0 1", "FT.DROPINDEX h DD", "FT.DROPINDEX j", "FT.ALTER h SCHEMA ADD f# TAG"}
)

// randomRequest returns a request. One for a transaction may change scripts and libraries.
func randomRequest(r *rand.Rand, transaction bool) []string {
	from := dataRequests
	switch n := r.IntN(40); {
	case n == 0:
		from = rareRequests
	case n < 5 && transaction:
		return [][]string{
			{"FUNCTION", "LOAD", "REPLACE", libraryOf("a", "f", fmt.Sprint("return ", r.IntN(9)))}, {"FUNCTION", "DELETE", "a"},
			{"SCRIPT", "LOAD", fmt.Sprint("return ", r.IntN(9))}, {"SCRIPT", "FLUSH"},
		}[n-1]
	}
	args := strings.Fields(from[r.IntN(len(from))])
	for i, a := range args {
		if len(a) == 1 || a != strings.ToUpper(a) || a[0] < 'A' { // not a keyword
			word := []string{"red", "red", "blue", strings.Repeat("x", 70+r.IntN(3000))}[r.IntN(4)]
			args[i] = strings.NewReplacer("K", fmt.Sprint(r.IntN(2)), "#", fmt.Sprint(r.IntN(20)), "W", word).Replace(a)
		}
	}
	return args
}

// sharedState describes what a primary and its replica have in common.
func sharedState(t *testing.T, e *engine.Engine) string {
	s := client(e)
	ks := e.Keyspace()
	state := fmt.Sprintln(ks.Digest(), slices.Sorted(ks.Scripts().Sources()), ks.Indexes().Aliases())
	for _, request := range []string{"READONLY", "FUNCTION LIST WITHCODE", "FT._LIST", "XINFO GROUPS x0", "XPENDING x1 g0"} {
		state += do(t, s, request) + "\n"
	}
	for _, query := range []string{"*", "@t:{red}", "@n:[5 15]"} {
		for _, index := range []string{"h", "j"} {
			state += fmt.Sprintln(slices.Sorted(strings.FieldsSeq(ask(t, s, "FT.SEARCH", index, query))))
		}
	}
	return state
}

// Random scripts, functions and transactions are aborted after each of their commands, and then committed.
func TestAbortedUnitsLeaveNoTrace(t *testing.T) {
	const body = `redis.call("INCR", "runs") for _, c in ipairs(cjson.decode(ARGV[1])) do redis.pcall(unpack(c)) end
		if ARGV[2] == "memory" then string.rep("x", 1e9) elseif ARGV[2] == "effects" then redis.call("SET", "s0", string.rep("x", 2^17)) end`
	for seed := range uint64(4) {
		r := rand.New(rand.NewPCG(seed, 0))
		e, log, s := primary()
		replica := engine.New(engine.Config{})
		replica.Ready()
		ask(t, s, "FUNCTION", "LOAD", "#!lua name=runner\nredis.register_function('run', function(_, ARGV) "+body+" end)")
		for _, request := range indexRequests {
			expect(t, s, request, "+OK")
		}
		state := func() string {
			v := e.View()
			return fmt.Sprintln(len(log.Entries()), v.Dataset, v.Scripts.Known, v.Scripts.Source, do(t, s, "FCALL f 0"), sharedState(t, e))
		}
		for round := range 90 {
			transaction := round%3 == 0
			run := func(requests [][]string, end string) string {
				text, _ := json.Marshal(requests)
				switch {
				case transaction:
					queue(t, s, append(slices.Clone(requests), evalOf(body, "[]", end))...)
					return do(t, s, "EXEC")
				case round%3 == 1:
					return ask(t, s, evalOf(body, string(text), end)...)
				}
				return ask(t, s, "FCALL", "run", "0", string(text), end)
			}
			var requests [][]string
			e.Limits.Effects.Store(1 << 17)
			for before := state(); len(requests) < 8; {
				requests = append(requests, randomRequest(r, transaction))
				reply := run(requests, []string{"memory", "effects"}[r.IntN(2)])
				if after := state(); !strings.Contains(reply, "rolled back") || after != before {
					t.Fatalf("seed %d, round %d: %.40q answered %.200q and left\n%.2000s\ninstead of\n%.2000s", seed, round, requests, reply, after, before)
				}
			}
			e.Limits.Effects.Store(0)
			if reply := run(requests, ""); reply[0] == '-' {
				t.Fatal(reply)
			}
			replica.Limits.Effects.Store(1) // it does not apply to replay
			if err := log.Follow(replica); err != nil {
				t.Fatal(err)
			}
			if got, want := sharedState(t, replica), sharedState(t, e); got != want {
				t.Fatalf("seed %d, round %d: the replica has\n%.2000s\ninstead of\n%.2000s", seed, round, got, want)
			}
		}
	}
}
