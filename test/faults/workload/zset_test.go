package workload

import (
	"slices"
	"testing"
	"time"
)

func TestSortedSets(t *testing.T) {
	env := startServer(t).lying(t)
	w := NewSortedSets(env)
	runFor(t, env, w, time.Second)
	expectClean(t, env, w)
}

func TestSortedSetsFindsLies(t *testing.T) {
	servers := startServer(t)
	for _, tt := range []struct {
		name string
		lie  lie
		what string
	}{
		{"an addition is acknowledged and lost", sometimes("ZADD", func(c []string) []string {
			return eval("if ARGV[1] == 'INCR' then return '1' end if ARGV[1] == 'GT' then return 1 end return redis.call('EXISTS', KEYS[1])", c[1:]...)
		}), "no order of the"},
		{"GT is left out", always("ZADD", func(c []string) []string {
			if c[2] == "GT" {
				return slices.Delete(slices.Clone(c), 2, 3)
			}
			return c
		}), "no order of the"},
		{"an increment is done twice", sometimes("ZINCRBY", func(c []string) []string {
			return eval("local n = redis.call('ZINCRBY', KEYS[1], ARGV[1], ARGV[2]) redis.call('ZINCRBY', KEYS[1], ARGV[1], ARGV[2]) return n", c[1:]...)
		}), "no order of the"},
		{"a pop does not remove", always("ZPOPMIN", func(c []string) []string { return []string{"ZRANGE", c[1], "0", "0", "WITHSCORES"} }), "no order of the"},
		{"a pop of the other end", always("ZPOPMAX", func(c []string) []string { return []string{"ZPOPMIN", c[1]} }), "no order of the"},
		{"a removal is acknowledged and lost", sometimes("ZREM", func(c []string) []string {
			return eval("return redis.call('ZSCORE', KEYS[1], ARGV[1]) and 1 or 0", c[1:]...)
		}), "no order of the"},
		{"the wrong order", sometimes("ZRANGE", func([]string) []string { return say("m1", "5", "m0", "4") }), "no order of the"},
		{"a member from nowhere", sometimes("ZRANGE", func([]string) []string { return say("x", "5") }), "no order of the"},
		{"an error", sometimes("ZADD", func([]string) []string { return eval("return redis.error_reply('ERR no')") }), "was answered with ERR"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			env := servers.lying(t, tt.lie)
			expectLie(t, env, NewSortedSets, tt.what)
		})
	}
}
