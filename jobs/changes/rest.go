package changes

import "slices"

// Rest returns the part of a batch that a sink at a stored position lacks, whichever run has delivered the others. Its
// To is the position to store with it, which is stored itself if nothing is new.
//
// In a sharded cluster it renumbers the changes: Seq becomes the sum of the entries that the sink has reached in all
// logs. So Seq and Index rise with every change that the sink takes, as they do with one log.
//
// Error: ErrMoved if the batch does not continue the position.
func (b Batch) Rest(stored Position) (Batch, error) {
	if stored.Repairs != b.To.Repairs { // the sink was started over on the other side of a repair
		return Batch{}, ErrMoved
	}
	if stored.Shards == "" && b.To.Shards == "" {
		if stored.Snapshot && stored.Entry != b.From.Entry {
			return Batch{}, ErrMoved
		}
		return b.restInOrder(stored)
	}
	has, from, to := stored.vector(), b.From.vector(), b.To.vector()
	same := has.covers(from) && from.covers(has)
	switch {
	case same && (stored.Snapshot || b.From.Snapshot):
		rest, err := b.restInOrder(stored)
		rest.Changes = slices.Clone(rest.Changes)
		for i := range rest.Changes {
			rest.Changes[i].Seq = rest.Changes[i].Position.Entry.Seq
		}
		return rest, err
	case stored.Snapshot:
		return Batch{}, ErrMoved
	case has.covers(to):
		return Batch{From: stored, To: stored}, nil
	case b.From.Snapshot, !has.covers(from), stored.Done > 0 && !same: // the rest of an entry must come before any other
		return Batch{}, ErrMoved
	}
	rest := Batch{From: stored, To: has.join(to).position()}
	rest.To.Repairs = stored.Repairs
	sum := stored.Entry.Seq
	for _, c := range b.Changes {
		shard := 0
		if c.Shard != nil {
			shard = *c.Shard
		}
		at := has[shard]
		after := Position{Done: c.Index + 1}
		if after.Entry.Seq = c.Seq; after.Compare(at) > 0 {
			has[shard], sum = after, sum+c.Seq-at.Entry.Seq
			c.Seq = sum
			rest.Changes = append(rest.Changes, c)
		}
	}
	return rest, nil
}

// restInOrder is Rest where all runs have the same order: in one log, or in one snapshot.
func (b Batch) restInOrder(stored Position) (Batch, error) {
	rest := Batch{From: stored, To: stored}
	switch {
	case stored.Compare(b.From) < 0:
		return Batch{}, ErrMoved
	case stored.Compare(b.To) >= 0:
		return rest, nil
	}
	if i := slices.IndexFunc(b.Changes, func(c Change) bool { return c.Position.Compare(stored) > 0 }); i >= 0 {
		rest.Changes = b.Changes[i:]
	}
	rest.To = b.To
	return rest, nil
}
