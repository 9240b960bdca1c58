package roster

import (
	"context"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	lockTTL     = 15 // seconds
	lockTimeout = 5 * time.Second
)

// Lock excludes other operations that affect the quorum, until unlock is called or ctx ends. It does not wait: the
// error names the holder's purpose.
func Lock(ctx context.Context, etcd *clientv3.Client, purpose string) (unlock func(), err error) {
	attempt, cancel := context.WithTimeout(ctx, lockTimeout)
	defer cancel()
	lease, err := etcd.Grant(attempt, lockTTL)
	if err != nil {
		return nil, err
	}
	held, release := context.WithCancel(ctx)
	unlock = func() {
		release()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lockTimeout)
		defer cancel()
		_, _ = etcd.Revoke(ctx, lease.ID) // otherwise it expires
	}
	r, err := etcd.Txn(attempt).If(clientv3.Compare(clientv3.CreateRevision(lockKey), "=", 0)).
		Then(clientv3.OpPut(lockKey, purpose, clientv3.WithLease(lease.ID))).Else(clientv3.OpGet(lockKey)).Commit()
	if err == nil && !r.Succeeded {
		err = fmt.Errorf("%s is in progress", r.Responses[0].GetResponseRange().Kvs[0].Value)
	}
	if err == nil {
		_, err = etcd.KeepAlive(held, lease.ID) // the client drops unread responses
	}
	if err != nil {
		unlock()
		return nil, err
	}
	return unlock, nil
}

// Locked reports whether the lock is held, as far as the answering member knows. It does not ask the quorum.
func Locked(ctx context.Context, etcd clientv3.KV) (bool, error) {
	r, err := etcd.Get(ctx, lockKey, clientv3.WithSerializable())
	return err == nil && len(r.Kvs) > 0, err
}
