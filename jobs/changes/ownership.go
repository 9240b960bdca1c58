package changes

import (
	"context"
	"errors"
	"math"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/wal"
)

// errStop ends the reading of a log early.
var errStop = errors.New("stop reading")

// ownedBefore returns the slots that a shard owned just before it logged a state.
func ownedBefore(st *migration.State) slot.Set {
	var gained, lost slot.Set
	for _, m := range st.Moves() {
		switch {
		case m.Since != st.Version():
		case m.Phase == migration.Acquired, m.Reclaimed:
			gained = gained.Union(m.Slots)
		case m.Phase == migration.Released:
			lost = lost.Union(m.Slots)
		}
	}
	return st.Owned().Union(lost).Minus(gained)
}

// ownedAt returns the slots that the shard owned after an entry. The next state in its log tells them. If there is
// none, latest does, which must have been read before the call.
func (s shardLog) ownedAt(ctx context.Context, at wal.Position, latest slot.Set) (slot.Set, error) {
	err := s.eachOwnership(ctx, at, func(_ Position, st *migration.State) error {
		latest = ownedBefore(st)
		return errStop
	})
	return latest, err
}

// publishedSlots returns the slots that a shard has published, or else those that it starts with. A removed shard has none.
func publishedSlots(entry *etcdfence.ShardEntry, published etcdfence.Slots) slot.Set {
	if st := published[entry.Number]; st != nil {
		return st.Owned()
	}
	if entry.State == etcdfence.Removed {
		return slot.Set{}
	}
	return entry.Initial
}

// eachOwnership calls fn for each state that the shard has logged after from, with the position after its unit. It
// reads to the end of the log, or until fn returns errStop.
func (s shardLog) eachOwnership(ctx context.Context, from wal.Position, fn func(Position, *migration.State) error) error {
	_, err := s.Log.Read(ctx, from, math.MaxUint64, func(e *wal.Entry, _ logread.Place) error {
		return eachUnit(e, func(u unit) error {
			for _, f := range u.effects {
				if st := command.LoggedOwnership(f.Args); st != nil {
					if err := fn(u.after, st); err != nil {
						return err
					}
				}
			}
			return nil
		})
	})
	if errors.Is(err, errStop) {
		return nil
	}
	return err
}
