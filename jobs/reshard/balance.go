package reshard

import (
	"cmp"
	"math/bits"
	"slices"
)

// tolerancePercent is how far above the mean a shard may be and still count as balanced.
const tolerancePercent = 5

// scale is a shard and its weight so far.
type scale struct {
	*Shard
	weight int64
}

func byWeight(a, b *scale) int { return cmp.Compare(a.weight, b.weight) }

// balance moves slots from the shards above the mean weight to those below it. Each moved slot leaves its target
// lighter than its source was, so the heaviest shard never gets heavier, and every shard keeps a slot.
func balance(shards []Shard, w *Weights) (transfers []Move) {
	var all []*scale
	var total int64
	for i := range shards {
		all = append(all, &scale{&shards[i], w.sum(shards[i].Slots)})
		total += all[i].weight
	}
	mean := (total + int64(len(all)) - 1) / int64(len(all))
	slack := mean * tolerancePercent / 100
	var sources, targets []*scale
	for _, s := range all {
		if s.weight > mean {
			sources = append(sources, s)
		} else {
			targets = append(targets, s)
		}
	}
	if slices.MaxFunc(all, byWeight).weight <= mean+slack {
		return nil
	}
	slices.SortStableFunc(sources, func(a, b *scale) int { return byWeight(b, a) })
	for _, from := range sources {
		to := slices.MinFunc(targets, byWeight)
		move := func(s int) {
			from.weight, to.weight = from.weight-w[s], to.weight+w[s]
			transfers = transfer(transfers, s, from.Number, to.Number)
		}
		// First the slots that take neither shard far past the mean. One target is filled at a time, to keep ranges whole.
		var rest []int
		for _, s := range candidates(from, w) {
			if to.weight >= mean || to.weight+w[s] > mean+slack {
				to = slices.MinFunc(targets, byWeight)
			}
			if from.weight > mean && from.weight-w[s] >= mean-slack && to.weight+w[s] <= min(mean+slack, from.weight-1) {
				move(s)
			} else {
				rest = append(rest, s)
			}
		}
		// Then, if the source is still too heavy, any slot whose move is an improvement.
		slices.SortStableFunc(rest, func(a, b int) int { return cmp.Compare(w[a], w[b]) })
		for _, s := range rest {
			if to = slices.MinFunc(targets, byWeight); from.weight > mean+slack && to.weight+w[s] < from.weight {
				move(s)
			}
		}
	}
	return transfers
}

// candidates returns a shard's slots that have any weight. Unusually heavy ones come first, so that few have to move.
// The others are in descending order, so that they move as ranges.
func candidates(s *scale, w *Weights) []int {
	slots := slices.DeleteFunc(slices.Collect(s.Slots.Slots()), func(i int) bool { return w[i] == 0 })
	usual := 4 * max(1, s.weight/int64(len(slots)))
	class := func(i int) int { return bits.Len64(uint64(w[i] / usual)) }
	slices.SortFunc(slots, func(a, b int) int { return cmp.Or(cmp.Compare(class(b), class(a)), cmp.Compare(b, a)) })
	return slots
}
