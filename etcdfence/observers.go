package etcdfence

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// RegisterObserver makes a process known that may ask the cluster's nodes for their figures, slow logs and
// names of keys, and import data, as Register does for nodes. Of info, ID, Key and Started count. Observers have a
// folder of their own since every host may write to that of relays.
func (s *Shard) RegisterObserver(ctx context.Context, info NodeInfo) (*Registration, error) {
	return s.register(ctx, s.k.observers, info)
}

// WatchObservers is WatchNodes for observers.
func (s *Shard) WatchObservers(ctx context.Context, fn func([]NodeInfo)) error {
	return s.keepCurrent(ctx, &nodesView{s: s, folder: s.k.observers, fn: fn}, s.k.observers, clientv3.WithPrefix())
}
