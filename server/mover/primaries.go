package mover

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/server/rolemove"
	"github.com/redoubtdb/redoubt/server/timing"
)

// primaryReview checks one suspected primary, and requests a planned failover if this machine has the best replica.
type primaryReview struct {
	self      string
	shard     rolemove.Shard
	fence     *etcdfence.Shard
	machineOf map[string]string // by node
	history   *History
	log       *slog.Logger

	trial    func(ctx context.Context, ports []string) []rolemove.Report
	held     func(context.Context) bool
	announce func(ctx context.Context, from, message string)
}

func (r primaryReview) run(ctx context.Context) error {
	f, epoch, err := r.gather(ctx)
	if err != nil || epoch == 0 {
		return err
	}

	d, successor := rolemove.DecidePrimary(f)
	r.history.noteStay(f.Primary.ID, rolemove.ExplainStay(f))
	// Every machine with a replica reviews, and only the chosen one acts, so they need no lock.
	if d.To != r.self {
		return nil
	}

	next, err := r.failOver(ctx, f.Primary, successor, epoch)
	if err != nil {
		r.history.Add(rolemove.Attempt{Move: d.Move, Failed: true})
		r.log.Warn("a primary has not handed over", "node", f.Primary.ID, "to", successor, "evidence", d.Evidence, "err", err)
		return nil
	}
	// The election may have chosen another replica than the one that was asked for.
	d.To = next.Machine
	r.history.Add(rolemove.Attempt{Move: d.Move})
	r.announce(ctx, d.From, fmt.Sprintf("moved the primary of %v from %s to %s, because %s", r.shard, d.From, d.To, d.Evidence))
	return nil
}

// gather runs a trial. The epoch is 0 unless this machine has a replica, and one term has lasted throughout.
func (r primaryReview) gather(ctx context.Context) (_ rolemove.ShardFacts, epoch int64, _ error) {
	ctx, cancel := context.WithTimeout(ctx, trialTime+2*timing.EtcdTimeout) // older evidence is worthless
	defer cancel()
	before, epoch, err := r.read(ctx)
	if epoch == 0 || !slices.ContainsFunc(before.Replicas, func(n rolemove.Node) bool { return n.Machine == r.self }) {
		return before, 0, err
	}
	ports := []string{before.Primary.Port()}
	for _, n := range before.Replicas {
		ports = append(ports, n.Port())
	}
	reports := r.trial(ctx, ports)
	// The trial takes seconds. If the term has changed meanwhile, its evidence is about a former primary.
	f, still, err := r.read(ctx)
	if still != epoch {
		return f, 0, err
	}
	// A busy log keeps growing, so a replica has caught up if it has what was written before the trial.
	f.Tail, f.Reports, f.Held = before.Tail, reports, r.held(ctx)
	return f, epoch, nil
}

// read returns what etcd has. The epoch is 0 unless a primary serves.
func (r primaryReview) read(ctx context.Context) (f rolemove.ShardFacts, epoch int64, _ error) {
	state, err := r.fence.State(ctx)
	if err != nil || state.Leader == nil {
		return f, 0, err
	}
	nodes, err := r.fence.Peers(ctx)
	f = rolemove.ShardFacts{Shard: r.shard, Phase: state.Sealed.Mode.Phase, Tail: state.Tail}
	for _, info := range nodes {
		switch n := (rolemove.Node{NodeInfo: info, Machine: r.machineOf[info.ID]}); {
		case n.ID != state.Leader.NodeID:
			f.Replicas = append(f.Replicas, n)
		case n.Machine != "" && n.Role == etcdfence.RolePrimary:
			f.Primary, epoch = n, state.Leader.Epoch
		}
	}
	return f, epoch, err
}

// failOver returns the new primary once the old process has stepped down. A dead primary accepts no connections
// either, but its replacement is no move.
func (r primaryReview) failOver(ctx context.Context, from rolemove.Node, to string, epoch int64) (rolemove.Node, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, timing.ChangeTimeout, errors.New("it has refused, or has failed altogether"))
	defer cancel()
	steppedDown := func(n rolemove.Node) bool { return n.ID == from.ID && n.Key == from.Key && n.Role != from.Role }
	err := r.fence.RequestHandover(ctx, etcdfence.Handover{To: to, Epoch: epoch, Cause: etcdfence.CauseMaintenance, Unfit: from.ID})
	for ; err == nil; err = backoff.Sleep(ctx, timing.FastTick) {
		if f, now, _ := r.read(ctx); now > epoch && slices.ContainsFunc(f.Replicas, steppedDown) {
			return f.Primary, nil
		}
	}
	return rolemove.Node{}, err
}
