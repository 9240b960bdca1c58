package api

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
)

func TestQuorumWatch(t *testing.T) {
	silent := func(ctx context.Context) error {
		<-ctx.Done()
		return ctx.Err()
	}
	bubble.Test(t, func(t *testing.T) {
		var q quorumWatch
		check := func(name string, wantLost bool, within time.Duration, read func(context.Context) error) {
			t.Helper()
			began := time.Now()
			if lost := !q.check(t.Context(), read).IsZero(); lost != wantLost || time.Since(began) > within {
				t.Errorf("%s: lost is %t after %v", name, lost, time.Since(began))
			}
		}

		var reads atomic.Int64
		check("one silent member", false, time.Second, func(ctx context.Context) error {
			if reads.Add(1) == 1 {
				return silent(ctx)
			}
			return nil
		})
		check("an election", false, time.Second, func(context.Context) error { return errors.New("leader changed") })
		check("no quorum", true, 5*time.Second, silent)
		check("the next request", true, 0, silent)
		time.Sleep(2 * healthKept)
		check("its return", false, 0, func(context.Context) error { return nil })
	})
}
