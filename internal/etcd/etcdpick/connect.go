package etcdpick

import (
	"context"
	"net"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/redoubtdb/redoubt/internal/net/hedge"
)

// reconnect bounds the pause between connection attempts, which gRPC lets grow to 120 s. After an outage, running
// nodes must reach etcd within the roll call of a node that has just started.
var reconnect = grpc.ConnectParams{
	Backoff:           backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: 250 * time.Millisecond},
	MinConnectTimeout: 20 * time.Second, // gRPC's default; slow DNS may need it
}

// redialEvery is how often an unanswered connection attempt is joined by a new one. The kernel doubles its pause
// between SYN packets, so a single attempt would notice a returning host up to 8 s late.
const redialEvery = time.Second

// dialFunc is net.Dialer.DialContext.
type dialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// member connects to an address as etcd's resolver spells it.
func (dial dialFunc) member(ctx context.Context, address string) (net.Conn, error) {
	if path, ok := strings.CutPrefix(address, "unix:"); ok {
		return dial(ctx, "unix", strings.TrimPrefix(path, "//"))
	}
	plan := hedge.Plan[net.Conn]{After: redialEvery, Every: redialEvery, Discard: func(c net.Conn) { c.Close() }}
	return plan.First(ctx, func(ctx context.Context, _ int) (net.Conn, error) { return dial(ctx, "tcp", address) })
}
