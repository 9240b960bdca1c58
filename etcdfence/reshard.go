package etcdfence

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

// ErrReshardChanged reports that the resharding job is no longer at the revision that the caller has read.
var ErrReshardChanged = errors.New("the resharding job has changed")

// reshardKey holds the last resharding job. Its value belongs to package jobs/reshard.
func (c *Cluster) reshardKey() string {
	return etcdkeys.Cluster(c.name) + etcdkeys.Reshard
}

// Reshard reads the last resharding job and its revision, which is 0 if there has been none.
func (c *Cluster) Reshard(ctx context.Context) (job []byte, revision int64, err error) {
	resp, err := c.read(ctx, clientv3.OpGet(c.reshardKey()))
	if err != nil {
		return nil, 0, fmt.Errorf("read the resharding job: %w", err)
	}
	kv := kvOf(resp, 0)
	return kv.GetValue(), kv.GetModRevision(), nil
}

// ReshardGuard is a comparison that holds while the job is at a revision.
func (c *Cluster) ReshardGuard(revision int64) clientv3.Cmp {
	return clientv3.Compare(clientv3.ModRevision(c.reshardKey()), "=", revision)
}

// PutReshard replaces the job at a revision, and returns the new revision. No other caller may write the same
// value. Error: ErrReshardChanged.
func (c *Cluster) PutReshard(ctx context.Context, job []byte, revision int64) (int64, error) {
	return c.PutReshardIf(ctx, job, revision)
}

// PutReshardIf is PutReshard with further conditions. Errors: ErrReshardChanged, ErrGuard.
func (c *Cluster) PutReshardIf(ctx context.Context, job []byte, revision int64, guards ...clientv3.Cmp) (int64, error) {
	txn := clientv3.OpTxn(append([]clientv3.Cmp{c.ReshardGuard(revision)}, guards...),
		[]clientv3.Op{clientv3.OpPut(c.reshardKey(), string(job))}, []clientv3.Op{clientv3.OpGet(c.reshardKey())})
	var resp *clientv3.TxnResponse
	err := c.retry(ctx, "store the resharding job", func() (err error) {
		resp, err = c.do(ctx, "put", requestTimeout, txn)
		return err
	})
	switch {
	case err != nil:
		return 0, fmt.Errorf("store the resharding job: %w", err)
	case resp.Succeeded:
		return resp.Header.Revision, nil
	case bytes.Equal(kvOf(resp, 0).GetValue(), job): // an earlier attempt has succeeded
		return kvOf(resp, 0).GetModRevision(), nil
	case kvOf(resp, 0).GetModRevision() == revision:
		return 0, ErrGuard
	}
	return 0, ErrReshardChanged
}
