package store

import (
	"context"
	"errors"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

// DecodeCluster parses a cluster's stored value, for a recovery.
func DecodeCluster(name string, value []byte) (*wire.Resource[spec.Cluster], error) {
	return decode[spec.Cluster](&mvccpb.KeyValue{Key: []byte(name), Value: value})
}

// ReadSnapshot reads one snapshot without opening the store, which would write to etcd. Error: ErrNotFound.
func ReadSnapshot(ctx context.Context, etcd *clientv3.Client, name string) (*wire.Resource[spec.Snapshot], error) {
	return Attach(etcd, Options{}).Snapshots.Get(ctx, name)
}

// ReadSnapshots is ReadSnapshot for all snapshots.
func ReadSnapshots(ctx context.Context, etcd *clientv3.Client) ([]wire.Resource[spec.Snapshot], error) {
	return Attach(etcd, Options{}).Snapshots.All(ctx)
}

// ReadCluster is ReadSnapshot for a cluster.
func ReadCluster(ctx context.Context, etcd *clientv3.Client, name string) (*wire.Resource[spec.Cluster], error) {
	return Attach(etcd, Options{}).Clusters.Get(ctx, name)
}

// HasCluster reports whether a control plane has a cluster of this name, without opening the store.
func HasCluster(ctx context.Context, etcd *clientv3.Client, name string) (bool, error) {
	_, err := ReadCluster(ctx, etcd, name)
	if errors.Is(err, ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// PutCluster returns the operation that stores a cluster without validation, for a recovery.
func PutCluster(r *wire.Resource[spec.Cluster]) clientv3.Op {
	return put(Attach(nil, Options{}).Clusters.key(r.Spec.Name), r)
}
