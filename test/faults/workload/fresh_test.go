package workload

import "testing"

func TestFresh(t *testing.T) {
	server := startServer(t)
	takesFresh := always("CLIENT", instead(sayOK...))
	everywhere := func(w *Fresh) func() bool {
		return func() bool { return w.answered[0].Load() }
	}
	t.Run("true reads pass", func(t *testing.T) {
		env := server.lying(t, takesFresh)
		w := NewFresh(env)
		runFor(t, env, w, firstRun, everywhere(w))
		expectClean(t, env, w)
	})
	t.Run("stale reads are found", func(t *testing.T) {
		const first = "local v = redis.call('GET', KEYS[1]) if v then redis.call('SETNX', KEYS[1]..':first', v) end return redis.call('GET', KEYS[1]..':first')"
		env := server.lying(t, takesFresh.then(always("GET", func(command []string) []string { return eval(first, command[1]) })))
		w := NewFresh(env)
		runFor(t, env, w, firstRun, everywhere(w))
		expectFound(t, env, "no order of the")
	})
}
