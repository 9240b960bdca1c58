package machine

import (
	"context"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/app/machine/roster"
	"github.com/redoubtdb/redoubt/internal/base/backoff"
	"github.com/redoubtdb/redoubt/internal/telemetry/condition"
)

// restartSettles is how long a restart's record outlasts it, for a check that has surveyed the machine just before.
const restartSettles = 5 * time.Second

// announceRestart tells the health check that this machine's absence is planned. A machine that already has a
// problem stays reported.
func (s *supervisor) announceRestart(ctx context.Context) {
	if s.status.Load().Problem != "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	if err := roster.BeginRestart(ctx, s.etcd, s.self, condition.ServerRestartTime); err != nil {
		s.log.Warn("cannot announce the restart, so it may be reported as a failure", "err", err)
	}
}

// finishRestart withdraws the announcement once the machine is ready, so that its next failure shows at once.
func (s *supervisor) finishRestart(ctx context.Context) {
	for s.status.Load().Problem != "" {
		if backoff.Sleep(ctx, fastTick) != nil {
			return
		}
	}
	if backoff.Sleep(ctx, restartSettles) == nil {
		ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
		defer cancel()
		_ = roster.FinishRestart(ctx, s.etcd, s.self) // otherwise it expires
	}
}

// restartingMachines returns their IDs, or none if etcd does not answer. As in readView, the first request may go to
// the very member that is stopping.
func restartingMachines(ctx context.Context, etcd clientv3.KV) []string {
	for range 2 {
		attempt, cancel := context.WithTimeout(ctx, etcdTimeout/2)
		ids, err := roster.Restarting(attempt, etcd)
		if cancel(); err == nil {
			return ids
		}
	}
	return nil
}
