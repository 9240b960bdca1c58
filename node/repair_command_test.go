package node_test

import (
	"context"
	"errors"
	"log/slog"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

func runRecovery(ctx context.Context, c node.Config, keys *keyring.Keys, all, acceptLoss bool) (_ string, err error) {
	log := clusterlog.Open(c.Etcd, c.Store, keys, c.Cluster, nil)
	r := &recovery.Rescue{Cluster: recovery.Cluster{Cluster: log, Repo: log.Snapshots}, AcceptLoss: acceptLoss}
	if !all {
		_, err := r.Cluster.Recover(ctx, clusterlog.Selection{}, recovery.Options{})
		return "", err
	}
	defer func() { err = errors.Join(err, r.Close(ctx)) }()
	if needed, err := r.Ask(ctx); !needed {
		return "", err
	}
	for _, step := range []func(context.Context) error{r.Check, r.Save, r.Confirm, r.Stop} {
		if err := step(ctx); err != nil {
			return "", err
		}
	}
	out, err := r.Rebuild(ctx)
	if err != nil {
		return "", err
	}
	return string(out.Rescued[0].Loss) + ": " + out.Rescued[0].Why, r.Release(ctx)
}

func init() {
	node.RunRecovery = runRecovery
	node.RunRepair = func(ctx context.Context, c node.Config, keep etcdfence.RepairAction, progress func(string)) (bool, string, error) {
		cluster := admin.Open(clusterlog.Open(c.Etcd, nil, nil, c.Cluster, slog.New(slog.DiscardHandler)))
		r, err := cluster.Shard(0).Repair(ctx, keep, progress)
		return r.Changed, r.Saved, err
	}
}
