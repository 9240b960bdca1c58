package changes

import (
	"context"
	"errors"
	"math"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/internal/storage/logread"
	"github.com/redoubtdb/redoubt/node/command"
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

// eachOwnership calls fn for each state that the shard has logged after from, with the position after its unit. It
// reads to the end of the log, or until fn returns errStop.
func (s *Source) eachOwnership(ctx context.Context, from wal.Position, fn func(Position, *migration.State) error) error {
	_, err := s.log.Read(ctx, from, math.MaxUint64, func(e *wal.Entry, _ logread.Place) error {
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
