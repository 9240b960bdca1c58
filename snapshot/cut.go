package snapshot

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// Cluster is the logs of all shards of a cluster.
type Cluster struct {
	Cut  func(context.Context) (*etcdfence.Cut, error) // see etcdfence.Cluster.Cut
	Head func(shard int) Head                          // also of removed shards
}

// CreateCut is Create of a whole sharded cluster at one moment: now, or o.At. Each shard that has slots at that
// moment gets a file with exactly the keys of those slots, and without ownership. See Manifest.Cut.
// o.Shards and o.UpTo must not be set.
//
// Errors: those of Create, and ErrInconsistent.
func (r *Repo) CreateCut(ctx context.Context, c Cluster, o CreateOptions) (*Manifest, error) {
	m := r.newManifest(o)
	m.Cut, m.Moment = true, o.At.UTC()
	if err := r.createCut(ctx, c, o, m); err != nil {
		return nil, fmt.Errorf("create snapshot %s: %w", m.Name, err)
	}
	return m, nil
}

func (r *Repo) createCut(ctx context.Context, c Cluster, o CreateOptions, m *Manifest) error {
	if len(o.Shards) > 0 || o.UpTo > 0 {
		return errors.New("a snapshot of all shards takes neither a list of shards nor a last entry")
	}
	if err := r.checkFree(ctx, m.Name); err != nil {
		return err
	}
	if err := r.refuseUnfinished(ctx, m.Name); err != nil {
		return err
	}
	p := newMeter(o.Progress)
	parts, err := r.planCut(ctx, c, o.At, p)
	if err != nil {
		return err
	}
	for _, part := range parts {
		if part.target.note != "" && o.Stepped != nil {
			o.Stepped(fmt.Sprintf("the timestamps of shard %d go backwards across %v. Its log is replayed up to entry %d so that no write is missing.",
				part.Shard, part.target.point, part.target.upTo))
		}
	}
	indexOwnerFirst(parts)
	orders := make([]order, len(parts))
	for i, part := range parts {
		orders[i] = order{Source: part.Source, target: part.target}
	}
	p.expect(createSteps(r.workloads(ctx, p, orders...)))
	var indexes keyspace.Indexes
	return r.storeAll(ctx, m, o.TempDir, len(parts), p, func(i int, dir string) error {
		part := parts[i].order(func(st *replay) {
			if i == 0 {
				indexes = *st.ks.Indexes()
			}
			refreshIndexCopies(st.ks.Indexes(), &indexes)
		})
		if err := (builder{r, dir, p}).store(ctx, part, m); err != nil {
			return parts[i].explain(err)
		}
		m.Shards[i].Sharded = true
		slices.SortFunc(m.Shards, func(a, b Shard) int { return a.Shard - b.Shard })
		return nil
	})
}

// cutPart is a shard in a cut.
type cutPart struct {
	Source
	target    target
	ownership *ownershipReader // at target.upTo
	slots     slot.Set         // Source.Slots
}

// planCut finds the shards that have slots now, or at a time, and the last entry of each. It loads no keys.
func (r *Repo) planCut(ctx context.Context, c Cluster, at time.Time, p *meter) ([]*cutPart, error) {
	now, err := c.Cut(ctx)
	if err != nil {
		return nil, err
	}
	if now.Topology == nil {
		return nil, errors.New("the cluster is not sharded")
	}
	cut, err := cutLocator{repo: r, head: c.Head, now: now, meter: p}.locate(ctx, CutQuery{At: at}, !at.IsZero())
	if err != nil {
		return nil, err
	}
	var plan []*cutPart
	for _, shard := range slices.Sorted(maps.Keys(cut.owners)) {
		part, slots := cut.parts[shard], cut.owners[shard]
		part.slots, part.Slots, part.target.upTo = slots, slots.String(), part.ownership.pos.Seq
		plan = append(plan, part)
	}
	return plan, nil
}

// order describes the part to a builder: the keys of its slots, without ownership.
func (part *cutPart) order(adjustIndexes func(*replay)) order {
	return order{Source: part.Source, target: part.target, slots: &part.slots, adjust: func(st *replay) error {
		if !part.ownership.agrees(st) {
			return errUnplanned
		}
		keepSlots(st.ks, part.slots)
		st.ks.Replies().Reset(0)
		adjustIndexes(st)
		return nil
	}}
}

// errUnplanned is not ErrDamaged until explain makes it so, because a builder would try every older snapshot.
var errUnplanned = errors.New("has other slots than the cut was planned with; run `redoubt snapshot verify`")

// explain completes an error from building the part.
func (part *cutPart) explain(err error) error {
	if errors.Is(err, errUnplanned) {
		return fmt.Errorf("%w: the data of shard %d at %v %w", ErrDamaged, part.Shard, part.ownership.pos, err)
	}
	return fmt.Errorf("shard %d: %w", part.Shard, err)
}

// keepSlots reduces a shard's data to the keys of some slots, whether they are hidden or not, and removes its ownership.
func keepSlots(ks *keyspace.Keyspace, slots slot.Set) {
	const step = 4096 // keys that are deleted before their memory is reclaimed
	ks.SetOwnership(nil)
	others := slot.All().Minus(slots)
	for i := range ks.NumDBs() {
		db := ks.DB(i)
		if db.Len() == 0 {
			continue
		}
		for n := range others.Slots() {
			for db.SlotLen(n) > 0 {
				db.DeleteFromSlot(n, step)
				ks.Reclaim()
			}
		}
	}
}
