package server

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/internal/base/wallclock"
	"github.com/redoubtdb/redoubt/internal/server/founding"
	"github.com/redoubtdb/redoubt/internal/server/peer"
	"github.com/redoubtdb/redoubt/internal/server/roster"
)

const clockAdvice = "Correct the clock, for example with `timedatectl set-ntp true`"

// checkClockForInit precedes the creation of the CAs, which nothing replaces automatically if their dates are wrong.
func (s *setup) checkClockForInit(ctx context.Context, bucket founding.Bucket) error {
	var c bucketClock
	if s.request.IgnoreClock || !c.refresh(ctx, bucketWitness{bucket, s.dir, s.state.Shared}) {
		return nil // the next request reports an unreachable bucket
	}
	return refuseOffset(*c.offset(), "the bucket", time.Now())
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
		now.UTC().Format(time.RFC3339), witness, now.Add(o.Min).UTC().Format(time.RFC3339), clockAdvice)
}

// checkClockForIssuing refuses an operator's request for certificates while the clock is not believed.
func (w witnesses) checkClockForIssuing(ctx context.Context) error {
	if !w.clock.Verdict().Believed() {
		w.vote(ctx) // it may have just been corrected
	}
	if w.clock.Verdict().Believed() {
		return nil
	}
	return roster.Refusef("server %s issues no certificates while its clock shows %s instead of %s. %s",
		w.state().Self.Name, time.Now().UTC().Format(time.RFC3339), w.clock.Agreed().UTC().Format(time.RFC3339), clockAdvice)
}
