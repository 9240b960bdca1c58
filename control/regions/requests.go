package regions

import (
	"context"
	"slices"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/advice"
	"github.com/redoubtdb/redoubt/jobs/switchover"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
)

// Step is a method of switchover.Region that changes the pair.
type Step func(*switchover.Region, context.Context, switchover.Options) (*switchover.Status, error)

// Failure is an error of package switchover. Its cause may be in etcd or in either bucket.
type Failure struct{ error }

// apiWording is the advice of package switchover for a managed cluster.
var apiWording = advice.Wording{
	advice.AdoptMirror: "set the cluster's mirror_store to none",
	advice.RunMirror:   "set the cluster's mirror_store",
}

func (f Failure) Error() string { return apiWording.Message(f.error) }
func (f Failure) Unwrap() error { return f.error }

// Request records the intent of a step, if the pair is in a generation. The daemon finishes it.
func (s *Service) Request(ctx context.Context, c *spec.Cluster, step Step, generation uint64) (*wire.RegionPair, error) {
	return s.pair(ctx, c, func(r *switchover.Region) (*switchover.Status, error) {
		return step(r, ctx, switchover.Options{Generation: generation, NoWait: true})
	})
}

// Status reads the pair from both buckets.
func (s *Service) Status(ctx context.Context, c *spec.Cluster) (*wire.RegionPair, error) {
	return s.pair(ctx, c, func(r *switchover.Region) (*switchover.Status, error) { return r.Status(ctx) })
}

func (s *Service) pair(ctx context.Context, c *spec.Cluster, call func(*switchover.Region) (*switchover.Status, error)) (*wire.RegionPair, error) {
	var st *switchover.Status
	if err := s.with(ctx, c, func(r *switchover.Region) (err error) { st, err = call(r); return err }); err != nil {
		return nil, Failure{err}
	}
	p := &wire.RegionPair{
		Region:  wire.Region{Role: roleName(st.Role), Generation: st.Generation, Phase: string(st.Phase)},
		Settled: st.Settled, Decided: st.Phase == pairing.Released || st.Phase == pairing.Promoting || st.Phase == pairing.TakingOver,
		Activity: st.Waiting, Cancelled: st.Cancelled, PeerPhase: string(st.PeerPhase), PeerProblem: st.PeerError,
	}
	if len(st.Findings) > 0 {
		p.Findings = new(findingsOf(st.Findings))
	}
	if st.Phase == pairing.Following && slices.Contains([]pairing.Phase{pairing.Requested, pairing.Switching, pairing.Released, pairing.TakingOver}, st.PeerPhase) {
		p.Settled = false // the next step is the other region's
	}
	if st.Generation == 0 && c.Standby { // it is being created
		p.Role, p.Settled = spec.RoleStandby, false
	}
	return p, s.addLag(ctx, c.Name, &p.Region)
}

// PreviewPromotion reads how far a standby's data reaches, without the other region.
func (s *Service) PreviewPromotion(ctx context.Context, c *spec.Cluster) (*wire.PromotionPreview, error) {
	var plan *switchover.Plan
	if err := s.with(ctx, &spec.Cluster{Name: c.Name}, func(r *switchover.Region) (err error) { plan, err = r.PlanPromotion(ctx); return err }); err != nil {
		return nil, Failure{err}
	}
	p := &wire.PromotionPreview{Generation: plan.Generation, Heartbeat: plan.Heartbeat, CompleteUntil: plan.CompleteUntil, Shards: []wire.ShardReach{}}
	p.Findings = findingsOf(plan.Findings)
	for _, reach := range plan.Shards {
		p.Shards = append(p.Shards, wire.ShardReach{Shard: reach.Shard, Seq: reach.Seq, Time: reach.Time})
	}
	return p, nil
}

func findingsOf(found fitness.Findings) (all []wire.StandbyFinding) {
	for _, f := range found {
		all = append(all, wire.StandbyFinding{Severity: string(f.Severity), Message: f.Message})
	}
	return all
}
