package live

import (
	"context"
	"errors"
	"net"
	"slices"
)

// ErrNoLog is the error for a cluster that has never had a primary.
var ErrNoLog = errors.New("the cluster has not started yet: wait until it is available")

// HasLog returns nil if a cluster has had a primary. Errors include ErrNoLog.
func (v *Viewer) HasLog(ctx context.Context, cluster string) error {
	shards, err := v.Layout(ctx, cluster)
	if err == nil && !slices.ContainsFunc(shards, func(s Shard) bool { return s.Tail > 0 || s.Error != "" }) {
		return ErrNoLog
	}
	return err
}

// DialShard connects to a shard's primary as a client that needs no login, on behalf of an actor. It waits for a failover
// to finish. The connection is the caller's to close.
func (v *Viewer) DialShard(ctx context.Context, cluster string, shard int, actor string) (net.Conn, error) {
	if err := v.HasLog(ctx, cluster); err != nil {
		return nil, err
	}
	c := v.cluster(cluster)
	return c.observer.DialShard(ctx, c.shard(shard), actor)
}
