package mover

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/server/rolemove"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/test/bubble"
)

type closeOnly struct {
	net.Listener
	close func()
}

func (l closeOnly) Close() error {
	l.close()
	return nil
}

func TestMachineStaysUnfitUntilATrialShowsOtherwise(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var filtered, hasNode, listens bool
		var mark *fleet.Unfitness
		var trials, events int
		locked := func(f func()) {
			mu.Lock()
			defer mu.Unlock()
			f()
		}

		c := selfCheck{
			self: roster.Machine{Name: "a", Address: "192.0.2.1"}, history: new(History), lostBucket: new(atomic.Bool), log: slog.New(slog.DiscardHandler),
			bucketInDoubt: func() bool { return false },
			held:          func(context.Context) bool { return false },
			announce:      func(context.Context, string) { locked(func() { events++ }) },
		}
		c.read = func(context.Context) (ports []int, now *fleet.Unfitness, _ error) {
			locked(func() {
				now = mark
				if hasNode {
					ports = []int{7000}
				}
			})
			return ports, now, nil
		}
		c.write = func(_ context.Context, next *fleet.Unfitness) error {
			locked(func() { mark = next })
			return nil
		}
		c.glance = func(_ context.Context, addresses []string) (portFails, _ bool) {
			locked(func() { portFails = filtered && len(addresses) > 0 })
			return portFails, false
		}
		c.listen = func(string) (net.Listener, error) {
			mu.Lock()
			defer mu.Unlock()
			if hasNode {
				return nil, syscall.EADDRINUSE
			}
			listens = true
			return closeOnly{close: func() { locked(func() { listens = false }) }}, nil
		}
		c.trial = func(_ context.Context, addresses []string) (all []rolemove.Report) {
			mu.Lock()
			defer mu.Unlock()
			trials++
			result := rolemove.Fails
			if !filtered && (hasNode || listens) {
				result = rolemove.Works
			}
			for _, name := range []string{"a", "b", "c"} {
				all = append(all, rolemove.Report{Machine: name, Paths: rolemove.Paths{Ports: map[string]rolemove.Result{addresses[0]: result}}})
			}
			return all
		}

		go c.watch(t.Context()) // the bubble waits for it
		time.Sleep(selfCheckEvery / 2)
		for _, step := range []struct {
			name                   string
			filtered, hasNode      bool
			lasts                  time.Duration
			tries, marked, replace bool
			events                 int
		}{
			{"healthy", false, true, time.Minute, false, false, false, 0},
			{"a brief filter", true, true, 50 * time.Second, true, true, false, 0},
			{"repaired", false, true, selfCheckEvery, true, false, false, 0},
			{"another brief one", true, true, 50 * time.Second, true, true, false, 0},
			{"it lasts", true, true, time.Minute, true, true, true, 1},
			{"its node is gone", true, false, time.Hour, true, true, true, 1},
			{"repaired without a node", false, false, selfCheckEvery, true, false, false, 1},
		} {
			locked(func() { filtered, hasNode, trials = step.filtered, step.hasNode, 0 })
			time.Sleep(step.lasts)
			locked(func() {
				if trials > 0 != step.tries || (mark != nil) != step.marked || (mark != nil && mark.Replace) != step.replace || events != step.events || listens {
					t.Errorf("%s: %d trials, %d events, the mark %+v, listens: %v", step.name, trials, events, mark, listens)
				}
			})
		}
	})
}
