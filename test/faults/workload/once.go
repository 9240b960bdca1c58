package workload

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
)

// Once checks that each command on a connection that stays open is executed exactly once, and gets its true reply.
// Every connection has a counter of its own, so it knows all replies in advance.
type Once struct {
	env        *Env
	operations atomic.Int64
}

// NewOnce returns the workload.
func NewOnce(env *Env) *Once { return &Once{env: env} }

// Name is "once".
func (w *Once) Name() string { return "once" }

// Clients is one for each primary port of a usual shard.
func (w *Once) Clients() int { return 3 }

// Operations counts the pipelines that were answered.
func (w *Once) Operations() int { return int(w.operations.Load()) }

// Check has nothing to add: each reply was checked when it arrived.
func (w *Once) Check(context.Context, *Client) error { return nil }

// Run sends pipelines on one connection after another.
func (w *Once) Run(ctx context.Context, _ int, c *Client) {
	c.eachSession(ctx, w.Name(), func(s *session) {
		key := w.env.key(w.Name(), s.process)
		if r := s.do("SET", key, 0); r.Value != "OK" {
			return
		}
		for n := int64(0); c.Think(ctx); w.operations.Add(1) {
			var commands [][]any
			var want []any
			for range 1 + c.Rand.IntN(3) {
				more, replies := increment(c.Rand.IntN(4), key, n)
				commands, want, n = append(commands, more...), append(want, replies...), n+1
			}
			r := s.pipeline(commands...)
			w.env.Trace.note(r, []any{commands})
			if r.Outcome != Done || slices.ContainsFunc(r.Value.([]any), isLogFull) {
				return
			}
			if fmt.Sprint(r.Value) != fmt.Sprint(want) {
				s.report("%v was answered with %v, not %v", commands, r.Value, want)
				return
			}
		}
	})
}

// increment returns one of four ways to increment a counter whose value is n, and the replies.
func increment(way int, key string, n int64) (commands [][]any, replies []any) {
	incr := Cmd("INCR", key)
	switch way {
	case 0: // if the read were repeated, it would see the write
		return [][]any{Cmd("GET", key), incr}, []any{strconv.FormatInt(n, 10), n + 1}
	case 1:
		return [][]any{Cmd("MULTI"), incr, Cmd("EXEC")}, []any{"OK", "QUEUED", []any{n + 1}}
	case 2:
		return [][]any{Cmd("EVAL", "return redis.call('INCR', KEYS[1])", 1, key)}, []any{n + 1}
	}
	return [][]any{incr}, []any{n + 1}
}
