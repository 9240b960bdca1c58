package s3segments

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
)

// Shards lists the shards that have objects, in ascending order. It takes one request per shard, however long the logs are.
func (s *Store) Shards(ctx context.Context) (shards []int, err error) {
	const folder = bucketkeys.Shards
	found := errors.New("found the next shard")
	for after := ""; ; {
		err := s.listAfter(ctx, folder, after, 1, func(o ObjectInfo) error {
			digits, _, inFolder := strings.Cut(strings.TrimPrefix(o.Key, folder), "/")
			n, err := strconv.Atoi(digits)
			if err != nil || !inFolder || len(digits) != 4 || n < 0 || len(shards) > 0 && n <= shards[len(shards)-1] {
				return nil
			}
			shards, after = append(shards, n), folder+digits+"/~"
			return found
		})
		if !errors.Is(err, found) {
			return shards, err
		}
	}
}

// Folders lists the top-level folders, with one request for each. In a Store without a cluster, those are the clusters.
func (s *Store) Folders(ctx context.Context) (names []string, err error) {
	found := errors.New("found the next folder")
	for after := ""; ; {
		err := s.listAfter(ctx, "", after, 1, func(o ObjectInfo) error {
			name, _, inFolder := strings.Cut(o.Key, "/")
			if !inFolder || slices.Contains(names, name) {
				return nil
			}
			names, after = append(names, name), name+"/~"
			return found
		})
		if !errors.Is(err, found) {
			return names, err
		}
	}
}
