package switchover

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/region/pairing"
)

// resumePatience is how long a standby waits for the primary region to act on a cancellation. It fits in an API request.
const resumePatience = 10 * time.Second

// Cancel cancels a switchover that is not yet decided. In the primary region it needs neither a daemon nor the standby.
// In the standby it waits, even with NoWait, until writes that may have stopped are reported to have resumed.
// Errors: ErrRefused, ErrStale.
func (r *Region) Cancel(ctx context.Context, o Options) (*Status, error) {
	cancelled, local, err := r.askPrimary(ctx, o, func(primary *pairing.Record, local bool) (*pairing.Record, error) {
		next, err := pairing.Cancel(primary, time.Now())
		if next != nil {
			next.MayBeStopped = !local && primary.In(pairing.Switching)
		}
		return next, err
	})
	if err == nil && !local && cancelled.MayBeStopped {
		err = r.awaitResumption(ctx, o, cancelled)
	}
	if err != nil {
		return nil, err
	}
	return r.finish(ctx, o, nil, pairing.Primary)
}

func (r *Region) awaitResumption(ctx context.Context, o Options, cancelled *pairing.Record) error {
	o.report("waiting for the primary region to resume writes")
	limited, cancel := context.WithTimeout(ctx, resumePatience)
	defer cancel()
	for ; limited.Err() == nil; _ = backoff.Sleep(limited, 4*busyPoll) {
		if report, _ := r.other.Report(limited, cancelled.Region); report != nil && report.Record >= cancelled.Number && report.Writing() {
			return nil
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return pairing.Refuse("the cancellation is recorded, but the primary region has not confirmed that it accepts writes; " +
		"its mirror may be stopped. Run `redoubt switchover --cancel` there")
}
