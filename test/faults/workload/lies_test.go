package workload

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// history is short for the tables.
type history = []porcupine.Operation

// always tells a lie in place of every command of a name.
func always(name string, instead func(command []string) []string) lie {
	return func(_ map[string]int, command []string) []string {
		if command[0] == name {
			return instead(command)
		}
		return command
	}
}

// sometimes tells a lie in place of every fifth command of a name.
func sometimes(name string, instead func(command []string) []string) lie {
	var said atomic.Int64
	return func(_ map[string]int, command []string) []string {
		if command[0] == name && said.Add(1)%5 == 0 {
			return instead(command)
		}
		return command
	}
}

// eval is a command that runs a script on a key.
func eval(lua string, keyAndArgs ...string) []string {
	keys := "0"
	if len(keyAndArgs) > 0 {
		keys = "1"
	}
	return append([]string{"EVAL", lua, keys}, keyAndArgs...)
}

// runOnly runs a workload for d and leaves it unjudged.
func runOnly(env *Env, w Workload, d time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	env.Run(ctx, []Workload{w})
}

func judgeRun(t *testing.T, env *Env, w Workload) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testenv.Patience)
	defer cancel()
	c := env.NewClient()
	defer c.Close()
	if err := w.Check(ctx, c); err != nil {
		t.Fatalf("%s: %v", w.Name(), err)
	}
}

// expectError fails the test unless err says what, or there is none and what is "".
func expectError(t *testing.T, about any, err error, what string) {
	t.Helper()
	switch {
	case what == "" && err != nil:
		t.Errorf("%v: %v", about, err)
	case what != "" && (err == nil || !strings.Contains(err.Error(), what)):
		t.Errorf("%v: error %v, want one that says %q", about, err, what)
	}
}
