package sim

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
)

// The primary keeps its lease and no connection is reset, so only the heartbeat can notice the failure.
func TestClientsOfASilentLinkAreResumed(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := startForwarding(t, nil)
		writer, blocked := f.connect(), f.connect()
		blocked.Send("BLPOP q 0")
		heal := f.Fabric.Add(fabric.Rule{From: f.primary.ID, To: f.via.ID, Effect: fabric.Hold})
		writer.Send("RPUSH q a b")
		time.Sleep(18 * time.Second)
		heal()
		if got := writer.Reply() + blocked.Reply() + writer.Get("LLEN q"); got != ":2[q a]:1" {
			t.Error(got)
		}
		if n := f.count("redoubt_forwarded_resumed_total", ""); n < 2 {
			t.Errorf("%d connections were resumed, want both", n)
		}
	})
}

// A former primary that is slow to return its clients is not taken for lost.
func TestSlowPlannedMove(t *testing.T) {
	for _, resume := range []string{"yes", "no"} {
		t.Run("resume="+resume, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				f := startForwarding(t, func(c *node.Config) { c.ResumeConnections = resume })
				c := f.connect("INCR n")
				f.Fabric.Add(fabric.Rule{From: f.via.ID, To: f.primary.ID, Delay: 1500 * time.Millisecond})
				if err := f.Fence.RequestHandover(t.Context(), etcdfence.Handover{}); err != nil {
					t.Fatal(err)
				}
				time.Sleep(2 * lease)
				if c.Expect([2]string{"INCR n", ":2"}); f.primary.Is(node.RolePrimary) {
					t.Error("there was no planned failover")
				}
				if f.count("redoubt_forwarded_resumed_total", "") > 0 {
					t.Error("the move was cut short")
				}
			})
		})
	}
}
