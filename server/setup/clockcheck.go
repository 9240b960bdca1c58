package setup

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
	"github.com/redoubtdb/redoubt/server/clockvote"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
)

// checkClockForInit precedes the creation of the CAs, which nothing replaces automatically if their dates are wrong.
func (s *setup) checkClockForInit(ctx context.Context, bucket founding.Bucket) error {
	var c clockvote.BucketClock
	if s.request.IgnoreClock || !c.Refresh(ctx, clockvote.BucketWitness{Bucket: bucket, Dir: s.dir, Shared: s.state.Shared}) {
		return nil // the next request reports an unreachable bucket
	}
	return refuseOffset(*c.Offset(), "the bucket", time.Now())
}

// checkClockForJoin precedes the machine's registration, so a refusal leaves nothing to remove.
func (s *setup) checkClockForJoin(ctx context.Context) error {
	if s.request.IgnoreClock {
		return nil
	}
	o, err := peer.ClockBeforeJoin(ctx, s.request.Join, s.request.Token)
	if err != nil {
		return err
	}
	return refuseOffset(o, "the server at "+s.request.Join, time.Now())
}

// refuseOffset takes a single witness, because an operator is there to decide which clock is right.
func refuseOffset(o wallclock.Offset, witness string, now time.Time) error {
	if o.Certain().Abs() <= wallclock.Tolerance {
		return nil
	}
	return roster.Refusef("this machine's clock shows %s, but that of %s shows %s.\n%s. If this machine's is right, correct the other, or add --ignore-clock",
		now.UTC().Format(time.RFC3339), witness, now.Add(o.Min).UTC().Format(time.RFC3339), clockvote.Advice)
}
