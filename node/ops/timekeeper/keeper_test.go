package timekeeper

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// bucket is the only witness of a keeper.
type bucket struct {
	requests atomic.Int64
	down     atomic.Bool
}

func startKeeper(t *testing.T, clock *Clock) (*Keeper, *bucket) {
	b := &bucket{}
	k := New(Env{
		Clock: clock, Logger: slog.New(slog.DiscardHandler), Primary: func() bool { return true }, Changed: func() {},
		BucketTime: func(context.Context) time.Time {
			if b.requests.Add(1); b.down.Load() {
				return time.Time{}
			}
			return time.Now().Truncate(time.Second)
		},
	})
	k.Saw(nil)
	t.Cleanup(k.Start(t.Context()))
	return k, b
}

func TestACorrectClockIsCheckedOnlyForAReason(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		k, b := startKeeper(t, NewClock(nil))
		for _, c := range []struct {
			peerAhead time.Duration
			want      int64
		}{{0, 1}, {0, 1}, {time.Minute, 2}} {
			k.Saw([]etcdfence.NodeInfo{{ID: "a", Updated: time.Now().Add(c.peerAhead)}})
			time.Sleep(2 * time.Hour)
			if got := b.requests.Load(); got != c.want || k.Describe() != (etcdfence.NodeClock{}) {
				t.Errorf("%+v: %d requests, %+v", c, got, k.Describe())
			}
		}
	})
}

func TestAStepWithoutAWitnessIsBelievedInTheEnd(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var shift atomic.Int64
		clock := NewClock(func() time.Duration { return time.Duration(shift.Load()) })
		k, b := startKeeper(t, clock)
		b.down.Store(true)
		shift.Store(int64(time.Hour))
		for _, want := range []time.Duration{0, time.Hour} {
			time.Sleep(patience * 3 / 4)
			if got := time.Until(clock.Now()); got != want || k.Believed() != (want != 0) {
				t.Errorf("the time is %v ahead, want %v; believed: %v", got, want, k.Believed())
			}
		}
	})
}

// The engine converts one time for each batch of commands.
func BenchmarkAt(b *testing.B) {
	at, now := NewClock(nil).At, time.Now()
	for b.Loop() {
		at(now)
	}
}
