package node_test

import (
	"context"
	"log/slog"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/app/admin"
	"github.com/redoubtdb/redoubt/internal/storage/clusterlog"
	"github.com/redoubtdb/redoubt/node"
)

func init() {
	node.RunRepair = func(ctx context.Context, c node.Config, keep etcdfence.RepairAction, progress func(string)) (bool, string, error) {
		cluster := admin.Open(clusterlog.Open(c.Etcd, nil, nil, c.Cluster, slog.New(slog.DiscardHandler)))
		r, err := cluster.Shard(0).Repair(ctx, keep, progress)
		return r.Changed, r.Saved, err
	}
}
