package pairstore

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/region/pairing"
)

func etcdKey(cluster string) string { return etcdkeys.Cluster(cluster) + etcdkeys.Pair }

// Published reads the record in etcd, which is nil if there is none, and a comparison that holds until it changes.
func Published(ctx context.Context, etcd clientv3.KV, cluster string) (r *pairing.Record, unchanged clientv3.Cmp, err error) {
	resp, err := etcd.Get(ctx, etcdKey(cluster))
	var revision int64
	if err == nil && len(resp.Kvs) > 0 {
		revision = resp.Kvs[0].ModRevision
		r, err = pairing.Decode(resp.Kvs[0].Value)
	}
	if err != nil {
		return nil, unchanged, fmt.Errorf("read the region's role: %w", err)
	}
	return r, clientv3.Compare(clientv3.ModRevision(etcdKey(cluster)), "=", revision), nil
}

// Publish copies a record to etcd, unless etcd has a later one.
func Publish(ctx context.Context, etcd clientv3.KV, cluster string, r *pairing.Record) error {
	for {
		was, unchanged, err := Published(ctx, etcd, cluster)
		if err != nil || was != nil && was.Number >= r.Number {
			return err
		}
		value, err := r.Encode()
		if err == nil {
			_, err = etcd.Txn(ctx).If(unchanged).Then(clientv3.OpPut(etcdKey(cluster), string(value))).Commit()
		}
		if err != nil {
			return fmt.Errorf("publish the region's role: %w", err)
		}
	}
}
