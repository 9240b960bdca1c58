package s3segments

import (
	"context"
	"errors"
	"strconv"
	"strings"
)

// Shards lists the shards that have objects, in ascending order. It takes one request per shard, however long the logs are.
func (s *Store) Shards(ctx context.Context) (shards []int, err error) {
	const folder = "shards/"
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
