package switchover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/s3segments"
)

// DefaultTimeout is how long a switchover may stay undecided.
const DefaultTimeout = time.Minute

// Switchover exchanges the regions' roles, or waits for the switchover that is in progress. It may be called in either
// region, and returns once the new primary writes. Errors: ErrRefused, ErrStale, ErrCancelled.
func (r *Region) Switchover(ctx context.Context, o Options) (*Status, error) {
	timeout := cmp.Or(o.Timeout, DefaultTimeout)
	asked, local, err := r.askPrimary(ctx, o, func(primary *pairing.Record, local bool) (*pairing.Record, error) {
		next, err := pairing.Switchover(primary, time.Now(), time.Now().Add(timeout))
		if next != nil && local {
			err = r.checkObstacle(ctx)
		}
		if next != nil && err == nil {
			err = r.checkSwitchover(ctx, o)
		}
		return next, err
	})
	if err == nil && !o.NoWait {
		err = r.awaitSwitchover(ctx, o, asked, local)
	}
	if err != nil {
		return nil, err
	}
	return r.Status(ctx)
}

// checkObstacle refuses what the daemon would cancel.
func (r *Region) checkObstacle(ctx context.Context) error {
	o, err := observe(ctx, r.cfg.Cluster, nil)
	if err != nil {
		return err
	}
	reason, err := obstacle(ctx, r.cfg.Cluster, o.Shards)
	if reason != "" && o.Own.In(pairing.Primary) {
		return pairing.Refuse("cannot switch over: %s", reason)
	}
	return err
}

// askPrimary appends the record that decide returns to those of the region that gives up the log, which is this one
// if local is set. It returns that region's newest record.
func (r *Region) askPrimary(ctx context.Context, o Options, decide func(primary *pairing.Record, local bool) (*pairing.Record, error)) (_ *pairing.Record, local bool, _ error) {
	for {
		primary, local, err := r.findPrimary(ctx)
		if err = cmp.Or(err, o.check(primary)); err != nil {
			return nil, local, err
		}
		next, err := decide(primary, local)
		switch {
		case err != nil || next == nil:
			return primary, local, err
		case local:
			err = r.append(ctx, next)
		default:
			err = r.other.Append(ctx, next)
		}
		if !errors.Is(err, s3segments.ErrExists) {
			return next, local, err
		}
	}
}

func (r *Region) findPrimary(ctx context.Context) (primary *pairing.Record, local bool, _ error) {
	own, err := r.refresh(ctx)
	if err != nil || !own.In(pairing.Following, pairing.Ready, pairing.TakingOver) || own.Forced {
		return own, true, err
	}
	if r.other == nil {
		return nil, false, pairing.Refuse("this region is the standby; run the command in the primary region, or name that region's bucket with --peer")
	}
	primary, err = r.readPeer(ctx)
	if err == nil && !own.PairedWith(primary) {
		err = r.notThePeer()
	}
	return primary, false, err
}

// awaitSwitchover follows the old primary region's records, from asked until it is the standby.
func (r *Region) awaitSwitchover(ctx context.Context, o Options, asked *pairing.Record, local bool) error {
	read, goal := r.readPeer, asked.Generation+1
	if local {
		read = r.refresh
	}
	if asked.In(pairing.Released) {
		goal = asked.Generation
	}
	giveUp := time.Now().Add(cmp.Or(o.Timeout, DefaultTimeout) + DefaultTimeout)
	for {
		now, err := read(ctx)
		switch {
		case err != nil:
			o.report(err.Error())
		case now.In(pairing.Requested, pairing.Switching) && now.Generation < goal:
			o.report(map[pairing.Phase]string{pairing.Requested: string(pairing.Flush), pairing.Switching: "waiting for the standby, then ending the log"}[now.Phase])
			if local && time.Now().After(now.Deadline.Add(etcdPoll)) { // no daemon has cancelled it
				_, err = r.finish(ctx, o, nil, pairing.Requested, pairing.Switching, pairing.Primary)
			}
		case now == nil || now.Forced || now.In(pairing.Promoting):
			return fmt.Errorf("%w: a promotion has overridden it", ErrCancelled)
		case now.Generation < goal:
			if _, err := r.finish(ctx, o, nil, pairing.Primary); err != nil {
				return err
			}
			return fmt.Errorf("%w, and the roles are unchanged: %s", ErrCancelled, now.Cancelled)
		case now.In(pairing.Released) && now.Generation == goal:
			o.report("decided; waiting for the new primary region to take over")
		default:
			return nil
		}
		if time.Now().After(giveUp) {
			return errors.Join(errors.New("the switchover is not complete; check that the mirror runs in both regions, and see `redoubt standby status`"), err)
		}
		if err := backoff.Sleep(ctx, 2*busyPoll); err != nil {
			return err
		}
	}
}
