package integration

import (
	"context"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestScansAlternateBetweenProcessesAndVersions(t *testing.T) {
	t.Parallel()
	const elements, maxRepeated = 5000, 50
	c := startCluster(t, 1, cluster.NodeOptions{Program: testenv.Previous(t), Flags: quickly}, cluster.Bare)
	old := c.Nodes[0]
	c.asPrimary(old, "the set to be filled", func(ctx context.Context, db *redis.Client) error {
		members := make([]any, elements)
		for i := range members {
			members[i] = i
		}
		return db.SAdd(ctx, "s", members...).Err()
	})
	first, second := c.AddNode(cluster.NodeOptions{Flags: quickly}), c.AddNode(cluster.NodeOptions{Flags: quickly})
	c.AwaitServing(first)
	c.AwaitServing(second)
	c.sameEverywhere()
	for name, nodes := range map[string][2]*cluster.Node{
		"replicas":   {first, second},
		"old to new": {old, first},
		"new to old": {first, old},
	} {
		cursor, returned, seen := uint64(0), 0, map[string]bool{}
		for step := 0; step == 0 || cursor != 0 && step < 50; step++ {
			db := c.Dial(nodes[step%2].Addr)
			db.ReadOnly(t.Context())
			page, next, err := db.SScan(t.Context(), "s", cursor, "", 500).Result()
			if db.Close(); err != nil {
				t.Fatal(err)
			}
			for _, member := range page {
				seen[member] = true
			}
			cursor, returned = next, returned+len(page)
		}
		if cursor != 0 || len(seen) != elements || returned > elements+maxRepeated {
			t.Errorf("%s: cursor %d after %d elements, %d of them distinct", name, cursor, returned, len(seen))
		}
	}
}
