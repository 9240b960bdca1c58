package live

import (
	"context"
	"errors"
	"net"
)

// ErrNoLog is the error for a cluster that has never had a primary.
var ErrNoLog = errors.New("the cluster has not started yet: wait until it is available")

// HasLog returns nil if a cluster has had a primary. Errors include ErrNoLog.
func (v *Viewer) HasLog(ctx context.Context, cluster string) error {
	shards, err := v.Layout(ctx, cluster)
	if err == nil && shards[0].Tail == 0 {
		return ErrNoLog
	}
	return err
}

// Dial connects to a cluster's primary as a client that needs no login, on behalf of an actor. It waits for a failover
// to finish. The connection is the caller's to close.
func (v *Viewer) Dial(ctx context.Context, cluster, actor string) (net.Conn, error) {
	if err := v.HasLog(ctx, cluster); err != nil {
		return nil, err
	}
	return v.cluster(cluster).observer.DialAs(ctx, actor)
}
