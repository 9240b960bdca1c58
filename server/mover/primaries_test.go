package mover

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/server/rolemove"
	"github.com/redoubtdb/redoubt/server/timing"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim"
)

// Each simulated node has a machine of the same name. All of them review, and none can connect to the primary.
func TestReviewOfAnUnreachablePrimary(t *testing.T) {
	for name, c := range map[string]struct {
		held, dies, leaves bool
		attempts, events   int
	}{
		"it moves once":         {attempts: 1, events: 1},
		"a hold":                {held: true},
		"a crash is no move":    {dies: true, attempts: 1},
		"an operator was first": {leaves: true},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				s := sim.Start(t, sim.Options{})
				primary := func() *sim.Node {
					n, _, err := s.AwaitPrimary(t.Context(), 0)
					if err != nil {
						t.Fatal(err)
					}
					return n
				}
				first, events := primary(), new(atomic.Int32)
				time.Sleep(5 * time.Second)
				r := primaryReview{
					fence: s.Fence, machineOf: map[string]string{}, history: new(History), log: slog.New(slog.DiscardHandler),
					held: func(context.Context) bool { return c.held }, announce: func(context.Context, string, string) { events.Add(1) },
					trial: func(_ context.Context, ports []string) (all []rolemove.Report) {
						time.Sleep(trialTime)
						results := map[string]rolemove.Result{ports[0]: rolemove.Fails, ports[1]: rolemove.Works, ports[2]: rolemove.Works}
						for _, n := range s.Nodes {
							all = append(all, rolemove.Report{Machine: n.ID, Paths: rolemove.Paths{Ports: results}})
						}
						return all
					},
				}
				for _, n := range s.Nodes {
					r.machineOf[n.ID] = n.ID
				}
				var reviews sync.WaitGroup
				for _, n := range s.Nodes {
					own := r
					own.self = n.ID
					reviews.Go(func() {
						if err := own.run(t.Context()); err != nil {
							t.Error(err)
						}
					})
				}
				if time.Sleep(trialTime - timing.FastTick); c.dies {
					first.Kill()
				} else if c.leaves {
					if err := s.Fence.RequestHandover(t.Context(), etcdfence.Handover{}); err != nil {
						t.Error(err)
					}
				}
				reviews.Wait()
				if stays := r.history.recentStays(); (stays[first.ID].Why != "") != c.held {
					t.Errorf("reasons to stay: %v", stays)
				}
				if stays, attempts := primary() == first, r.history.recent(); stays != c.held || len(attempts) != c.attempts || int(events.Load()) != c.events {
					t.Errorf("stays: %v, %d events, attempts: %+v", stays, events.Load(), attempts)
				}
			})
		})
	}
}

func TestClockThatIsAheadMovesAPrimaryOnlyWhileMovesAreOn(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := sim.Start(t, sim.Options{Nodes: 2, Configure: func(c *node.Config) { c.NoClockFailover = true }})
		first, _, err := s.AwaitPrimary(t.Context(), 0)
		if err != nil {
			t.Fatal(err)
		}
		first.ShiftClock(2 * time.Hour)
		machineOf := map[string]string{s.Nodes[0].ID: "b", s.Nodes[1].ID: "b"}
		machineOf[first.ID] = "a"
		for _, off := range []bool{true, false} {
			time.Sleep(time.Minute)
			event := ""
			r := primaryReview{
				self: "b", fence: s.Fence, machineOf: machineOf, history: new(History), log: slog.New(slog.DiscardHandler),
				held: func(context.Context) bool { return false }, announce: func(_ context.Context, _, message string) { event = message },
				trial: func(_ context.Context, ports []string) []rolemove.Report {
					paths := rolemove.Paths{Ports: map[string]rolemove.Result{ports[0]: rolemove.Works, ports[1]: rolemove.Works}}
					return []rolemove.Report{{Machine: "a"}, {Machine: "b", MovesOff: off, Paths: paths}}
				},
			}
			if err := r.run(t.Context()); err != nil {
				t.Fatal(err)
			}
			now, _, err := s.AwaitPrimary(t.Context(), 0)
			announced := strings.HasSuffix(event, "from a to b, because the clock of node "+first.ID+" is 2h0m0s ahead")
			if stays := now == first; err != nil || stays != off || announced == off {
				t.Errorf("moves off: %v, stays: %v, event %q: %v", off, stays, event, err)
			}
		}
	})
}
