package dev

import (
	"context"
	"fmt"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/ownership"
)

// begin is beginShard for all shards.
func (d *Dev) begin(ctx context.Context) error {
	for _, shard := range d.shards {
		if err := d.beginShard(ctx, shard); err != nil {
			return err
		}
	}
	return nil
}

// beginShard makes the objects this etcd's if it does not know the shard. Nobody else
// works with a directory that is locked, so an owner that has stored no data is one
// whose etcd/ was removed.
func (d *Dev) beginShard(ctx context.Context, shard int) error {
	st, err := d.shard(shard).State(ctx)
	if err == nil && !st.Initialized {
		_, err = d.cluster().PlaceShard(ctx, shard, "")
	}
	if err == nil && !st.Initialized {
		own := ownership.Shard{Etcd: d.shard(shard), Objects: s3segments.NewShard(d.store, shard), By: "redoubt dev"}
		_, err = own.Begin(ctx, d.repo(), true)
	}
	if err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	return nil
}
