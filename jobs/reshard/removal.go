package reshard

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/relay/observer"
)

// owners returns the members that have a primary, have published slots, and are not recovering.
func (o *observation) owners() (shards []Shard) {
	if o.topology == nil && o.hasPrimary(0) { // nothing is published before the cluster is sharded
		return []Shard{{Slots: slot.All()}}
	}
	for _, n := range o.topology.Members() {
		if state := o.slots[n]; state != nil && !state.Comparing && o.hasPrimary(n) {
			if owned := state.Owned(); !owned.Empty() {
				shards = append(shards, Shard{Number: n, Slots: owned})
			}
		}
	}
	return shards
}

// unserved returns the slots that none of the owners has.
func (o *observation) unserved() slot.Set {
	slots := slot.All()
	for _, s := range o.owners() {
		slots = slots.Minus(s.Slots)
	}
	return slots
}

// removeShard removes a shard that appears to be empty, unless it could have unserved slots.
func (a *actions) removeShard(shard int, unserved slot.Set) {
	if !unserved.Empty() {
		a.wait(fmt.Sprintf("%d slots to be served before shard %d is removed (if an etcd has lost data, run `redoubt recover`)", unserved.Len(), shard))
		return
	}
	a.states[shard] = etcdfence.Removed
}

func (a *actions) removesShard() bool {
	return slices.Contains(slices.Collect(maps.Values(a.states)), etcdfence.Removed)
}

// confirmOwners checks that the owners' primaries serve the slots that etcd shows. An etcd that was restored from a
// backup shows outdated ones.
func (c *Coordinator) confirmOwners(ctx context.Context, o *observation) error {
	owners := o.owners()
	primaries := make([]etcdfence.NodeInfo, len(owners))
	for i, s := range owners {
		state, err := c.shard(s.Number).State(ctx)
		if err != nil {
			return err
		}
		if published := o.slots[s.Number]; published != nil && published.Base < state.Sealed.EpochBase {
			return fmt.Errorf("shard %d has not published its slots since its recovery", s.Number)
		}
		if primaries[i], err = primaryOf(s.Number, state, o.nodes); err != nil {
			return err
		}
	}
	nodes := observer.NewOn(c.shard(0), c.cfg.Dialer)
	defer nodes.Close()
	_, err := askUsage(ctx, nodes, owners, primaries)
	return err
}
