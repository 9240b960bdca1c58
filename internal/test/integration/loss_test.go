package integration

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// TestLostSegment: a segment that no snapshot covers is deleted while nodes run. The
// primary says so before a restart would show it, and the data is saved from a replica's
// memory.
func TestLostSegment(t *testing.T) {
	t.Parallel()
	c := startCluster(t, clusterOptions{nodes: 2, args: []string{"--segment-age", "50ms"}})
	primary := c.waitPrimary("")
	db := dial(primary.addr)
	defer db.Close()
	set := func(prefix string, n int) {
		for i := range n {
			must(t, db.Set(t.Context(), fmt.Sprint(prefix, i), i, 0).Err())
		}
	}
	sealedLog := func(want string) {
		t.Helper()
		testenv.Eventually(t, time.Minute, "INFO to say "+want, func(ctx context.Context) error {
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
	sealedLog("sealed_log_do:redoubt snapshot create --from-node " + c.nodes[1].addr)
	wantContains(t, "status", c.run("status"), "no node could restart", "--from-node "+c.nodes[1].addr)
	c.wantFailure(3, []string{"snapshot", "create"}, "Do not restart nodes", "--from-node "+c.nodes[1].addr)

	c.run("snapshot", "create", "--name", "saved", "--from-node", c.nodes[1].id)
	sealedLog("sealed_log:ok")
	set("after", 50)
	c.killAll()
	for _, m := range c.nodes {
		c.restart(m)
	}
	now := dial(c.waitPrimary("").addr)
	defer now.Close()
	if n, err := now.DBSize(t.Context()).Result(); err != nil || n != 150 {
		t.Errorf("%d of 150 keys after a restart, %v", n, err)
	}
	c.sameEverywhere()
}
