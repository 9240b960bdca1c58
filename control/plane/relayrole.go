package plane

import (
	"context"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdauth"
)

// sharedRelayRole lets the periodic checks of all clusters share a read of the relays' role, which has rights for each
// of them. That read is newer than a cluster's previous check.
type sharedRelayRole struct {
	clientv3.Auth
	last *atomic.Pointer[readRole]
}

type readRole struct {
	role *clientv3.AuthRoleGetResponse
	at   time.Time
}

func (s sharedRelayRole) RoleGet(ctx context.Context, name string) (*clientv3.AuthRoleGetResponse, error) {
	if name != etcdauth.Relay {
		return s.Auth.RoleGet(ctx, name)
	}
	now := time.Now()
	if last := s.last.Load(); last != nil && now.Sub(last.at) < admitEvery/2 {
		return last.role, nil
	}
	role, err := s.Auth.RoleGet(ctx, name)
	if err == nil {
		s.last.Store(&readRole{role, now})
	}
	return role, err
}
