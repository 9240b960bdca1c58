package mover

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/rolemove"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// A machine that suspects a primary tells all machines, and those with a replica of that shard review it. So the
// decision needs nothing from the primary's machine, and a healthy installation sends no request for it.

const (
	// suspectAfter is how long a probe must have been unable to connect.
	suspectAfter = time.Second
	// complainEvery is the pause before a machine repeats a suspicion.
	complainEvery = 5 * time.Second
	// maxComplaints is how many may wait. Further ones are dropped, and come again.
	maxComplaints = 64
)

// ReportSuspects complains of the primaries that this machine's prober suspects, until ctx ends.
func (mv *Mover) ReportSuspects(ctx context.Context) {
	for told := map[rolemove.Shard]time.Time{}; cadence.Sleep(ctx, timing.Tick/2) == nil; {
		maps.DeleteFunc(told, func(_ rolemove.Shard, at time.Time) bool { return time.Since(at) >= complainEvery })
		var suspects []rolemove.Shard
		for cluster, numbers := range mv.Meter.Prober.Suspects(suspectAfter) {
			for _, n := range numbers {
				if shard := (rolemove.Shard{Cluster: cluster, Number: n}); told[shard].IsZero() {
					suspects, told[shard] = append(suspects, shard), time.Now()
				}
			}
		}
		mv.complain(ctx, suspects)
	}
}

// complainOfOwnShards is for a fault of this machine. The reviewers find out which of its nodes are primaries.
func (mv *Mover) complainOfOwnShards(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	nodes, _ := fleet.Open(mv.Etcd, fleet.Options{}).Assignments(ctx, mv.Self.Name) // no failover is possible without etcd
	var suspects []rolemove.Shard
	for _, n := range nodes {
		suspects = append(suspects, rolemove.Shard{Cluster: n.Cluster, Number: n.Shard})
	}
	mv.complain(ctx, suspects)
}

func (mv *Mover) complain(ctx context.Context, suspects []rolemove.Shard) {
	if len(suspects) == 0 || mv.Fitness().MovesOff {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.Tick)
	defer cancel()
	var all sync.WaitGroup
	for _, m := range mv.stayingMachines() {
		all.Go(func() { _, _ = peer.Suspect.Call(ctx, mv.Peers, m, suspects) }) // it is repeated while the fault lasts
	}
	all.Wait()
}

// hearComplaint handles peer.Suspect.
func (mv *Mover) hearComplaint(_ context.Context, suspects []rolemove.Shard) (peer.None, error) {
	select {
	case mv.complaints <- suspects:
	default:
	}
	return peer.None{}, nil
}

// ReviewSuspects runs at most one review of each shard at a time, until ctx ends.
func (mv *Mover) ReviewSuspects(ctx context.Context) {
	var reviews sync.WaitGroup
	defer reviews.Wait()
	var running sync.Map // by shard
	for {
		select {
		case <-ctx.Done():
			return
		case suspects := <-mv.complaints:
			machineOf := sync.OnceValue(func() map[string]string { return mv.machinesOfNodes(ctx) })
			for _, shard := range suspects {
				if _, busy := running.LoadOrStore(shard, nil); busy {
					continue
				}
				reviews.Go(func() {
					defer running.Delete(shard)
					if err := mv.reviewOf(shard, machineOf()).run(ctx); err != nil {
						mv.Log.Debug("cannot review a primary", "shard", shard.String(), "err", err) // health reports etcd's faults
					}
				})
			}
		}
	}
}

// machinesOfNodes returns the machine of each node that is meant to run. It is empty if etcd does not answer.
func (mv *Mover) machinesOfNodes(ctx context.Context) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	all, _ := fleet.Open(mv.Etcd, fleet.Options{}).Overview(ctx)
	machines := map[string]string{}
	for host, assigned := range all.Assigned {
		for node, a := range assigned {
			if a.Goal == fleet.Run {
				machines[node] = host
			}
		}
	}
	return machines
}

func (mv *Mover) reviewOf(shard rolemove.Shard, machineOf map[string]string) primaryReview {
	return primaryReview{
		self: mv.Self.Name, shard: shard, fence: etcdfence.Open(mv.Etcd, shard.Cluster, shard.Number, etcdfence.Options{}),
		machineOf: machineOf, history: &mv.History, log: mv.Log, trial: mv.tryEverywhere, held: mv.held,
		announce: func(ctx context.Context, from, message string) {
			mv.Events.Announce(ctx, roster.Machine{Name: from}, wire.Warning, "PrimaryMoved", message)
		},
	}
}

// held reports whether another operation forbids a move. No answer counts as a hold, because a move needs etcd anyway.
func (mv *Mover) held(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	locked, err := roster.Locked(ctx, mv.Etcd)
	return locked || err != nil || mv.State().View.Recovering
}
