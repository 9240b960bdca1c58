package workload

import (
	"testing"
	"time"
)

func TestHashes(t *testing.T) {
	env := startServer(t).lying(t)
	w := NewHashes(env)
	runFor(t, env, w, time.Second)
	expectClean(t, env, w)
}

func TestHashesFindsLies(t *testing.T) {
	servers := startServer(t)
	for _, tt := range []struct {
		name string
		lie  lie
		what string
	}{
		{"a deletion is acknowledged and lost", sometimes("HDEL", func(c []string) []string {
			return eval("return redis.call('HEXISTS', KEYS[1], ARGV[1])", c[1], c[2])
		}), "no order of the"},
		{"an increment is done twice", sometimes("HINCRBY", func(c []string) []string {
			return eval("redis.call('HINCRBY', KEYS[1], ARGV[1], ARGV[2]) return redis.call('HINCRBY', KEYS[1], ARGV[1], ARGV[2])", c[1], c[2], c[3])
		}), "no order of the"},
		{"one field of two is set", sometimes("HSET", func(c []string) []string {
			return eval("local n = redis.call('HEXISTS', KEYS[1], ARGV[3]) return redis.call('HSET', KEYS[1], ARGV[1], ARGV[2]) + 1 - n",
				c[1], c[2], c[3], c[len(c)-2])
		}), "no order of the"},
		{"a field from nowhere", sometimes("HGETALL", func([]string) []string { return say("c", "x") }), "no order of the"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			env := servers.lying(t, tt.lie)
			expectLie(t, env, NewHashes, tt.what)
		})
	}
}
