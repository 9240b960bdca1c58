package roster

import (
	"context"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const restartingPrefix = "/redoubt-server/restarting/"

// BeginRestart records that a machine is restarting on request. The record expires, in case the machine does not
// return. Only the health check reads it.
func BeginRestart(ctx context.Context, etcd *clientv3.Client, m Machine, ttl time.Duration) error {
	lease, err := etcd.Grant(ctx, int64(ttl.Seconds()))
	if err == nil {
		_, err = etcd.Put(ctx, restartingPrefix+m.ID, "", clientv3.WithLease(lease.ID))
	}
	return err
}

// FinishRestart deletes that record, if there is one.
func FinishRestart(ctx context.Context, etcd clientv3.KV, m Machine) error {
	_, err := etcd.Delete(ctx, restartingPrefix+m.ID)
	return err
}

// Restarting returns the IDs of the machines with such a record.
func Restarting(ctx context.Context, etcd clientv3.KV) (ids []string, _ error) {
	r, err := etcd.Get(ctx, restartingPrefix, clientv3.WithPrefix())
	if err != nil {
		return nil, err
	}
	for _, kv := range r.Kvs {
		ids = append(ids, strings.TrimPrefix(string(kv.Key), restartingPrefix))
	}
	return ids, nil
}
