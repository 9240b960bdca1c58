package etcdstate

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// AnnounceTransition tells the health check that a machine's absence is planned.
func AnnounceTransition(ctx context.Context, etcd *clientv3.Client, m roster.Machine, t roster.Transition) {
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	_ = roster.BeginTransition(ctx, etcd, m, t, condition.ServerRestartTime) // otherwise the absence is reported
}

// WithdrawTransition ends that excuse.
func WithdrawTransition(ctx context.Context, etcd clientv3.KV, m roster.Machine) {
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	_ = roster.FinishTransition(ctx, etcd, m) // otherwise it expires
}

// ReadTransitions returns none if etcd does not answer. As in ReadView, the first request may go to the very member
// that is stopping.
func ReadTransitions(ctx context.Context, etcd clientv3.KV) map[string]roster.Transition {
	for range 2 {
		attempt, cancel := context.WithTimeout(ctx, timing.EtcdTimeout/2)
		all, err := roster.Transitions(attempt, etcd)
		if cancel(); err == nil {
			return all
		}
	}
	return nil
}
