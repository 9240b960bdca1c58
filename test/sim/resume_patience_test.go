package sim

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
)

// The connection's age varies, because nodes expire tokens and stored replies periodically.
func TestPopKeepsItsReplyThroughALongPause(t *testing.T) {
	for _, age := range []time.Duration{19 * time.Second, 58 * time.Second} {
		bubble.Test(t, func(t *testing.T) {
			f := startForwarding(t, nil)
			c := f.connect("RPUSH q job")
			time.Sleep(age)
			f.Fabric.Add(fabric.Rule{From: f.primary.ID, To: f.via.ID, Effect: fabric.Drop})
			c.Send("BLPOP q 0")
			time.Sleep(settle)
			f.primary.Kill()
			heal := f.Fabric.Add(fabric.Between("", memetcd.Host, fabric.Drop)...)
			time.Sleep(22 * time.Second)
			if heal(); f.count("redoubt_forwarded_resumed_total", "") > 0 {
				t.Error("the connection did not have to wait")
			}
			if got := c.Reply(); got != "[q job]" {
				t.Errorf("got %q", got)
			}
		})
	}
}
