package integration

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestLostSegment: a segment that no snapshot covers is deleted while nodes run. The
// primary says so before a restart would show it, and the data is saved from a replica's
// memory. Without a scrub rate, the nodes leave that to the operator.
func TestLostSegment(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2, cluster.NodeOptions{Flags: []string{"--segment-age", "50ms", "--scrub-interval", "0", "--scrub-rate", "0"}})
	primary := c.Primary()
	db := c.Dial(primary.Addr)
	defer db.Close()
	set := func(prefix string, n int) {
		for i := range n {
			must(t, db.Set(t.Context(), fmt.Sprint(prefix, i), i, 0).Err())
		}
	}
	sealedLog := func(want string) {
		t.Helper()
		testenv.Eventually(t, testenv.Patience, "INFO to say "+want, func(ctx context.Context) error {
			info, err := db.Info(ctx, "redoubt").Result()
			if err == nil && !strings.Contains(info, want) {
				err = fmt.Errorf("%s", info)
			}
			return err
		})
	}
	set("before", 100)
	c.waitSealed()
	sealedLog("sealed_log:ok")
	must(t, os.Remove(c.file(c.segments()[0].Key)))
	sealedLog("sealed_log:incomplete")
	sealedLog("sealed_log_do:redoubt snapshot create --from-node " + c.Nodes[1].Addr)
	wantContains(t, "status", c.Run("status"), "no node could restart", "--from-node "+c.Nodes[1].Addr)
	c.wantFailure(3, []string{"snapshot", "create"}, "Do not restart nodes", "--from-node "+c.Nodes[1].Addr)

	c.Run(c.AsClient("snapshot", "create", "--name", "saved", "--from-node", c.Nodes[1].ID)...)
	sealedLog("sealed_log:ok")
	set("after", 50)
	c.Crash(c.Nodes...)
	for _, m := range c.Nodes {
		c.Restart(m)
	}
	now := c.Dial(c.Primary().Addr)
	defer now.Close()
	if n, err := now.DBSize(t.Context()).Result(); err != nil || n != 150 {
		t.Errorf("%d of 150 keys after a restart, %v", n, err)
	}
	c.sameEverywhere()
}
