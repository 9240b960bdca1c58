package snapshot

import (
	"context"

	"github.com/redoubtdb/redoubt/s3segments"
)

// ShardObjects is where a shard's segments and its owners are.
func (r *Repo) ShardObjects(shard int) *s3segments.Shard { return s3segments.NewShard(r.store, shard) }

// StoredShards lists the shards that have objects, in ascending order.
func (r *Repo) StoredShards(ctx context.Context) ([]int, error) { return r.store.Shards(ctx) }
