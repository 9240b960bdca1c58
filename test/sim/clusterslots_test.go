package sim

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
)

var onlinePrimary = regexp.MustCompile(`master\W+replication-offset\W+\d+\W+health\W+online`)

// wantSameSlotsAfterRedirect writes to shard 0's primary until change causes a redirect. It then asks all nodes for
// the slots at once, as GLIDE does, and for the shards, as go-redis does.
func (c shardedTest) wantSameSlotsAfterRedirect(change func(replica *Node)) {
	c.t.Helper()
	time.Sleep(3 * time.Second) // a node that has just started does not campaign at once
	var all, others []*commandtest.Talker
	for _, s := range c.Shards {
		for _, n := range s.Nodes {
			all = append(all, c.dial(n))
			others = append(others, c.dial(n))
		}
	}
	primary, replica := c.roles(0)
	writer := c.dial(primary)
	change(replica)
	for reply := ""; !strings.HasPrefix(reply, "-MOVED"); {
		reply = writer.Get("INCR b")
	}
	for _, conn := range all {
		conn.Send("CLUSTER SLOTS")
	}
	for _, conn := range others {
		conn.Send("CLUSTER SHARDS")
	}
	for _, conn := range others {
		if got := conn.Reply(); len(onlinePrimary.FindAllString(got, -1)) != len(c.Shards) {
			c.t.Errorf("a primary is not online in\n%s", got)
		}
	}
	first := all[0].Reply()
	for _, conn := range all[1:] {
		if got := conn.Reply(); got != first {
			c.t.Errorf("one node replies\n%s\nand another\n%s", first, got)
		}
	}
}

func TestNodesAgreeOnSlotsAfterAFailover(t *testing.T) {
	withSharded(t, ShardedOptions{Shards: 2}, func(c shardedTest) {
		for range 4 {
			c.wantSameSlotsAfterRedirect(func(replica *Node) {
				c.ok(c.Shards[0].Fence.RequestHandover(c.t.Context(), etcdfence.Handover{To: replica.ID}))
			})
		}
	})
}

func TestNodesAgreeOnSlotsAfterAMove(t *testing.T) {
	withSharded(t, ShardedOptions{Shards: 2}, func(c shardedTest) {
		c.Fabric.Add(fabric.Rule{To: memetcd.Host, Delay: 5 * time.Millisecond})
		c.wantSameSlotsAfterRedirect(func(*Node) {
			b := slot.Of([]byte("b"))
			c.ok(c.Etcd.RequestMove(c.t.Context(), etcdfence.MoveRequest{ID: "m", Slots: slot.SetOf(slot.Range{First: b, Last: b}), Source: 0, Target: 1}))
		})
	})
}
