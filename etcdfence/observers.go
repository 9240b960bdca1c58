package etcdfence

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// RegisterObserver makes a process known that may ask the cluster's nodes for their figures, slow logs and
// names of keys, and import data, as Register does for nodes. Of info, ID, Key and Started count. Observers have a
// folder of their own since every host may write to that of relays.
func (c *Cluster) RegisterObserver(ctx context.Context, info NodeInfo) (*Registration, error) {
	return c.register(ctx, c.folders.observers, info)
}

// WatchObservers is WatchNodes for observers.
func (c *Cluster) WatchObservers(ctx context.Context, fn func([]NodeInfo)) error {
	return c.keepCurrent(ctx, &nodesView{c: c.conn, folder: c.folders.observers, fn: fn}, c.folders.observers, clientv3.WithPrefix())
}
