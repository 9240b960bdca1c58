package s3segments

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/test/bubble"
)

func TestHedger(t *testing.T) {
	const s = time.Second
	type call struct {
		takes time.Duration
		err   error
	}
	for name, c := range map[string]struct {
		usual            time.Duration
		calls            []call
		want             error
		took, usualAfter time.Duration
	}{
		"in time":          {0, []call{{s / 2, nil}}, nil, s / 2, s / 2},
		"late":             {0, []call{{9 * s, nil}, {s / 2, nil}}, nil, s + s/2, s / 2},
		"both are slow":    {0, []call{{5 * s, nil}, {5 * s, nil}}, nil, 5 * s, 5 * s},
		"slow as usual":    {5 * s, []call{{6 * s, nil}}, nil, 6 * s, 6 * s},
		"the second fails": {0, []call{{5 * s, nil}, {s, errInjected}}, nil, 5 * s, 5 * s},
		"the first fails":  {0, []call{{2 * s, errInjected}, {9 * s, nil}}, errInjected, 2 * s, 0},
	} {
		bubble.Test(t, func(t *testing.T) {
			var calls atomic.Int32
			h, began := hedger{usual: c.usual}, time.Now()
			err := h.run(t.Context(), func(ctx context.Context) error {
				this := c.calls[calls.Add(1)-1]
				if err := backoff.Sleep(ctx, this.takes); err != nil {
					return err
				}
				return this.err
			})
			if err != c.want || time.Since(began) != c.took || h.usual != c.usualAfter || int(calls.Load()) != len(c.calls) {
				t.Errorf("%s: %v after %v and %d calls; usual is %v", name, err, time.Since(began), calls.Load(), h.usual)
			}
		})
	}
}
