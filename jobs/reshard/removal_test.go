package reshard

import (
	"context"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
)

func TestShardIsRemovedOnlyWhileAllSlotsAreServed(t *testing.T) {
	for name, change := range map[string]func(*observation){
		"healthy":           func(*observation) {},
		"nothing published": func(o *observation) { o.slots = nil },
		"no primary":        func(o *observation) { o.nodes = nil },
		"recovering":        func(o *observation) { o.slots[0] = o.slots[0].Under(1) },
		"slots are missing": func(o *observation) { o.slots[0] = migration.Initial(0, slot.SetOf(slot.Split(2)[0])) },
	} {
		for kind, job := range map[string]*Job{
			"added":      {State: Cancelling, Add: []int{1}},
			"drained":    {State: Running, Remove: []int{1}},
			"not listed": {State: Cancelling, Add: []int{2}, Prepares: true},
		} {
			o := &observation{
				topology: &etcdfence.Topology{Shards: []etcdfence.ShardEntry{{State: etcdfence.Active, Initial: slot.All()}, {Number: 1, State: etcdfence.Active}}},
				slots:    etcdfence.Slots{0: migration.Initial(0, slot.All())},
				nodes:    []etcdfence.NodeInfo{{Role: "primary"}},
			}
			change(o)
			if a := decide(job, o); a.finished || a.removesShard() != (name == "healthy") {
				t.Errorf("%s, %s: sets the states %v, finished: %v", name, kind, a.states, a.finished)
			}
		}
	}
}

func TestOutdatedOwnershipIsNotConfirmed(t *testing.T) {
	inCluster(t, func(ctx context.Context, c *testCluster) {
		c.startNode("n1", 1, nil)
		_, err := Run(ctx, c.cfg, Goal{Shards: 2}, 0, nil)
		c.must(err)
		co := Open(c.cfg)
		for want, outdate := range map[string]func(etcdfence.Slots){
			"does not serve":     func(s etcdfence.Slots) { s[0] = migration.Initial(0, slot.All()).FirstUnder(s[0].Base) },
			"since its recovery": func(s etcdfence.Slots) { s[0].Base-- },
		} {
			o, err := co.observe(ctx)
			c.must(err)
			c.must(co.confirmOwners(ctx, o))
			outdate(o.slots)
			if err := co.confirmOwners(ctx, o); err == nil || !strings.Contains(err.Error(), want) {
				c.t.Errorf("got %v, want %q", err, want)
			}
		}
	})
}
