package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/etcdfence"
)

// leaders ends leases in etcd.
type leaders struct {
	cli  *clientv3.Client
	dial func(ctx context.Context, file string) (*clientv3.Client, error) // may be nil
	dir  string                                                           // of nodes
	site site
	log  *slog.Logger
}

// settlePatience is how long it is tried to end a lease with a node's certificate.
const settlePatience = 10 * time.Second

// Settle is of leases. A leader is the process that has ended if it has the node's
// name and announced the node's address: a name alone might have been given to a node
// elsewhere while no agent ran here.
func (l leaders) Settle(ctx context.Context, a fleet.Assignment) error {
	if etcdfence.CheckName(a.Cluster) != nil || a.Shard < 0 || a.Shard > 9999 {
		return nil // what it was started with could not be read
	}
	// An agent has no rights in clusters, so it acts as the node. Where etcd refuses that, the lease
	// has to run out: the node must be started all the same, or it would never get another certificate.
	// A request that arrives late names the old lease, and cannot end the next one.
	var err error
	if a.Etcd != nil && l.dial != nil {
		err = l.settleAsNode(ctx, a)
	} else if err = l.settle(ctx, l.cli, a); !errors.Is(err, rpctypes.ErrPermissionDenied) {
		return err
	}
	if err != nil && ctx.Err() == nil {
		l.log.Warn("cannot revoke an exited node's lease; if it was the primary, failover waits for the lease to expire", "node", a.Node, "err", err)
		return nil
	}
	return err
}

func (l leaders) settleAsNode(ctx context.Context, a fleet.Assignment) error {
	ctx, cancel := context.WithTimeout(ctx, settlePatience)
	defer cancel()
	cli, err := l.dial(ctx, filepath.Join(l.dir, a.Node, etcdFile))
	if err != nil {
		return err
	}
	defer cli.Close()
	return l.settle(ctx, cli, a)
}

func (l leaders) settle(ctx context.Context, cli *clientv3.Client, a fleet.Assignment) error {
	shard := etcdfence.Open(cli, a.Cluster, a.Shard, etcdfence.Options{Logger: l.log})
	dead := func(is etcdfence.Leader) bool { return is.NodeID == a.Node && is.Address == l.site.address(a) }
	revoked, err := shard.RevokeLeaderIf(ctx, dead)
	if err != nil {
		return fmt.Errorf("revoke the lease of %s: %w", a.Node, err)
	}
	if revoked {
		l.log.Warn("a primary has exited; a replica can take over at once", "node", a.Node, "cluster", a.Cluster, "shard", a.Shard)
	}
	return nil
}
