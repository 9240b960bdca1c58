package observer

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/relay/channel"
)

// primaryWithin is how long DialImport tries: longer than a failover takes.
const primaryWithin = 10 * time.Second

// DialImport connects to the shard's primary as a client that needs no login and may do everything,
// whatever the cluster's users and TLS settings are. The connection is the caller's to close, and ends
// with the primary's term.
func (o *Observer) DialImport(ctx context.Context) (net.Conn, error) { return o.DialAs(ctx, "") }

// DialAs is DialImport on behalf of an actor, whom the log and CLIENT LIST show as the user. Spaces in the name
// become colons. An older node shows "import" instead.
func (o *Observer) DialAs(ctx context.Context, actor string) (net.Conn, error) {
	return o.DialShard(ctx, o.cluster, actor)
}

// DialShard is DialAs for the primary of any shard of the observer's cluster.
func (o *Observer) DialShard(ctx context.Context, shard *etcdfence.Shard, actor string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, primaryWithin)
	defer cancel()
	for {
		nc, err := o.dialImport(ctx, shard, strings.Join(strings.Fields(actor), ":"))
		if err == nil || backoff.Sleep(ctx, heardAfter) != nil {
			return nc, err
		}
	}
}

func (o *Observer) dialImport(ctx context.Context, shard *etcdfence.Shard, actor string) (net.Conn, error) {
	primary, err := primaryOf(ctx, shard)
	if err != nil {
		return nil, err
	}
	return o.dialClient(ctx, *primary, channel.Passed{Import: true, Actor: actor})
}

func primaryOf(ctx context.Context, shard *etcdfence.Shard) (*etcdfence.NodeInfo, error) {
	st, err := shard.State(ctx)
	if err != nil {
		return nil, err
	}
	nodes, err := shard.Peers(ctx)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(nodes, func(n etcdfence.NodeInfo) bool { return st.Leader != nil && n.ID == st.Leader.NodeID }); i >= 0 {
		return &nodes[i], nil
	}
	return nil, errors.New("the cluster has no primary")
}
