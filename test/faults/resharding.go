package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/jobs/reshard"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/test/faults/audit"
	"github.com/redoubtdb/redoubt/test/faults/cluster"
	"github.com/redoubtdb/redoubt/test/faults/nemesis"
	"github.com/redoubtdb/redoubt/test/faults/resharder"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// What a round with -shards does besides the faults.

const (
	maxShards = 8
	// aimDelay slows the nodes' requests to etcd, so that a fault comes before the move's next phase.
	aimDelay = 40 * time.Millisecond
	// allJobsWithin is how long the kinds of job may take that have not run during the faults.
	allJobsWithin = 5 * time.Minute
)

// moveRates are in bytes per second.
var moveRates = []int64{0, 4 << 20, 256 << 10}

// standaloneOnly are the faults that a sharded round lacks. On a restored etcd, an idle shard would rightly continue,
// and lose its writes when the newest state comes back. The other two need transactions that span slots.
var standaloneOnly = []string{"put-back-etcd", "slow-transaction", "large-transactions"}

// aimable are the faults that take hold at once, and need no key of their shard.
var aimable = []string{
	"kill-primary", "kill-primary-known", "kill-all-nodes", "power-loss", "stop-primary-short", "stop-primary-long", "hand-overs",
	"kill-etcd-leader", "kill-etcd-quorum", "no-space", "cut-primary-from-etcd", "drop-primary-from-etcd", "end-lease-early",
	"lost-answers", "kill-s3", "stop-s3",
}

// moveAims are the faults in which each broken variant of the migration shows.
var moveAims = map[broken.Variant]struct {
	fault string
	at    resharder.Moment
}{
	broken.ReleaseUnready:      {"kill-primary-known", resharder.Moment{Phase: migration.CaughtUp, Target: true}},
	broken.ServedAfterFence:    {"hand-overs", resharder.Moment{Phase: migration.Released}},
	broken.TargetTimeout:       {"kill-all-nodes", resharder.Moment{Phase: migration.Fenced}},
	broken.PositionOutsideUnit: {"kill-primary-known", resharder.Moment{Phase: migration.CaughtUp, Target: true}},
}

func (r *round) startWatch(ctx context.Context) (err error) {
	r.env.UseCluster()
	ctx, cancel := context.WithTimeout(ctx, healthyWithin)
	defer cancel()
	if r.watch, err = resharder.StartWatch(ctx, r.cluster.Shared()); err == nil {
		r.program.Cleanup(r.watch.Close)
	}
	return err
}

func (r *round) startResharding(ctx context.Context) error {
	if err := r.tend(ctx); err != nil {
		return err
	}
	r.resharder = resharder.Start(resharder.Options{
		Coordinator: reshard.Config{Etcd: r.cluster.EtcdClient(), Cluster: cluster.Name, Sample: 300 * time.Millisecond},
		Watch:       r.watch, Shards: r.shards, Rates: moveRates, Seed: r.seed, Env: r.env, Log: r.journal.detail,
	})
	return nil
}

func (r *round) auditors() (all audit.Cluster) {
	for _, s := range r.all {
		all = append(all, s.auditor)
	}
	return all
}

// tend retires the shards that have been removed, and starts a spare one if there is none.
func (r *round) tend(ctx context.Context) error {
	for _, s := range r.running() {
		if r.watch.Removed(s.Number) {
			if err := r.retire(ctx, s); err != nil {
				return err
			}
		}
	}
	if next := len(r.all); r.watch.Joined(next - 1) {
		return r.add(r.cluster.StartShard(r.program, next))
	}
	return nil
}

// retire ends the faults and checks for a removed shard, whose nodes redirect clients for a while and then exit.
func (r *round) retire(ctx context.Context, s *shard) error {
	ctx, cancel := context.WithTimeout(ctx, healthyWithin)
	defer cancel()
	r.env.Cluster.Remove(s.Number)
	r.mu.Lock()
	s.retired = true
	r.mu.Unlock()
	return errors.Join(s.Heal(), s.auditor.Retire(ctx))
}

// checkRemoved requires that the nodes of removed shards have exited.
func (r *round) checkRemoved(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, healthyWithin)
	defer cancel()
	for _, s := range slices.DeleteFunc(slices.Clone(r.all), func(s *shard) bool { return !s.retired }) {
		for _, n := range s.Nodes {
			err := testenv.Await(ctx, n.ID+" exits", func(context.Context) error {
				if n.Proc.Running() || !strings.Contains(n.Proc.Log(), node.ErrShardRemoved.Error()) {
					return fmt.Errorf("running: %v", n.Proc.Running())
				}
				return nil
			})
			if err != nil {
				r.env.Report("exit", "shard %d was removed: %v", s.Number, err)
			}
		}
	}
	return nil
}

