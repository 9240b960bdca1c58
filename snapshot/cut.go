package snapshot

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/base/moment"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/keyspace"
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
// It holds one shard's data in memory at a time, once.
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
	var indexes keyspace.Indexes
	return r.storeAll(ctx, m, o.TempDir, len(parts), p, func(i int, dir string) error {
		file, err := r.newScratch(ctx, dir, parts[i].Shard)
		if err != nil {
			return err
		}
		st, err := r.replayPart(ctx, parts[i], p)
		if err != nil {
			return err
		}
		if i == 0 {
			indexes = *st.ks.Indexes()
		}
		refreshIndexCopies(st.ks.Indexes(), &indexes)
		if err := r.storeShard(ctx, st, parts[i].Source, file, m, p); err != nil {
			return err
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
	// A shard that has no log at the time matters only if it turns out to own a slot.
	parts, absent := map[int]*cutPart{}, map[int]error{}
	for _, entry := range now.Topology.Shards {
		locate, removed := r.locatePart, entry.State == etcdfence.Removed
		if removed && at.IsZero() {
			continue
		} else if removed {
			locate = r.locateRemoved
		}
		part, err := locate(ctx, Source{Shard: entry.Number, Head: c.Head(entry.Number)}, entry.Initial, now, at, p)
		switch {
		case err != nil && removed || errors.Is(err, ErrOutOfReach) || errors.Is(err, etcdfence.ErrNotInitialized):
			absent[entry.Number] = fmt.Errorf("shard %d: %w", entry.Number, err)
		case err != nil:
			return nil, fmt.Errorf("shard %d: %w", entry.Number, err)
		default:
			parts[entry.Number] = part
		}
	}
	owners, err := settleOwners(ctx, now.Topology.InitialMap(), parts, absent, !at.IsZero())
	if err != nil {
		return nil, err
	}
	var plan []*cutPart
	for _, shard := range slices.Sorted(maps.Keys(owners)) {
		part := parts[shard]
		part.slots, part.Slots, part.target.upTo = owners[shard], owners[shard].String(), part.ownership.pos.Seq
		plan = append(plan, part)
	}
	return plan, nil
}

// locateRemoved is locatePart of a removed shard, whose log or etcd may be gone.
func (r *Repo) locateRemoved(ctx context.Context, src Source, initial slot.Set, now *etcdfence.Cut, at time.Time, p *meter) (*cutPart, error) {
	t, err := r.Tombstone(ctx, src.Shard)
	if t != nil {
		return nil, t.outOfReach()
	}
	if err == nil {
		src.Head, err = r.headOrStored(ctx, src.Shard, src.Head)
	}
	if err != nil {
		return nil, err
	}
	return r.locatePart(ctx, src, initial, now, at, p)
}

func (t *Tombstone) outOfReach() error {
	return fmt.Errorf("%w: the shard was removed and its log was cleaned up. Choose a time after %s", ErrOutOfReach, moment.Format(t.Time))
}

// locatePart finds a shard's last entry in the present cut or before a time, and its ownership there.
func (r *Repo) locatePart(ctx context.Context, src Source, initial slot.Set, now *etcdfence.Cut, at time.Time, p *meter) (*cutPart, error) {
	tail, initialized := now.Tails[src.Shard]
	if at.IsZero() && !initialized {
		return nil, etcdfence.ErrNotInitialized
	}
	l := r.shardLog(src.Shard, src.Head)
	t, err := r.locate(ctx, src, point{at: at}, p)
	if at.IsZero() {
		t.seq, t.upTo, t.past = tail, tail, true // the log has moved on since the cut
	} else if errors.Is(err, ErrOutOfReach) && initial.Empty() {
		// A shard that was added after the time is empty then, and a move may still extend the cut into its log.
		if begin, beginErr := l.begin(ctx); beginErr != nil || begin == 1 {
			t.upTo, err = 0, beginErr
		}
	}
	if err != nil {
		return nil, err
	}
	ownership, err := l.ownershipAt(ctx, initial, t.upTo)
	return &cutPart{Source: src, target: t, ownership: ownership}, l.explainGone(ctx, t, err)
}

// settleOwners decides the owner of every slot. With extend, a shard whose log lacks a step of a move that another one
// implies is read on to that step. That is so where a cut goes by clocks that differ.
func settleOwners(ctx context.Context, initial *slot.Map, parts map[int]*cutPart, absent map[int]error, extend bool) (map[int]slot.Set, error) {
	for {
		states := map[int]*migration.State{}
		for shard, part := range parts {
			states[shard] = part.ownership.state
		}
		owners, why := migration.Owners(initial, states)
		if why == nil {
			return owners, nil
		}
		var behind *migration.BehindError
		if errors.As(why, &behind) && absent[behind.Shard] != nil {
			return nil, absent[behind.Shard]
		}
		if extend && behind != nil && parts[behind.Shard] != nil {
			changed, err := parts[behind.Shard].ownership.next(ctx)
			if err != nil {
				return nil, fmt.Errorf("shard %d: %w", behind.Shard, err)
			}
			if changed {
				continue
			}
		}
		return nil, fmt.Errorf("%w: %w. If a shard was recovered, wait until it serves again and take a later moment", ErrInconsistent, why)
	}
}

// replayPart builds a shard's part of a cut: the keys of its slots, without ownership.
func (r *Repo) replayPart(ctx context.Context, part *cutPart, p *meter) (*replay, error) {
	st, err := r.replayTarget(ctx, part.Source, part.target, p)
	if err != nil {
		return nil, fmt.Errorf("shard %d: %w", part.Shard, err)
	}
	if !part.ownership.agrees(st) {
		st.close()
		return nil, fmt.Errorf("%w: the data of shard %d at %v has other slots than the cut was planned with; run `redoubt snapshot verify`", ErrDamaged, part.Shard, st.pos)
	}
	keepSlots(st.ks, part.slots)
	return st, nil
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
