package fleet_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// interceptedKV calls a function before its next transaction.
type interceptedKV struct {
	clientv3.KV
	next atomic.Pointer[func()]
}

func (kv *interceptedKV) Txn(ctx context.Context) clientv3.Txn {
	if call := kv.next.Swap(nil); call != nil {
		(*call)()
	}
	return kv.KV.Txn(ctx)
}

func TestUpdateDuringANewRegistrationIsKept(t *testing.T) {
	t.Parallel()
	observer, cli, etcd := open(t, fleet.Options{})
	agent := etcd.Client(t)
	kv := &interceptedKV{KV: agent.KV}
	agent.KV = kv
	h := host("h1", "one")
	r := register(t, fleet.Open(agent, fleet.Options{TTL: renewedLease}), h)

	h.FirstEndpointPort = 7000
	kv.next.Store(new(func() {
		if err := r.Update(t.Context(), h); err != nil {
			t.Error(err)
		}
	}))
	key, err := cli.Get(t.Context(), "/redoubt-control/hosts/h1")
	must(t, err)
	_, err = cli.Revoke(t.Context(), clientv3.LeaseID(key.Kvs[0].Lease))
	must(t, err)
	testenv.Eventually(t, patience, "the update is in etcd", func(ctx context.Context) error {
		all, err := observer.Overview(ctx)
		if err == nil && all.Hosts["h1"].FirstEndpointPort != h.FirstEndpointPort {
			err = errors.New("the host has no endpoint ports")
		}
		return err
	})
}