// runOnShards is nemesis.Run with a shard for each step.
func (r *round) runOnShards(ctx context.Context, e *nemesis.Env, steps []nemesis.Step) error {
	for _, step := range steps {
		at := r.at
		if at.Phase == "" && slices.Contains(aimable, step.Nemesis) {
			at = resharder.DrawMoment(e.Rand)
		}
		owners := r.watch.Owners()
		shard := owners[e.Rand.IntN(len(owners))]
		if at.Phase != "" {
			step.After = 0
			err := r.resharder.TendUntil(ctx, healthyWithin, func(ctx context.Context) (err error) {
				r.delayEtcd(aimDelay)
				shard, err = r.watch.Await(ctx, at)
				return err
			}, r.tend)
			if err != nil || r.violated() {
				r.delayEtcd(0)
				return stalled(err)
			}
			r.journal.detail("aiming at shard %d, %v", shard, at)
		}
		e.C, e.Key = r.all[shard].Cluster, func(name string) string { return r.watch.Key(shard, name) }
		err := r.watch.WhileInUse(ctx, shard, func(ctx context.Context) error {
			if at.Phase != "" {
				defer r.delayEtcd(0)
				defer time.AfterFunc(5*aimDelay, func() { r.delayEtcd(0) }).Stop()
			}
			return nemesis.Run(ctx, e, []nemesis.Step{step}, func(ev nemesis.Event) { r.observe(ctx, shard, ev) })
		})
		for _, then := range []func(context.Context) error{
			func(ctx context.Context) error { return r.heal(ctx, "after "+step.Nemesis) }, r.tend, r.checkMoves,
		} {
			if err == nil {
				err = then(ctx)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// stalled marks a wait that has timed out as the cluster's failure.
func stalled(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%w: %w", nemesis.ErrNotRecovered, err)
	}
	return err
}

func (r *round) delayEtcd(d time.Duration) {
	for _, s := range r.running() {
		for _, n := range s.Nodes {
			for _, link := range n.Etcd {
				link.Delay(testenv.Up, d)
			}
		}
	}
}

// finishResharding waits until every kind of job has run, and the last one has ended.
func (r *round) finishResharding(ctx context.Context) (err error) {
	if !r.violated() {
		err = r.resharder.TendUntil(ctx, allJobsWithin, r.resharder.AwaitAllKinds, r.tend)
	}
	if err == nil && !r.violated() {
		fctx, cancel := context.WithTimeout(ctx, 2*healthyWithin)
		defer cancel()
		err = r.resharder.Finish(fctx)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		r.env.Report(slowRecovery, "%v", err)
	}
	if r.violated() {
		return r.checkMoves(ctx) // which may show the cause
	}
	if err == nil {
		err = r.tend(ctx)
	}
	return errors.Join(err, r.heal(ctx, "after the resharding"))
}

// checkMoves compares the steps that sources and targets have logged.
func (r *round) checkMoves(ctx context.Context) error {
	if r.shards == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, healthyWithin)
	defer cancel()
	return r.auditors().CheckMoves(ctx)
}

// checkOwnership requires that every slot and key is on one shard, and that every node sends clients there.
func (r *round) checkOwnership(ctx context.Context) error {
	if r.shards == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, healthyWithin)
	defer cancel()
	owned, err := r.auditors().CheckOwnership(ctx)
	if err != nil {
		return err
	}
	owners := slices.DeleteFunc(r.running(), func(s *shard) bool { return owned[s.Number].Empty() })
	err = testenv.Await(ctx, "all nodes know the owners", func(ctx context.Context) error {
		want := map[string]slot.Set{}
		for _, s := range owners {
			primary, err := s.Primary(ctx)
			if err != nil {
				return err
			}
			want[primary.Addr] = owned[s.Number]
		}
		for _, s := range owners {
			for _, n := range s.Nodes {
				reply, err := n.ClusterSlots(ctx)
				if err == nil {
					err = audit.SameSlots(reply, want)
				}
				if err != nil {
					return fmt.Errorf("%s: %w", n.ID, err)
				}
			}
		}
		return nil
	})
	if err != nil {
		r.env.Report("ownership", "%v", err)
	}
	return nil
}
