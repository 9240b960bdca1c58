package roster

import (
	"context"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

const transitionsPrefix = etcdkeys.ServerRestarting

// Transition is planned work during which a machine is not ready.
type Transition string

// The transitions.
const (
	Restarting Transition = "restart"
	Joining    Transition = "join"
)

// BeginTransition records a machine's transition. The record expires, in case the machine does not become ready. Only
// the health check reads it.
func BeginTransition(ctx context.Context, etcd *clientv3.Client, m Machine, t Transition, ttl time.Duration) error {
	lease, err := etcd.Grant(ctx, int64(ttl.Seconds()))
	if err == nil {
		_, err = etcd.Put(ctx, transitionsPrefix+m.ID, string(t), clientv3.WithLease(lease.ID))
	}
	return err
}

// FinishTransition deletes that record, if there is one.
func FinishTransition(ctx context.Context, etcd clientv3.KV, m Machine) error {
	_, err := etcd.Delete(ctx, transitionsPrefix+m.ID)
	return err
}

// Transitions returns the records by machine ID.
func Transitions(ctx context.Context, etcd clientv3.KV) (map[string]Transition, error) {
	r, err := etcd.Get(ctx, transitionsPrefix, clientv3.WithPrefix())
	if err != nil {
		return nil, err
	}
	all := map[string]Transition{}
	for _, kv := range r.Kvs {
		all[strings.TrimPrefix(string(kv.Key), transitionsPrefix)] = Transition(kv.Value)
	}
	return all, nil
}
