package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/agent"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/server/etcdstate"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/mover"
	"github.com/redoubtdb/redoubt/server/process"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// drainTimeout is how long a machine that is being removed waits for its primaries to get successors.
const drainTimeout = time.Minute

// awaitsRepair reports whether a failover would choose between two versions of a shard's data, which is the operator's decision.
func awaitsRepair(nodes []etcdfence.NodeInfo) bool {
	return slices.ContainsFunc(nodes, func(n etcdfence.NodeInfo) bool { return n.Repair.Disputed || n.Repair.Halted })
}

// handOver fails over the primaries on a host. Unless its nodes are about to stop, it leaves those that await a repair,
// or whose replicas cannot be reached.
func handOver(ctx context.Context, etcd *clientv3.Client, dir home.Dir, host string, stopping bool, log *slog.Logger) error {
	ctx, cancel := context.WithTimeout(ctx, timing.ChangeTimeout)
	defer cancel()
	if _, err := etcdstate.ReadView(ctx, etcd); err != nil {
		return err
	}
	nodes, err := fleet.Open(etcd, fleet.Options{}).Assignments(ctx, host)
	if err != nil {
		return err
	}
	errs := make([]error, len(nodes))
	var all sync.WaitGroup
	for i, n := range nodes {
		all.Go(func() {
			shard := admin.Open(clusterlog.Open(etcd, nil, nil, n.Cluster, nil)).Shard(n.Shard)
			state, err := shard.Fence.State(ctx)
			if err == nil && state.Leader != nil && state.Leader.NodeID == n.Node {
				if peers, unknown := shard.Fence.Peers(ctx); !stopping && (unknown != nil || awaitsRepair(peers)) {
					err = cmp.Or(unknown, errors.New("it stays the primary, because its shard awaits a repair"))
				} else if to, refusal := shard.ReachableSuccessor(ctx, "", mover.Unreachable(dir)); refusal != nil && !stopping {
					err = refusal
				} else if _, err = shard.Failover(ctx, to); err == nil {
					log.Info("handed over a primary", "node", n.Node)
				}
			}
			if err != nil {
				errs[i] = fmt.Errorf("node %s: %w", n.Node, err)
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

// leave stops everything but the etcd member, which the quorum needs until it has been removed.
func (s *supervisor) leave(ctx context.Context) error {
	if s.left {
		return nil
	}
	if err := timing.Retry(ctx, drainTimeout, nil, func(ctx context.Context) error {
		// Draining gives a shard without replicas a second node.
		return errors.Join(fleet.Open(s.etcd, fleet.Options{}).Drain(ctx, nil, s.self.Name, true),
			s.coordinator.Resign(ctx), handOver(ctx, s.etcd, s.dir, s.self.Name, true, s.log))
	}); err != nil {
		s.log.Warn("could not hand over everything", "err", err)
	}
	if _, err := etcdstate.ReadView(ctx, s.etcd); err != nil {
		return etcdstate.ErrNoQuorum // the nodes may be needed for a recovery
	}
	s.services.stop()
	err := agent.StopAll(s.dir.Path(home.Agent), process.StopTimeout)
	s.left = err == nil
	return err
}

// shutDown hands over and stops the children. It returns the result of Run.
func (s *supervisor) shutDown(ctx context.Context, cause error) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopped = true
	last := s.status.Load()
	s.publish(roster.Status{HasData: last.HasData}, errors.New(roster.StoppingProblem))
	removed, restart := errors.Is(cause, roster.ErrRemoved), errors.Is(cause, ErrRestart)
	if last.Quorum && !removed {
		// etcd's leader moves first, because primaries follow it.
		if err := errors.Join(s.coordinator.Resign(ctx), handOver(ctx, s.etcd, s.dir, s.self.Name, s.cfg.StopNodes && !restart, s.log)); err != nil {
			s.log.Warn("could not hand over everything", "err", err)
		}
	}
	s.services.stop()
	if removed || s.cfg.StopNodes && !restart {
		err = agent.StopAll(s.dir.Path(home.Agent), process.StopTimeout)
	} else {
		s.log.Info("the nodes and the relay keep running, and the next start adopts them")
	}
	s.member.Stop()
	switch {
	case err == nil && removed:
		return cmp.Or(s.dir.Retire(), cause)
	case restart:
		return cause
	}
	return err
}
