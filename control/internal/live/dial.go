package live

import (
	"context"
	"errors"
	"net"
)

// ErrNoLog is the error for a cluster that has never had a primary.
var ErrNoLog = errors.New("the cluster has not started yet: wait until it is available")

// Dial connects to a cluster's primary as a client that needs no login. It waits for a failover to finish. The
// connection is the caller's to close.
func (v *Viewer) Dial(ctx context.Context, cluster string) (net.Conn, error) {
	c := v.cluster(cluster)
	l, err := c.layout.get(ctx)
	if err != nil {
		return nil, err
	}
	if l.shards[0].Tail == 0 {
		return nil, ErrNoLog
	}
	return c.observer.DialImport(ctx)
}
