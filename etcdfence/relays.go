package etcdfence

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// RegisterRelay makes a process known that passes clients on to the cluster's nodes and is none
// itself, as Register does for nodes. Of info, ID, Key, Version, Sentinel and Started count, and Relayed:
// that it reaches the cluster's nodes.
func (c *Cluster) RegisterRelay(ctx context.Context, info NodeInfo) (*Registration, error) {
	return c.register(ctx, c.folders.relays, info)
}

// Relays is Nodes for relays.
func (c *Cluster) Relays(ctx context.Context) ([]NodeInfo, error) {
	return c.readNodes(ctx, c.folders.relays)
}

// WatchRelays is WatchNodes for relays.
func (c *Cluster) WatchRelays(ctx context.Context, fn func([]NodeInfo)) error {
	return c.keepCurrent(ctx, &nodesView{c: c.conn, folder: c.folders.relays, fn: fn}, c.folders.relays, clientv3.WithPrefix())
}
