package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/jobs/reshard"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/test/faults/audit"
	"github.com/redoubtdb/redoubt/test/faults/resharder"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
)

// What a sharded round does besides the faults. In a standalone round, cluster, watch and resharder are nil.

// moveRates are in bytes per second. A move has some ten kilobytes, so the low ones leave writes to catch up with.
func (p plan) moveRates() []int64 {
	if p.tinyBudgets {
		// Queued jobs can add a megabyte, which must still move within recoverWithin.
		return []int64{0, 1 << 20, 256 << 10}
	}
	return []int64{0, 64 << 10, 16 << 10}
}

const (
	// paceMove is the clients' pace while a fault waits for its moment.
	paceMove = 3
	// aimDelay slows the nodes' requests to etcd, so that a fault comes before the move's next phase.
	aimDelay = 10 * time.Millisecond
	// allJobsWithin is how long the kinds of job may take that have not run during the faults.
	allJobsWithin = 3 * time.Minute
)

func (r *round) startResharding() {
	p := r.Process("coordinator", Cluster)
	r.resharder = resharder.Start(resharder.Options{
		Coordinator: reshard.Config{Etcd: p.Etcd, Cluster: Cluster, Dialer: p.Network, Sample: 300 * time.Millisecond},
		Watch:       r.watch, Shards: r.plan.shards, Rates: r.plan.moveRates(), Seed: r.plan.seed, Env: r.env,
		Log: func(format string, args ...any) { r.log.Info(fmt.Sprintf(format, args...)) },
	})
}

func (r *round) auditors() (all audit.Cluster) {
	for _, s := range r.all() {
		all = append(all, s.auditor)
	}
	return all
}

// tend retires the shards that have been removed, and starts a spare one if there is none.
func (r *round) tend(ctx context.Context) error {
	if r.cluster == nil {
		return nil
	}
	for _, s := range r.running() {
		if r.watch.Removed(s.number) {
			if err := r.retire(ctx, s); err != nil {
				return err
			}
		}
	}
	if next := len(r.all()); r.watch.Joined(next - 1) {
		s := r.cluster.NewShard(next, nil)
		s.StartAll()
		return r.add(ctx, s)
	}
	return nil
}

// retire ends the faults and checks for a removed shard, whose nodes redirect clients for a while and then exit.
func (r *round) retire(ctx context.Context, s *member) error {
	r.env.Cluster.Remove(s.number)
	s.StartAll() // those that were down must refuse to run
	r.mu.Lock()
	s.retired = true
	r.mu.Unlock()
	return bounded(ctx, s.auditor.Retire)
}

// checkRemoved requires that the nodes of removed shards have exited.
func (r *round) checkRemoved(ctx context.Context) error {
	for _, s := range slices.DeleteFunc(r.all(), func(s *member) bool { return !s.retired }) {
		for _, n := range s.Nodes {
			err := await(ctx, n.ID+" exits", func(context.Context) error {
				if !errors.Is(n.Err(), node.ErrShardRemoved) {
					return fmt.Errorf("running: %v, error: %v", n.Running(), n.Err())
				}
				return nil
			})
			if err != nil {
				r.env.Report(checkExit, "shard %d was removed: %v", s.number, err)
			}
		}
	}
	return nil
}

// aim chooses the shard that a fault hits, and returns at the step's moment.
func (f *fault) aim(ctx context.Context, at resharder.Moment) error {
	if f.cluster == nil {
		f.member = f.all()[0]
		return nil
	}
	owners := f.watch.Owners()
	f.member = f.all()[owners[f.rand.IntN(len(owners))]]
	if at.Phase == "" {
		return nil
	}
	f.env.SlowDown(paceMove)
	return f.resharder.TendUntil(ctx, recoverWithin, func(ctx context.Context) error {
		var slow []fabric.Rule
		for _, s := range f.running() {
			for _, n := range s.Nodes {
				slow = append(slow, fabric.Rule{From: n.ID, To: s.etcd().Host(), Delay: aimDelay})
			}
		}
		remove := f.add(slow...)
		shard, err := f.watch.Await(ctx, at)
		if err != nil {
			remove()
			return err
		}
		f.member = f.all()[shard]
		time.AfterFunc(5*aimDelay, remove)
		return nil
	}, f.tend)
}

// finishResharding waits until every kind of job has run, and the last one has ended.
func (r *round) finishResharding(ctx context.Context) (err error) {
	r.env.SlowDown(paceFault)
	if r.plan.allJobs {
		err = r.resharder.TendUntil(ctx, allJobsWithin, r.resharder.AwaitAllKinds, r.tend)
	}
	if err == nil && len(r.violations()) == 0 {
		err = bounded(ctx, r.resharder.Finish)
	}
	if err == nil && len(r.violations()) == 0 {
		err = r.awaitHealthy(ctx)
	}
	return err
}

// checkMoves compares the steps that sources and targets have logged.
func (r *round) checkMoves(ctx context.Context) error {
	if r.cluster == nil {
		return nil
	}
	return bounded(ctx, r.auditors().CheckMoves)
}

// checkOwnership requires that every slot and key is on one shard, and that every node sends clients there.
func (r *round) checkOwnership(ctx context.Context) error {
	if r.cluster == nil {
		return nil
	}
	owned, err := r.auditors().CheckOwnership(ctx)
	if err != nil {
		return err
	}
	want := map[string]slot.Set{}
	for _, s := range slices.DeleteFunc(r.all(), func(s *member) bool { return owned[s.number].Empty() }) {
		primary, _, err := s.AwaitPrimary(ctx, 0)
		if err != nil {
			return err
		}
		want[primary.Addr] = owned[s.number]
	}
	for _, s := range r.members() {
		for _, n := range s.Nodes {
			err := await(ctx, n.ID+" knows the owners", func(ctx context.Context) error {
				reply, err := n.Do(ctx, "CLUSTER", "SLOTS")
				if err != nil {
					return err
				}
				return audit.SameSlots(reply, want)
			})
			if err != nil {
				r.env.Report("ownership", "%v", err)
			}
		}
	}
	return nil
}

func (r *round) countMoves() {
	if r.resharder != nil {
		r.result.jobs = r.resharder.Tally()
		r.result.moves, r.result.aborts = r.auditors().Attempts(migration.Acquired), r.auditors().Attempts(migration.Aborted)
	}
}
