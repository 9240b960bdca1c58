package cadence

import (
	"context"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
)

func TestTimersFireTogether(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		began := time.Now()
		expect := func(now time.Time, want time.Duration) {
			t.Helper()
			if got := now.Sub(began); got != want {
				t.Errorf("it fired after %v, want %v", got, want)
			}
		}
		time.Sleep(300 * time.Millisecond)
		ticker := NewTicker(time.Second)
		for _, want := range []time.Duration{time.Second, 2 * time.Second} {
			time.Sleep(600 * time.Millisecond)
			_ = Sleep(t.Context(), time.Second/2)
			expect(time.Now(), want)
			expect(<-ticker.C, want)
		}
		ticker.Stop()
		if time.Sleep(time.Minute); len(ticker.C) > 0 {
			t.Error("a tick after Stop")
		}
	})
}

func TestActivity(t *testing.T) {
	const period = 100 * time.Millisecond
	bubble.Test(t, func(t *testing.T) {
		var a Activity
		expect := func(when string, want time.Duration) {
			t.Helper()
			if began := time.Now(); a.Sleep(t.Context(), period) != nil || time.Since(began) != want {
				t.Fatalf("%s: it slept for %v, want %v", when, time.Since(began), want)
			}
		}
		for range 2 {
			expect("idle", IdlePeriod)
			time.AfterFunc(period/2, a.Note)
			expect("interrupted", period)
			for range idleAfter / period {
				expect("active", period)
			}
			expect("idle again", IdlePeriod-period)
		}
		ctx, cancel := context.WithCancel(t.Context())
		if cancel(); a.Sleep(ctx, period) == nil {
			t.Error("it ignores its context")
		}
	})
}
