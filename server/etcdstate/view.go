package etcdstate

import (
	"context"
	"errors"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// ErrNoQuorum is no Refusal, because a quorum can return by itself.
var ErrNoQuorum = errors.New("waiting for etcd's quorum")

// ReadView tries twice, first briefly. A request may go to a silent member, which the client avoids after a timeout.
func ReadView(ctx context.Context, etcd *clientv3.Client) (v roster.View, err error) {
	for _, timeout := range []time.Duration{timing.EtcdTimeout / 4, timing.EtcdTimeout * 3 / 4} {
		attempt, cancel := context.WithTimeout(ctx, timeout)
		v, err = roster.Read(attempt, etcd)
		if cancel(); err == nil {
			break
		}
	}
	return v, err
}

// MemberHealth asks the local member.
func MemberHealth(ctx context.Context, local member.Local) (member.Health, error) {
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	return local.Health(ctx)
}

// Leads reports whether the local member works, and is the leader.
func Leads(ctx context.Context, local member.Local) bool {
	h, err := MemberHealth(ctx, local)
	return err == nil && h.Leader
}
