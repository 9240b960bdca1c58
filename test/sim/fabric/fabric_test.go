package fabric

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
)

// Each rule lasts for a minute, and the caller waits for the given time.
func TestCall(t *testing.T) {
	for name, c := range map[string]struct {
		rule              Rule
		patience, returns time.Duration
		err               error
		servedThen, later bool
	}{
		"another route":       {Rule{From: "other", Effect: Drop}, time.Second, 0, nil, true, true},
		"delay":               {Rule{To: "server", Delay: 2 * time.Second}, time.Hour, 2 * time.Second, nil, true, true},
		"held request":        {Rule{To: "server", Effect: Hold}, time.Hour, time.Minute, nil, true, true},
		"late request":        {Rule{To: "server", Effect: Hold}, time.Second, time.Second, context.DeadlineExceeded, false, true},
		"lost request":        {Rule{To: "server", Effect: Drop}, time.Second, time.Second, context.DeadlineExceeded, false, false},
		"lost answer":         {Rule{From: "server", Effect: Drop}, time.Second, time.Second, context.DeadlineExceeded, true, true},
		"lost answer, healed": {Rule{From: "server", Effect: Drop}, time.Hour, time.Minute, ErrReset, true, true},
		"refused":             {Rule{To: "server", Effect: Refuse}, time.Second, 0, ErrRefused, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				f := New(1)
				defer f.Close()
				time.AfterFunc(time.Minute, f.Add(c.rule))
				ctx, cancel := context.WithTimeout(t.Context(), c.patience)
				defer cancel()
				var served atomic.Bool
				began := time.Now()
				_, err := Call(ctx, f.Host("client"), "server", func() bool { return served.Swap(true) })
				if took := time.Since(began).Truncate(time.Second); !errors.Is(err, c.err) || took != c.returns || served.Load() != c.servedThen {
					t.Errorf("returned %v after %v, served: %v", err, took, served.Load())
				}
				time.Sleep(time.Hour)
				if served.Load() != c.later {
					t.Errorf("served in the end: %v", served.Load())
				}
			})
		})
	}
}

func TestPauseOutlastsDeadline(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := New(1)
		defer f.Close()
		h, began := f.Host("client"), time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, _ = Call(ctx, h, "server", func() *time.Timer { return time.AfterFunc(time.Minute, h.Pause()) })
		if took := time.Since(began); took < time.Minute {
			t.Errorf("a paused caller returned after %v", took)
		}
	})
}

func TestKilledHostSendsNothing(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := New(1)
		defer f.Close()
		h := f.Host("client")
		h.Kill()
		_, err := Call(t.Context(), h, "server", func() bool { t.Error("served"); return true })
		time.Sleep(time.Second)
		if err != ErrKilled {
			t.Error(err)
		}
	})
}
