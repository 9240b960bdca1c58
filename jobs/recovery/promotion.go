package recovery

import (
	"context"
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/wal"
)

// Promotion says from where another region has continued a cluster's logs.
type Promotion struct {
	Generation uint64 // of the pair
	Points     map[int]wal.Position
	// Removed are the shards that had been removed by then. Their logs stay as they are.
	Removed []int
	Other   *s3segments.Store // the promoted region's bucket
}

// SetAside runs in the region that a promotion has replaced, after its shards were fenced and before they are rewound.
// It sets aside everything after the points, and all of a shard that the promotion does not name. See
// snapshot.Divergence for its guarantees.
func SetAside(ctx context.Context, c *clusterlog.Cluster, p Promotion) (*snapshot.Lost, error) {
	stored, err := c.Store.Shards(ctx)
	if err != nil {
		return nil, err
	}
	t, err := c.Fence.Topology(ctx)
	if err != nil {
		return nil, err
	}
	points := map[int]wal.Position{}
	for _, shard := range append(stored, t.Members()...) {
		// Without a topology, other shards under the prefix are independent databases.
		if t.Shard(shard) != nil && !slices.Contains(p.Removed, shard) {
			points[shard] = wal.Position{}
		}
	}
	maps.Copy(points, p.Points)
	return snapshot.Divergence{Repo: c.Snapshots, Generation: p.Generation, Points: points, Head: c.Heads(0), Other: p.Other}.SetAside(ctx)
}
