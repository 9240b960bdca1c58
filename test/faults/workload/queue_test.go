package workload

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestParcels(t *testing.T) {
	done, refused, unknown := Result{Outcome: Done}, Result{Outcome: Refused}, Result{Outcome: Unknown}
	failed := Result{Outcome: Done, Err: errors.New("ERR")}
	p := newParcels()
	pushed := func(r Result, values ...string) {
		p.push(values)
		p.pushed(values, r)
	}
	removed := func(r Result, value, what string) {
		t.Helper()
		expectError(t, value, p.removed(r, value), what)
	}
	compare := func(left, what string) {
		t.Helper()
		expectError(t, left, p.compare(strings.Fields(left)), what)
	}
	pushed(done, "a", "b")
	pushed(refused, "r")
	pushed(unknown, "u")
	pushed(failed, "f")
	compare("b a", "")
	compare("a b", "")
	compare("u f a b", "")
	compare("a", "1 were acknowledged and are neither there nor popped, and only 0 pops had no answer: b")
	compare("a b a", "a is there 2 times")
	compare("r a b", "r is there and was refused")
	compare("x a b", "x is there and was never pushed")
	removed(refused, "", "")
	removed(done, "", "")
	compare("b", "are neither there nor popped")
	removed(done, "a", "")
	compare("b", "")
	compare("b a", "a is there and came out of the queue")
	removed(done, "a", "a came out of the queue twice")
	removed(done, "x", "x came out of the queue and was never pushed")
	removed(done, "u", "")
	removed(unknown, "", "")
	compare("", "")
	pushed(done, "c")
	compare("", "2 were acknowledged and are neither there nor popped, and only 1 pops had no answer: b c")
	removed(failed, "", "")
	compare("", "")
	removed(done, "r", "")
	compare("", "r came out of the queue and was refused")
}

func TestQueues(t *testing.T) {
	env := startServer(t).lying(t)
	w := NewQueues(env)
	runFor(t, env, w, time.Second)
	expectClean(t, env, w)
}

func TestQueuesFindsLies(t *testing.T) {
	servers := startServer(t)
	for _, tt := range []struct {
		name string
		lie  lie
		what string
	}{
		{"a push is acknowledged and lost", sometimes("LPUSH", func(c []string) []string {
			return eval("return redis.call('LLEN', KEYS[1]) + #ARGV", c[1:]...)
		}), "are neither there nor popped"},
		{"a pop does not remove", sometimes("RPOP", func(c []string) []string { return []string{"LINDEX", c[1], "-1"} }), "came out of the queue"},
		{"the newest is popped", sometimes("RPOP", func(c []string) []string { return []string{"LPOP", c[1]} }), "no order of the"},
		{"a blocking pop takes two", always("BRPOP", func(c []string) []string {
			return eval("local v = redis.call('RPOP', KEYS[1]) redis.call('RPOP', KEYS[1]) return v and {KEYS[1], v}", c[1])
		}), "are neither there nor popped"},
		{"a move copies", sometimes("LMOVE", func(c []string) []string {
			return eval("local v = redis.call('LINDEX', KEYS[1], -1) if v then redis.call('LPUSH', ARGV[1], v) end return v", c[1], c[2])
		}), "no order of the"},
		{"a removal is acknowledged and lost", sometimes("LREM", func(c []string) []string {
			return eval("return redis.call('LPOS', KEYS[1], ARGV[2]) and 1 or 0", c[1:]...)
		}), "came out of the queue"}, // and is still there, or comes out once more before that is looked for
		{"a value from nowhere", sometimes("LRANGE", func([]string) []string { return say("") }), "no order of the"},
		{"an error", sometimes("LPUSH", func([]string) []string { return eval("return redis.error_reply('ERR no')") }), "was answered with ERR"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			env := servers.lying(t, tt.lie)
			expectLie(t, env, NewQueues, tt.what)
		})
	}
}
