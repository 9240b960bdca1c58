package workload

import (
	"testing"
	"time"
)

func TestCounters(t *testing.T) {
	env := startShard(t).lying(t)
	w := NewCounters(env)
	runFor(t, env, w, time.Second)
	expectClean(t, env, w)
}

func TestCountersFindsLies(t *testing.T) {
	servers := startServer(t)
	for _, tt := range []struct {
		name string
		lie  lie
	}{
		{"an addition is acknowledged and lost", sometimes("INCR", func(c []string) []string {
			return eval("return (redis.call('GET', KEYS[1]) or 0) + 1", c[1])
		})},
		{"an addition is done twice", sometimes("INCRBY", func(c []string) []string {
			return eval("local n = redis.call('INCRBY', KEYS[1], ARGV[1]) redis.call('INCRBY', KEYS[1], ARGV[1]) return n", c[1], c[2])
		})},
		{"reads are stale", sometimes("GET", func([]string) []string { return eval("return false") })},
	} {
		t.Run(tt.name, func(t *testing.T) {
			env := servers.lying(t, tt.lie)
			expectLie(t, env, NewCounters, "no order of the")
		})
	}
}
