package pairstore

import (
	"context"
	"errors"
	"path"
	"strconv"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
)

func levelsPrefix(region string) string { return bucketkeys.PairLevels + region + "/" }

// Promise records that a region's nodes read a format level from now on.
func (b *Bucket) Promise(ctx context.Context, region string, level int) error {
	name := strconv.Itoa(level)
	err := b.store.Put(ctx, levelsPrefix(region)+name, []byte(name+"\n"), s3segments.PutOptions{IfNoneMatch: true, Metadata: map[string]string{"kind": "pair"}})
	if errors.Is(err, s3segments.ErrExists) {
		return nil
	}
	return err
}

// Promised returns the highest level that a region has promised, or 0.
func (b *Bucket) Promised(ctx context.Context, region string) (level int, err error) {
	err = b.store.List(ctx, levelsPrefix(region), func(o s3segments.ObjectInfo) error {
		if n, err := strconv.Atoi(path.Base(o.Key)); err == nil {
			level = max(level, n)
		}
		return nil
	})
	return level, err
}
