package reshard

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

// Bounds of one move, so that progress is visible and an abort loses little. Each move reads the source's whole
// snapshot, so the moves of a large shard grow with it.
const (
	moveSlots     = 4096
	moveBytes     = 256 << 20
	movesPerShard = 16
)

// Cluster is what the planner knows.
type Cluster struct {
	Shards []Shard // that belong to the cluster, by number
	// Spare are shards that have nodes and do not belong to the cluster yet, in the order of preference.
	Spare []Shard
	// StartsNodes says that the nodes of a new shard are started automatically, as by redoubt dev.
	StartsNodes bool
	// Next is higher than the number of any shard so far.
	Next int

	Bytes, Load Weights
}

// Weights has a number for each slot.
type Weights [slot.Count]int64

func (w *Weights) sum(slots slot.Set) (n int64) {
	for s := range slots.Slots() {
		n += w[s]
	}
	return n
}

// Shard is one shard of a Cluster.
type Shard struct {
	Number    int
	Slots     slot.Set
	MaxMemory int64 // the lowest of its nodes; 0 is no limit
	Draining  bool  // its etcd cluster is being retired
	// Obstacle is why the shard cannot take part in a resharding, and what to do about it. Empty: it can.
	Obstacle string
}

// Plan returns the job that reaches a goal. No shard both gives and receives slots, so none ever needs more memory
// than at the start or at the end. A job that the cluster cannot run is refused with ErrRefused.
func Plan(c *Cluster, goal Goal) (*Job, error) {
	if err := goal.Check(); err != nil {
		return nil, err
	}
	if err := obstacle(c.Shards); err != nil {
		return nil, err
	}
	kept := len(c.Shards)
	if goal.Drain {
		if kept = len(slices.DeleteFunc(slices.Clone(c.Shards), func(s Shard) bool { return s.Draining })); goal.Shards == 0 && kept == len(c.Shards) {
			return nil, refuse("no shard lives in a draining etcd cluster; see `redoubt etcd drain`")
		}
		goal.Shards = cmp.Or(goal.Shards, len(c.Shards))
	}
	added, err := c.newShards(goal.Shards - kept)
	if err != nil {
		return nil, err
	}
	shards := slices.Concat(c.Shards, added)
	if err := obstacle(added); err != nil {
		return nil, err
	}
	var owned slot.Set
	for _, s := range shards {
		owned = owned.Union(s.Slots)
	}
	if missing := slot.All().Minus(owned); !missing.Empty() {
		return nil, refuse("no shard owns slots %s", missing)
	}

	job := &Job{Goal: goal}
	for _, s := range added {
		job.Add = append(job.Add, s.Number)
	}
	var transfers []Move
	switch goal.Rebalance {
	case Memory:
		transfers = balance(shards, &c.Bytes)
	case Load:
		transfers = balance(shards, &c.Load)
	default:
		transfers, job.Remove = resize(shards, goal.Shards)
	}
	for _, s := range shards {
		before, after := c.share(s.Slots), s.Slots
		for _, t := range transfers {
			switch s.Number {
			case t.Source:
				after = after.Minus(t.Slots)
				job.Moves = append(job.Moves, c.split(t, max(moveBytes, before.Bytes/movesPerShard))...)
			case t.Target:
				after = after.Union(t.Slots)
			}
		}
		change := Change{Shard: s.Number, Before: before, After: c.share(after)}
		if need := change.After.Bytes; s.MaxMemory > 0 && need > s.MaxMemory && need > before.Bytes {
			return nil, refuse("shard %d would hold %s, and its maxmemory is %s; raise that limit, or use more shards",
				s.Number, bytesize.Size(need).Human(), bytesize.Size(s.MaxMemory).Human())
		}
		job.Shards = append(job.Shards, change)
	}
	return job, nil
}

// obstacle returns a refusal if one of the shards cannot take part.
func obstacle(shards []Shard) error {
	for _, s := range shards {
		if s.Obstacle != "" {
			return refuse("shard %d: %s", s.Number, s.Obstacle)
		}
	}
	return nil
}

