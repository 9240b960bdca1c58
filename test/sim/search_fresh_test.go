package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
)

func TestFreshSearchOnALaggingReplicaFindsTheLastWrite(t *testing.T) {
	for _, shards := range []int{1, 2} {
		t.Run(fmt.Sprint(shards, " shards"), func(t *testing.T) {
			withMoves(t, ShardedOptions{Shards: shards}, func(c *moveTest) {
				c.run(0, 0, "FT.CREATE items SCHEMA n NUMERIC")
				c.wantEqualReplicas()
				replica := c.Shards[0].Nodes[0]
				if replica == c.primary(0) {
					replica = c.Shards[0].Nodes[1]
				}
				conn := c.client(replica.Addr, 0).Conn()
				defer conn.Close()
				c.ok(conn.ReadOnly(c.ctx).Err())
				c.ok(conn.Do(c.ctx, "CLIENT", "FRESH", "ON").Err())
				c.Fabric.Add(fabric.Rule{From: memetcd.Host, To: replica.ID, Delay: 100 * time.Millisecond})
				for n, search := range []string{"FT.SEARCH items * LIMIT 0 0", "FT.AGGREGATE items * GROUPBY 0 REDUCE COUNT 0 AS n"} {
					c.run(0, 0, fmt.Sprintf("HSET {b}%d n 1", n))
					reply, err := conn.Do(c.ctx, anyWords(search)...).Result()
					if want := []string{"[1]", "[1 [n 2]]"}[n]; fmt.Sprint(reply) != want {
						c.t.Errorf("%s: got %v, %v, want %s", search, reply, err, want)
					}
				}
			})
		})
	}
}
