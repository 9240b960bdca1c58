package recovery

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
)

// ErrSlotsLost reports slots whose keys no shard has any more.
var ErrSlotsLost = errors.New("recovery: slots have no owner")

// evidence is what is left of a shard's part in its cluster.
type evidence struct {
	state *migration.State // nil: it has recorded no ownership
	// published means that state comes from etcd, so that the shard's log may be a step ahead of it.
	published bool
	tombstone bool
}

// rebuildTopology returns the topology under which the shards can settle their slots, or nil if nothing shows that
// the cluster is sharded. stored is what etcd has, and may be nil. The result has no ID.
//
// It only decides who takes part. The shards themselves give each slot one owner (package migration), which needs
// a primary of every member. So a shard that has given all its slots away is removed, and one that never had any is
// not added.
func rebuildTopology(stored *etcdfence.Topology, shards map[int]evidence) (*etcdfence.Topology, error) {
	t := &etcdfence.Topology{}
	switch {
	case stored != nil:
		t.Shards = slices.Clone(stored.Shards)
	case !slices.ContainsFunc(slices.Collect(maps.Values(shards)), func(e evidence) bool { return e.state != nil || e.tombstone }):
		return nil, nil
	default:
		if t.Shards = firstShards(shards); t.Shards == nil {
			return nil, errors.New("the shards' logs do not belong to one cluster: they disagree on the slots that they began with")
		}
	}
	c := newCensus(t, shards)
	for n, hadSlots := range c.hadSlots {
		entry := t.Shard(n)
		if entry == nil && (hadSlots || c.needed[n]) {
			t.Shards = append(t.Shards, etcdfence.ShardEntry{Number: n, State: etcdfence.Active})
			entry = t.Shard(n)
		}
		if shards[n].tombstone || hadSlots && !c.needed[n] {
			entry.State = etcdfence.Removed
		}
	}
	slices.SortFunc(t.Shards, func(a, b etcdfence.ShardEntry) int { return a.Number - b.Number })
	return t, c.checkOwners(t, shards)
}

// firstShards returns the fewest shards that the cluster can have begun with, or nil. If it began with more,
// the difference is in slots that have moved since, or of which nothing was sealed.
func firstShards(shards map[int]evidence) (entries []etcdfence.ShardEntry) {
	claims := map[int][]slot.Claim{}
	for n, e := range shards {
		if e.state != nil {
			claims[n] = e.state.Map().Claims()
		}
	}
	for count := 1; count <= etcdfence.MaxShard+1; count++ {
		if ranges := slot.Split(count); beganWith(ranges, claims) {
			for n, r := range ranges {
				entries = append(entries, etcdfence.ShardEntry{Number: n, State: etcdfence.Active, Initial: slot.SetOf(r)})
			}
			break
		}
	}
	return entries
}

// beganWith reports whether the shards' claims fit their having begun with these ranges. A slot is with its first owner
// in generation 1, which releases it in generation 2. A shard keeps a claim on every slot that it ever had.
func beganWith(ranges []slot.Range, claims map[int][]slot.Claim) bool {
	initial := func(n int) slot.Set {
		if n >= len(ranges) {
			return slot.Set{}
		}
		return slot.SetOf(ranges[n])
	}
	for n, own := range claims {
		unclaimed := initial(n)
		for _, c := range own {
			first := c.Slots.Intersect(initial(c.Shard))
			if c.Generation == 1 && first != c.Slots || c.Generation == 2 && (!first.Empty() || c.Shard != n && !c.Slots.Minus(initial(n)).Empty()) {
				return false
			}
			unclaimed = unclaimed.Minus(c.Slots)
		}
		if !unclaimed.Empty() {
			return false
		}
	}
	return true
}

// census is what the shards' states say together.
type census struct {
	states   map[int]*migration.State // of the shards that are not known to be removed
	newest   *slot.Map                // each slot's highest generation
	held     slot.Map                 // the highest generation in which a shard owns each slot by its own state
	released slot.Set                 // the slots whose source has the only complete copy
	needed   map[int]bool
	hadSlots map[int]bool // has an entry for each shard that is needed
}

func newCensus(t *etcdfence.Topology, shards map[int]evidence) *census {
	c := &census{states: map[int]*migration.State{}, newest: t.InitialMap(), needed: map[int]bool{}, hadSlots: map[int]bool{}}
	for _, entry := range t.Shards {
		if entry.State != etcdfence.Removed {
			c.states[entry.Number] = migration.Initial(entry.Number, entry.Initial)
		}
	}
	for n, e := range shards {
		if c.hadSlots[n] = e.tombstone; e.tombstone {
			delete(c.states, n)
		} else if e.state != nil && (t.Has(n) || t.Shard(n) == nil) {
			c.states[n] = e.state
		}
	}
	for n, st := range c.states {
		c.newest.Merge(st.Map())
		for _, claim := range st.Map().Claims() {
			if c.hadSlots[n] = true; claim.Shard == n {
				c.held.Learn(claim)
				c.need(n)
			}
		}
	}
	for _, claim := range c.newest.Claims() {
		c.need(claim.Shard)
	}
	for n, st := range c.states {
		for _, m := range st.Moves() {
			if m.Phase == migration.Released && !c.arrived(&m) {
				c.released = c.released.Union(m.Slots)
				c.need(n)
			}
			if shards[n].published {
				c.need(n)
			}
			if m.Source == n && m.Undecided() {
				c.need(m.Target)
			}
		}
	}
	return c
}

func (c *census) need(shard int) {
	if _, known := c.hadSlots[shard]; !known {
		c.hadSlots[shard] = false
	}
	c.needed[shard] = true
}

// arrived reports whether the slots of a move have reached their target, or have moved on from there.
func (c *census) arrived(m *migration.Move) bool {
	for n := range m.Slots.Slots() {
		if c.held.Generation(n) < m.Generation && c.newest.Generation(n) == m.Generation {
			return false
		}
	}
	return true
}

// checkOwners requires that a member has the keys of each slot's highest generation. Error: ErrSlotsLost.
func (c *census) checkOwners(t *etcdfence.Topology, shards map[int]evidence) error {
	for _, claim := range c.newest.Claims() {
		var lost slot.Set
		for n := range claim.Slots.Slots() {
			// The states of shards that are running were not read at one moment.
			arriving := shards[claim.Shard].published && c.states[claim.Shard].Has(migration.Ready)
			if !t.Has(claim.Shard) || c.held.Generation(n) < claim.Generation && !c.released.Has(n) && !arriving {
				lost.Add(n)
			}
		}
		if !lost.Empty() {
			return fmt.Errorf("%w: slots %s belong to shard %d, whose log does not have them. Restore that shard's objects, "+
				"or restore a snapshot of all shards into a new cluster", ErrSlotsLost, lost, claim.Shard)
		}
	}
	return nil
}
