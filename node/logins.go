package node

import (
	"context"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/internal/engine"
)

// prepareLogins reads what a node needs for logins that move between nodes. It does not depend on object storage,
// because a node forwards clients while it loads. The level is read as well as watched, so that a node never leads
// before it knows which proofs to require.
func prepareLogins(ctx context.Context, cfg *Config, shard *etcdfence.Shard, e *engine.Engine) error {
	secret, err := etcdfence.ExistingHashSeed(ctx, shard)
	if err != nil {
		return err
	}
	at, err := shard.Level(ctx)
	if err != nil {
		return err
	}
	if err := adoptLevel(e, at); err != nil {
		return err
	}
	e.LoginKey.Derive(secret, cfg.Cluster, cfg.Shard)
	return nil
}
