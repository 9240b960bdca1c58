package relay

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/relay/channel"
)

// maxReaching is how many connections look for the next primary at a time. If thousands did, a busy node would answer
// each of them too late.
const maxReaching = 256

// progress is the time at which a node last took a client.
type progress struct{ at atomic.Pointer[time.Time] }

func (p *progress) note() { p.at.Store(new(time.Now())) }

// last returns the zero time if none has.
func (p *progress) last() time.Time {
	if at := p.at.Load(); at != nil {
		return *at
	}
	return time.Time{}
}

// reachInTurn is reach for a connection that has had no primary since some time. Its patience restarts when one that is
// ahead of it in the queue succeeds, so the queue is given up only when it does not advance.
func (r *Relay) reachInTurn(ctx context.Context, since time.Time, find func(context.Context) (Target, error), c *Client, resuming func(*channel.Passed)) (dialed, error) {
	queued := time.Now()
	select {
	case r.turns <- struct{}{}:
		defer func() { <-r.turns }()
	case <-ctx.Done():
		return dialed{}, ctx.Err()
	}
	if at := r.advanced.last(); at.After(queued) {
		since = at
	}
	ctx, cancel := r.withPatience(ctx, since, c.inDoubt)
	defer cancel()
	if err := ctx.Err(); err != nil {
		return dialed{}, r.refusal.explain(err)
	}
	link, err := r.reach(ctx, find, c, resuming)
	if err != nil {
		return dialed{}, r.refusal.explain(err)
	}
	r.advanced.note()
	return link, nil
}

// reachNext is reach for a client that is new or has moved. A new one, which a node may refuse for good, takes no turn.
func (r *Relay) reachNext(ctx context.Context, c *Client) (dialed, error) {
	if c.State == nil {
		return r.reachUnlessWithdrawn(ctx, c)
	}
	return r.reachInTurn(ctx, time.Now(), r.cfg.Find, c, nil)
}

// cancelUnless cancels ctx after the first period at whose end advancing is false.
func cancelUnless(ctx context.Context, cancel context.CancelFunc, period time.Duration, advancing func() bool) *time.Timer {
	return time.AfterFunc(period, func() {
		for ctx.Err() == nil && advancing() {
			select {
			case <-ctx.Done():
			case <-time.After(period):
			}
		}
		cancel()
	})
}
