package plane

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdauth"
	"github.com/redoubtdb/redoubt/test/bubble"
)

type countedRoles struct {
	clientv3.Auth
	reads map[string]int
}

func (c countedRoles) RoleGet(_ context.Context, name string) (*clientv3.AuthRoleGetResponse, error) {
	c.reads[name]++
	return new(clientv3.AuthRoleGetResponse), nil
}

func TestClustersShareAReadOfTheRelaysRole(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		etcd := countedRoles{reads: map[string]int{}}
		shared := sharedRelayRole{etcd, new(atomic.Pointer[readRole])}
		for range 10 {
			for _, name := range []string{etcdauth.Relay, "other"} {
				if role, err := shared.RoleGet(t.Context(), name); role == nil || err != nil {
					t.Fatal(role, err)
				}
			}
			time.Sleep(admitEvery / 10)
		}
		if etcd.reads[etcdauth.Relay] != 2 || etcd.reads["other"] != 10 {
			t.Errorf("reads: %v", etcd.reads)
		}
	})
}