func (c *Cluster) share(slots slot.Set) Share {
	return Share{Slots: slots.Len(), Bytes: c.Bytes.sum(slots), Load: c.Load.sum(slots)}
}

// newShards chooses n shards to add. It prefers those that have nodes.
func (c *Cluster) newShards(n int) ([]Shard, error) {
	if n <= len(c.Spare) {
		return c.Spare[:max(n, 0)], nil
	}
	missing := n - len(c.Spare)
	if c.Next+missing-1 > etcdfence.MaxShard {
		return nil, refuse("shard numbers are never reused, and end at %d", etcdfence.MaxShard)
	}
	if !c.StartsNodes {
		which := fmt.Sprintf("shard %d has", c.Next)
		if missing > 1 {
			which = fmt.Sprintf("shards %d to %d have", c.Next, c.Next+missing-1)
		}
		return nil, refuse("the new %s no nodes; start them first, as with `redoubt node --cluster-enabled --shard %d`", which, c.Next)
	}
	var limit int64 // new nodes get the settings of the others
	for _, s := range c.Shards {
		limit = lowerLimit(limit, s.MaxMemory)
	}
	added := slices.Clone(c.Spare)
	for i := range missing {
		added = append(added, Shard{Number: c.Next + i, MaxMemory: limit})
	}
	return added, nil
}

// lowerLimit returns the stricter of two limits, of which 0 is none.
func lowerLimit(a, b int64) int64 {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

// resize spreads the slots evenly over n of the shards. It keeps the shards that have the most slots, and gives them
// the larger shares, which moves the fewest slots. Draining shards are the first to be removed.
func resize(shards []Shard, n int) (transfers []Move, removed []int) {
	shards = slices.Clone(shards)
	rank := func(s Shard) int {
		if s.Draining && n < len(shards) {
			return s.Slots.Len() - slot.Count - 1
		}
		return s.Slots.Len()
	}
	slices.SortStableFunc(shards, func(a, b Shard) int { return cmp.Compare(rank(b), rank(a)) })
	surplus := make([]int, len(shards))
	for i, s := range shards {
		surplus[i] = s.Slots.Len()
		if i < n {
			surplus[i] -= (slot.Count + n - 1 - i) / n
		} else {
			removed = append(removed, s.Number)
		}
	}
	to := 0
	for from, s := range shards {
		if surplus[from] <= 0 {
			continue
		}
		own := slices.Collect(s.Slots.Slots())
		for _, given := range own[len(own)-surplus[from]:] {
			for surplus[to] >= 0 {
				to++
			}
			surplus[to]++
			transfers = transfer(transfers, given, s.Number, shards[to].Number)
		}
	}
	slices.Sort(removed)
	return transfers, removed
}

// transfer adds a slot to the transfer between two shards. The transfers of one source must be added together.
func transfer(transfers []Move, given, source, target int) []Move {
	for i := len(transfers) - 1; i >= 0 && transfers[i].Source == source; i-- {
		if transfers[i].Target == target {
			transfers[i].Slots.Add(given)
			return transfers
		}
	}
	return append(transfers, Move{Slots: slot.SetOf(slot.Range{First: given, Last: given}), Source: source, Target: target})
}

// split divides a transfer into moves of at most moveSlots slots and limit bytes. A larger slot moves alone.
func (c *Cluster) split(t Move, limit int64) (moves []Move) {
	count := 0
	for s := range t.Slots.Slots() {
		if len(moves) == 0 || count == moveSlots || moves[len(moves)-1].Bytes+c.Bytes[s] > limit {
			moves, count = append(moves, Move{Source: t.Source, Target: t.Target}), 0
		}
		m := &moves[len(moves)-1]
		m.Slots.Add(s)
		m.Bytes += c.Bytes[s]
		count++
	}
	return moves
}
