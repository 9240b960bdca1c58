package switchover

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/text/advice"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
	"github.com/redoubtdb/redoubt/s3segments"
)

// Options apply to a request.
type Options struct {
	// Generation makes the request fail with ErrStale in any other generation. 0 accepts all.
	Generation uint64
	// NoWait returns once the request is recorded. The daemon completes it.
	NoWait bool
	// Timeout is how long a switchover may stay undecided before it is cancelled. 0 is DefaultTimeout.
	Timeout time.Duration
	// Progress is told what the request is doing. It may be nil.
	Progress func(string)
	// Wording is that of the advice which Progress gets.
	Wording advice.Wording
	// Warn gets the findings in spite of which a switchover is requested. It may be nil.
	Warn func(fitness.Findings)
	// AllowKeyLoss promotes a standby that will evict keys.
	AllowKeyLoss bool
	// AllowClientChanges switches over to a standby whose ports, TLS setting or dialect differ.
	AllowClientChanges bool
}

func (o Options) report(doing string) {
	if o.Progress != nil && doing != "" {
		o.Progress(doing)
	}
}

func (o Options) check(r *pairing.Record) error {
	if o.Generation != 0 && r != nil && o.Generation != r.Generation {
		return fmt.Errorf("%w: it is %d, not %d", ErrStale, r.Generation, o.Generation)
	}
	return nil
}

// request appends the record that decide returns, if any. It decides again if another record was faster.
func (r *Region) request(ctx context.Context, o Options, peer *pairing.Record, decide func(pairing.View) (*pairing.Record, error)) error {
	for {
		seen, err := r.current(ctx, peer)
		if err != nil {
			return err
		}
		if err := o.check(seen.Own); err != nil {
			return err
		}
		next, err := decide(seen.View)
		if err != nil || next == nil {
			return err
		}
		if err = (round{Region: r, observation: seen}).confirm(ctx); err == nil {
			err = r.append(ctx, next)
		}
		if !overtaken(err) && !errors.Is(err, s3segments.ErrExists) {
			return err
		}
	}
}

// finish executes the region's steps while it is in one of some phases, and is not settled.
func (r *Region) finish(ctx context.Context, o Options, peer *pairing.Record, phases ...pairing.Phase) (*Status, error) {
	for !o.NoWait {
		seen, err := r.current(ctx, peer)
		if err != nil {
			return nil, err
		}
		plan := pairing.Next(seen.View)
		if !seen.Own.In(phases...) || len(plan.Steps) == 0 && !changing(seen.Own) {
			break
		}
		o.report(activity(plan))
		err = round{Region: r, observation: seen, progress: o.report}.run(ctx, plan.Steps)
		if len(plan.Steps) == 0 || overtaken(err) {
			err = backoff.Sleep(ctx, busyPoll)
		}
		if err != nil {
			return nil, err
		}
	}
	return r.statusWith(ctx, peer)
}

// PlanDetach makes the checks of Detach, and returns the region's status.
func (r *Region) PlanDetach(ctx context.Context, o Options) (*Status, error) {
	peer, _ := r.readPeer(ctx) // the other region may be lost
	if err := r.request(ctx, o, peer, func(v pairing.View) (*pairing.Record, error) {
		_, err := pairing.Detach(v)
		return nil, err
	}); err != nil {
		return nil, err
	}
	return r.statusWith(ctx, peer)
}

// Detach dissolves the pair from either region. The primary continues alone, and the standby stays read-only.
func (r *Region) Detach(ctx context.Context, o Options) (*Status, error) {
	peer, _ := r.readPeer(ctx) // the other region may be lost
	if err := r.request(ctx, o, peer, pairing.Detach); err != nil {
		return nil, err
	}
	s, err := r.finish(ctx, o, peer, pairing.Detached)
	if err != nil {
		return nil, err
	}
	return s, mirror.Forget(ctx, r.cfg.Cluster.Etcd, r.cfg.Cluster.Name, "")
}
