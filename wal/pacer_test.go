package wal

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
)

const ms = time.Millisecond

func TestDepthFollowsLatency(t *testing.T) {
	for _, c := range []struct {
		name       string
		idle, busy time.Duration
		appends    int
		want       int
	}{
		{"a member on the same machine", ms / 2, ms / 2, 100, 1},
		{"the same under load", ms / 2, 5 * ms, 100, 1},
		{"near zones", 2 * ms, 2 * ms, 100, 2},
		{"far zones", 5 * ms, 6 * ms, 100, maxDepth},
		{"appends queue", 5 * ms, 15 * ms, 100, 2},
		{"etcd is overloaded", 5 * ms, 100 * ms, 100, 1},
		{"etcd's leader has moved away", ms, 5 * ms, 2 * baseSpan, maxDepth},
	} {
		var p pacer
		p.observe(c.idle, 1)
		for range c.appends {
			p.observe(c.busy, 1)
		}
		if got := p.depth(); got != c.want {
			t.Errorf("%s: depth %d, want %d", c.name, got, c.want)
		}
	}
}

func TestLargeAppendsDoNotRaiseTheDepth(t *testing.T) {
	var p pacer
	p.observe(ms/2, 1)
	for range 3 * baseSpan {
		p.observe(5*ms, smallAppend+1)
	}
	if got := p.depth(); got != 1 {
		t.Errorf("depth %d for a member on the same machine", got)
	}
}

func TestTurn(t *testing.T) {
	p := pacer{fixed: 4, smoothed: 8 * ms}
	for _, c := range []struct {
		name string
		load load
		send bool
		wait time.Duration
	}{
		{"nothing in flight", load{}, true, 0},
		{"too soon", load{appends: 1, sinceLast: ms / 2}, false, 3 * ms / 2},
		{"in time", load{appends: 3, sinceLast: 2 * ms}, true, 0},
		{"a full batch", load{appends: 1, backlog: true}, true, 0},
		{"too many", load{appends: 4, sinceLast: time.Hour, backlog: true}, false, 0},
		{"too large", load{appends: 1, heavy: true, sinceLast: time.Hour, backlog: true}, false, 0},
	} {
		if send, wait := p.turn(c.load); send != c.send || wait != c.wait {
			t.Errorf("%s: %v, %v; want %v, %v", c.name, send, wait, c.send, c.wait)
		}
	}
}

// timedPipeline finishes each entry as the test says.
type timedPipeline struct {
	Writer
	last   Position
	finish func(ctx context.Context, seq uint64) error
}

func (p *timedPipeline) Begin(ctx context.Context, e *Entry) (func() error, error) {
	if err := p.last.Check(e); err != nil {
		return nil, err
	}
	p.last = e.Position()
	return func() error { return p.finish(ctx, e.Seq) }, nil
}

// With a write every 0.1 ms and appends of 6 ms, the mean wait is the append plus half of the interval between two.
func TestAppendsInFlightShortenTheWait(t *testing.T) {
	for inFlight, want := range map[int]time.Duration{1: 9400 * time.Microsecond, 0: 6750 * time.Microsecond} {
		bubble.Test(t, func(t *testing.T) {
			w := &timedPipeline{finish: func(context.Context, uint64) error { time.Sleep(6 * ms); return nil }}
			a := NewAppender(w, 1, Position{}, AppenderConfig{InFlight: inFlight})
			defer a.Close()
			const writes = 2000
			waits := make(chan time.Duration, writes)
			for range writes {
				seq, began := add(t, a, "SET", "k", "v"), time.Now()
				go func() {
					if err := a.WaitCommitted(t.Context(), seq); err != nil {
						t.Error(err)
					}
					waits <- time.Since(began)
				}()
				time.Sleep(ms / 10)
			}
			var sum time.Duration
			for range writes {
				sum += <-waits
			}
			if mean := sum / writes; (mean - want).Abs() > ms/4 {
				t.Errorf("InFlight %d: mean wait %v, want about %v", inFlight, mean, want)
			}
		})
	}
}

func TestEntriesInFlightCommitInOrder(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		answers := map[uint64]chan error{1: make(chan error), 2: make(chan error), 3: make(chan error), 4: make(chan error)}
		w := &timedPipeline{finish: func(ctx context.Context, seq uint64) error {
			select {
			case err := <-answers[seq]:
				return err
			case <-ctx.Done():
				return ctx.Err()
			}
		}}
		var committed []uint64
		a := NewAppender(w, 1, Position{}, AppenderConfig{InFlight: 3, Committed: func(p Position) { committed = append(committed, p.Seq) }})
		for _, want := range []uint64{1, 2, 3, 4, 4} {
			if seq := add(t, a, "SET", "k", "v"); seq != want {
				t.Fatalf("a unit got seq %d, want %d", seq, want)
			}
			synctest.Wait()
		}
		answers[2] <- nil
		synctest.Wait()
		answers[1] <- nil
		synctest.Wait()
		answers[4] <- ErrFenced // ends the append of entry 3 too
		<-a.Done()
		if err := a.Close(); !errors.Is(err, ErrFenced) || !slices.Equal(committed, []uint64{1, 2}) || a.Tail().Seq != 2 {
			t.Errorf("committed %v, tail %v, error %v", committed, a.Tail(), err)
		}
	})
}
