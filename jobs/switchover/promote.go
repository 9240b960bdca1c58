package switchover

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/region/bucketfeed"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
	"github.com/redoubtdb/redoubt/s3segments"
)

// Plan says how far a standby's data reaches. A promotion keeps at least that much.
type Plan struct {
	Generation uint64 `json:"generation"`
	// Findings do not prevent the promotion, except that evictions need Options.AllowKeyLoss.
	Findings fitness.Findings `json:"findings,omitempty"`
	// Heartbeat is when the primary region's mirror last reported. Every write that was acknowledged before
	// CompleteUntil is here. Both are zero if there is no report.
	Heartbeat     time.Time `json:"heartbeat,omitzero"`
	CompleteUntil time.Time `json:"complete_until,omitzero"`
	Shards        []Reach   `json:"shards"`
}

// Reach is a shard's last entry, and when that was written or sealed.
type Reach struct {
	Shard int       `json:"shard"`
	Seq   uint64    `json:"seq"`
	Time  time.Time `json:"time,omitzero"`

	gap bool // the bucket has later entries, but not the next one
}

// PlanPromotion reports what Promote would keep. Error: ErrRefused.
func (r *Region) PlanPromotion(ctx context.Context) (*Plan, error) {
	o, err := r.current(ctx, nil)
	if err != nil {
		return nil, err
	}
	if _, err := pairing.Promote(o.View); err != nil {
		return nil, err
	}
	p, err := r.plan(ctx, o.View)
	if err == nil {
		p.Findings = append(p.Findings, repairWarnings(ctx, r.cfg.Cluster, o.View.Shards)...)
	}
	return p, err
}

func (r *Region) plan(ctx context.Context, v pairing.View) (*Plan, error) {
	c, p := r.cfg.Cluster, &Plan{Generation: v.Own.Generation}
	catalog, err := mirror.ReadCatalog(ctx, c)
	if err != nil {
		return nil, err
	}
	filled := catalog != nil && catalog.Filled && !catalog.Adopted
	var members []int
	for _, s := range v.Shards {
		if members = append(members, s.Shard); s.Mode == pairing.ModeAbsent && !filled {
			return nil, pairing.Refuse("the standby has no complete copy of the cluster yet")
		}
	}
	if filled {
		members = catalog.Topology.Members()
	}
	beat, err := mirror.ReadHeartbeat(ctx, c.Store)
	if err != nil {
		return nil, err
	}
	p.Shards = make([]Reach, len(members))
	err = inParallel(len(members), func(i int) (err error) {
		p.Shards[i], err = r.reach(ctx, members[i])
		return err
	})
	if err == nil && !v.Own.In(pairing.Promoting, pairing.TakingOver, pairing.Promoted) { // those can only continue
		if p.Findings, err = r.promotionFindings(ctx, v.Own); err == nil {
			err = refuseUnfit(p.Findings, fitness.PromoteAndEvict)
		}
	}
	if beat != nil && filled && beat.Term+1 >= v.Own.Generation {
		p.Heartbeat, p.CompleteUntil = beat.Reported, completeUntil(beat, p.Shards)
		p.Findings = append(p.Findings, unmirrored(beat, p.Shards)...)
	}
	return p, err
}

// unmirrored warns of the entries that the source's etcd has reported, and that have not arrived.
func unmirrored(beat *mirror.Heartbeat, shards []Reach) fitness.Findings {
	var entries uint64
	for _, s := range shards {
		entries += max(beat.Tails[s.Shard], s.Seq) - s.Seq
	}
	if entries == 0 {
		return nil
	}
	return fitness.Findings{{Severity: fitness.Warning, Message: fmt.Sprintf("at %s, the primary region's etcd was running and had log entries that are not here (%d). "+
		"A promotion loses their writes. If only that region's bucket is down, they arrive once it is back, and `redoubt switchover` then loses nothing",
		beat.Reported.Format(time.RFC3339), entries)}}
}

// completeUntil is the time that the mirror has reported, unless the bucket has since lost entries.
func completeUntil(beat *mirror.Heartbeat, shards []Reach) time.Time {
	until := beat.AsOf
	for _, s := range shards {
		if (s.gap || s.Seq < beat.Ends[s.Shard]) && s.Time.Before(until) {
			until = s.Time
		}
	}
	return until
}

// reach verifies the entries that a shard has yet to follow, because a promotion cannot be cancelled if they are unreadable.
func (r *Region) reach(ctx context.Context, number int) (Reach, error) {
	c := r.cfg.Cluster
	shard := c.Shard(number)
	st, err := shard.Fence.State(ctx)
	if err != nil {
		return Reach{}, err
	}
	var damage *s3segments.DamagedError
	known, gap := st.Sealed, false
	if !st.Initialized || st.Sealed.Mode.Phase == etcdfence.Following {
		known, gap, err = bucketfeed.New(shard.Fence, shard.Log.Segments, c.Snapshots).Preview(ctx, st.Sealed)
		if errors.As(err, &damage) {
			return Reach{}, pairing.Refuse("%s is damaged: %v. Restore it from a copy, or move it out of the bucket to promote without it "+
				"and without the later writes of shard %d", c.Store.URL(damage.Key), damage.Err, number)
		} else if err != nil {
			return Reach{}, err
		}
	}
	const remedy = "Do not restart the nodes of shard %d. Save its data with `redoubt snapshot create --from-node NODE`, and promote again"
	end, err := mirror.End(ctx, c.Store, number)
	switch {
	case errors.As(err, &damage):
		return Reach{}, pairing.Refuse("%s is damaged: %v. %s", c.Store.URL(damage.Key), damage.Err, fmt.Sprintf(remedy, number))
	case err != nil:
		return Reach{}, err
	case end.Seq == known.Seq && !known.Time.IsZero():
		end = known
	}
	return Reach{Shard: number, Seq: end.Seq, Time: end.Time, gap: gap}, nil
}

// Promote makes a standby the primary without the other region, or resumes that. Writes that have not reached this
// region's bucket are lost. Errors: ErrRefused, ErrStale.
func (r *Region) Promote(ctx context.Context, o Options) (*Status, error) {
	err := r.request(ctx, o, nil, func(v pairing.View) (*pairing.Record, error) {
		next, err := pairing.Promote(v)
		if next != nil {
			var p *Plan
			if p, err = r.plan(ctx, v); err == nil && !o.AllowKeyLoss {
				err = refuseUnfit(p.Findings, fitness.Promote)
			}
		}
		if err == nil && lacksShard(v) { // this region's etcd is new
			if v.Own.OwnsLog() {
				return nil, pairing.Refuse("this region has taken over, and its etcd has lost the cluster; run `redoubt recover`")
			}
			err = r.claimBucket(ctx)
		}
		return next, err
	})
	if err != nil {
		return nil, err
	}
	s, err := r.finish(ctx, o, nil, pairing.Promoting, pairing.TakingOver)
	if err == nil && !o.NoWait && s.Role == pairing.RoleStandby {
		return nil, pairing.Refuse("a later promotion of the other region has overridden this one")
	}
	return s, err
}
