package observer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/relay/channel"
)

// knownWithin is how long DialNode waits for a node to learn of the observer.
const knownWithin = 5 * time.Second

// DialNode connects to a node as a client that logs in like any other, but is admitted beyond maxclients.
// The connection is the caller's to close, and may outlive the observer.
func (o *Observer) DialNode(ctx context.Context, n etcdfence.NodeInfo) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, knownWithin)
	defer cancel()
	for {
		nc, err := o.dialClient(ctx, n, channel.Passed{Tool: true})
		if err == nil || errors.Is(err, channel.ErrRefused) || errors.Is(err, channel.ErrFull) || backoff.Sleep(ctx, heardAfter) != nil {
			return nc, err
		}
	}
}

// dialClient opens a connection of the channel that continues in RESP.
func (o *Observer) dialClient(ctx context.Context, n etcdfence.NodeInfo, p channel.Passed) (net.Conn, error) {
	o.mu.Lock()
	err := o.register(ctx)
	as := o.identity
	o.mu.Unlock()
	if err != nil {
		return nil, err
	}
	nc, err := as.Dial(ctx, n.Address, n.Key)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = nc.Close() })
	p.Epoch, p.Client, p.Local = channel.NoTerm, nc.LocalAddr().String(), nc.RemoteAddr().String()
	err = channel.Pass(nc, p)
	if !stop() {
		err = context.Cause(ctx)
	}
	if err != nil {
		_ = nc.Close() // err says more
		return nil, fmt.Errorf("node %s: %w", n.ID, err)
	}
	return nc, nil
}
