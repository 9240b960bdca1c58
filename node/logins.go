package node

import (
	"context"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

// prepareLogins reads what a node needs for logins that move between nodes. It does not depend on object storage,
// because a node forwards clients while it loads. The level is read as well as watched, so that a node never
// loads a shard that it cannot read.
func prepareLogins(ctx context.Context, cfg *Config, shard *etcdfence.Shard, ring *keyring.Ring, e *engine.Engine) error {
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
	if ring.Held().Generation == 0 {
		record, err := shard.DataKey(ctx)
		if err != nil {
			return err
		}
		if err := ring.LearnOrNewer(ctx, record); err != nil {
			return err
		}
	}
	e.LoginKey.Bind(ring.LoginSecrets)
	e.LoginKey.Derive(secret, cfg.Cluster, cfg.Shard)
	return nil
}
