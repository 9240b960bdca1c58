package server

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestPace(t *testing.T) {
	const short = 20 * time.Microsecond
	many := func(n int, d ...time.Duration) []time.Duration { return slices.Repeat(d, n) }
	for _, tc := range []struct {
		name       string
		batches    []time.Duration
		slow, fast bool // whether the next turn is expected to be long if it asks for slow or fast commands
	}{
		{name: "new", slow: true},
		{name: "new and short", batches: many(paceMemory-1, short), slow: true},
		{name: "short", batches: many(paceMemory, short)},
		{name: "once without a processor", batches: append(many(paceMemory, short), time.Second)},
		{name: "slow", batches: many(2, time.Second), slow: true, fast: true},
		{name: "slow among short", batches: many(20, short, 5*time.Millisecond), slow: true, fast: true},
		{name: "somewhat slow", batches: many(20, longBatch*3/2), slow: true, fast: true},
		{name: "slow once upon a time", batches: append(many(100, time.Second), many(20, short)...)},
	} {
		var l pace
		for _, d := range tc.batches {
			l.note(d)
		}
		slow, fast := l.long(func() bool { return false }), l.long(func() bool { return true })
		if slow != tc.slow || fast != tc.fast {
			t.Errorf("%s: average %v, long: %v for slow commands, %v for fast ones, want %v and %v", tc.name, l.average, slow, fast, tc.slow, tc.fast)
		}
	}
}

func TestBatchIsFast(t *testing.T) {
	table := command.NewTable(command.Data(), engine.Rows())
	for _, tc := range []struct {
		name     string
		requests [][]string
		want     bool
	}{
		{"nothing", nil, true},
		{"fast ones", [][]string{{"GET", "a"}, {"SETNX", "a", "b"}, {"INCR", "c"}}, true},
		{"a slow one", [][]string{{"GET", "a"}, {"KEYS", "*"}}, false},
		{"a subcommand", [][]string{{"CLIENT", "LIST"}}, false},
		{"an unknown one", [][]string{{"NOSUCH"}}, false},
		{"many arguments", [][]string{append([]string{"MGET"}, make([]string, engine.FewArgs)...)}, false},
		{"long arguments", [][]string{{"SETNX", "a", strings.Repeat("v", fewBytes)}}, false},
	} {
		var ch batch
		for _, r := range tc.requests {
			for _, a := range r {
				ch.args = append(ch.args, []byte(a))
			}
			ch.ends = append(ch.ends, len(ch.args))
		}
		if got := ch.small(0) && ch.all(0, table, engine.Fast); got != tc.want {
			t.Errorf("%s: %v, want %v", tc.name, got, tc.want)
		}
	}
}

// Beside connections with pipelines of slow commands, a client that asks for
// little waits for a few of those commands and not for one of each connection.
func TestSmallRequestsBesideSlowPipelines(t *testing.T) {
	testenv.Extended(t)
	const crowd, tries = 24, 9
	n := serve(t, &command.Command{Name: "spin", Group: "generic", Since: "1.0.0", Arity: 1, Flags: command.ReadOnly, Handler: func(x *command.Ctx) {
		for began := time.Now(); time.Since(began) < engine.BatchTime; { // which ends a batch
		}
		x.Out.OK()
	}})
	small := talk(t, n)
	small.Conn.SetDeadline(time.Time{}) // the race detector makes it slow
	var slow atomic.Int64               // commands that were answered
	var wg sync.WaitGroup
	for range crowd {
		c := talk(t, n)
		c.Conn.SetDeadline(time.Time{})
		wg.Go(func() {
			const pipelined = 8
			for {
				if _, err := io.WriteString(c.Conn, strings.Repeat("SPIN\r\n", pipelined)); err != nil {
					return // the end, below
				}
				for range pipelined {
					if _, err := c.R.ReadString('\n'); err != nil {
						return
					}
					slow.Add(1)
				}
			}
		})
	}
	testenv.Eventually(t, 5*time.Minute, "the crowd to be served", func(context.Context) error {
		if n := slow.Load(); n < crowd {
			return fmt.Errorf("%d slow commands", n)
		}
		return nil
	})
	var waited []int64
	for range tries {
		before := slow.Load()
		small.Ask("STRLEN k")
		waited = append(waited, slow.Load()-before)
	}
	n.each(func(c *conn) { c.out.end(net.ErrClosed) })
	wg.Wait()
	slices.Sort(waited)
	if median := waited[tries/2]; median > crowd/2 {
		t.Errorf("beside %d connections with slow pipelines, a small request waited for %d slow commands (of all tries: %v)", crowd, median, waited)
	}
}
