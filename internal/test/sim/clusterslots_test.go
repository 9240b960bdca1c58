package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/command/commandtest"
)

// A client that is redirected asks all nodes for the slots at once.
func TestNodesAgreeOnSlotsAfterARedirect(t *testing.T) {
	withSharded(t, ShardedOptions{Shards: 2}, func(c shardedTest) {
		var conns []*commandtest.Talker
		for _, s := range c.Shards {
			for _, n := range s.Nodes {
				conns = append(conns, c.dial(n))
			}
		}
		for range 4 {
			time.Sleep(3 * time.Second) // a node that has just started does not campaign at once
			primary, replica := c.roles(0)
			conn := c.dial(primary)
			c.ok(c.Shards[0].Fence.RequestHandover(c.t.Context(), etcdfence.Handover{To: replica.ID}))
			for !strings.HasPrefix(conn.Get("INCR b"), "-MOVED") {
			}
			for _, conn := range conns {
				conn.Send("CLUSTER SLOTS")
			}
			first := conns[0].Reply()
			for _, conn := range conns[1:] {
				if got := conn.Reply(); got != first {
					c.t.Errorf("one node replies\n%s\nand another\n%s", first, got)
				}
			}
			c.ok(c.Shards[0].AwaitHealthy(c.t.Context()))
		}
	})
}
