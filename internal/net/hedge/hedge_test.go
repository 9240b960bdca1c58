package hedge

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
)

func TestFirst(t *testing.T) {
	transient, final := errors.New("transient"), errors.New("final")
	type outcome struct {
		after time.Duration
		err   error
	}
	stalls := outcome{after: time.Hour}
	for name, c := range map[string]struct {
		attempts []outcome // later ones stall
		winner   int
		err      error
		took     time.Duration
	}{
		"a quick answer":                   {[]outcome{{after: 99}}, 0, nil, 99},
		"a quick failure":                  {[]outcome{{5, transient}}, 0, transient, 5},
		"the third attempt answers":        {[]outcome{stalls, stalls, {after: 1}}, 2, nil, 111},
		"a slow answer outlasts a failure": {[]outcome{{after: 105}, {1, transient}}, 0, nil, 105},
		"a final error":                    {[]outcome{stalls, {1, final}}, 1, final, 101},
		"the context ends":                 {nil, 0, context.DeadlineExceeded, 1005},
	} {
		bubble.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 1005)
			defer cancel()
			plan := Plan[int]{After: 100, Every: 10, Final: func(err error) bool { return err == final }}
			began := time.Now()
			winner, err := plan.First(ctx, func(ctx context.Context, n int) (int, error) {
				o := stalls
				if n < len(c.attempts) {
					o = c.attempts[n]
				}
				select {
				case <-time.After(o.after):
					return n, o.err
				case <-ctx.Done():
					return 0, ctx.Err()
				}
			})
			if took := time.Since(began); winner != c.winner || !errors.Is(err, c.err) || took != c.took {
				t.Errorf("%s: attempt %d returned %v after %v", name, winner, err, took)
			}
		})
	}
}

func TestLateSuccessIsDiscarded(t *testing.T) {
	var discarded []int
	plan := Plan[int]{After: 1, Every: time.Hour, Discard: func(n int) { discarded = append(discarded, n) }}
	winner, err := plan.First(t.Context(), func(ctx context.Context, n int) (int, error) {
		if n == 0 {
			<-ctx.Done()
		}
		return n, nil
	})
	if winner != 1 || err != nil || !slices.Equal(discarded, []int{0}) {
		t.Errorf("attempt %d returned %v, discarded %v", winner, err, discarded)
	}
}
