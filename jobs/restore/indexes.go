package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
	"github.com/redoubtdb/redoubt/wal"
)

// createIndexes creates the plan's indexes and aliases. It runs before the first key, so a finished restore has them.
// Those that the primary refuses, as for a user without +ft.create, do not keep the keys from being restored.
func (a *applying) createIndexes(ctx context.Context) (refused, err error) {
	if len(a.definitions.missing) == 0 {
		return nil, nil
	}
	a.progress("restoring search indexes", 0, 0)
	err = a.restorer.onPrimary(ctx, a.definitions.owner.Shard, a.sharded, a.progress, func(l *link, _ func()) error {
		st, err := l.state()
		if err != nil {
			return err
		}
		left, err := a.indexesLeft(ctx, st.tail)
		if err != nil {
			return err
		}
		refused = nil
		for _, create := range left {
			err := l.define(create)
			if respreply.CannotSkipKeys.In(err) {
				// The original index held all keys that match it, and so will this one.
				err = l.define(slices.Concat(create[:2], schema.WithExistingKeys(create[2:])))
			}
			switch {
			case err == nil, respreply.IndexExists.In(err), respreply.ValkeyIndexExists.In(err), respreply.AliasExists.In(err):
			case wire.Refused(err) && respreply.Code(err) != "OOM":
				refused = errors.Join(refused, fmt.Errorf("%w: %q: %w", ErrIndexRefused, create[1], err))
			default:
				return err
			}
		}
		return nil
	})
	if sum := a.records.sum(); errors.Is(err, ErrResharded) && sum != nil && sum.Done() > 0 {
		return nil, nil // the run that wrote those keys has been here before the definitions moved
	}
	return refused, err
}

// define creates an alias, or an index exactly as it was stored, whatever the node's module-dialect.
func (l *link) define(create []string) error {
	if create[0] == "FT.CREATE" {
		create = slices.Concat(create[:2], []string{schema.RedisDefaults}, create[2:])
	}
	_, err := l.conn.Do(create...)
	return err
}

// indexesLeft returns the commands for the names that were not written after the plan's position, by a client or by an
// earlier run. A flush counts as a write to all of them.
func (a *applying) indexesLeft(ctx context.Context, to tail) ([][]string, error) {
	owner, left := a.definitions.owner, slices.Clone(a.definitions.missing)
	log, indexSlot := a.restorer.log(owner.Shard), slot.SetOf(slot.Range{First: command.IndexSlot, Last: command.IndexSlot})
	from, err := log.Log.Position(ctx, owner.Seq)
	if err != nil {
		return nil, err
	}
	var c logslice.Change
	_, err = log.Log.Read(ctx, from, to.seq, func(e *wal.Entry, _ logread.Place) error {
		return logslice.Effects(e, func(_ int, f wal.Effect) error {
			if st := command.LoggedOwnership(f.Args); st != nil && !holds(st, indexSlot) {
				return final{ErrResharded}
			}
			if err := c.Parse(f); err != nil {
				return final{err}
			}
			if c.Flushes([]int{0}) {
				left = nil
			} else if command.IsIndexEffect(f.Args) && !command.IsAllIndexesEffect(f.Args) {
				name, dropped := string(f.Args[1]), len(f.Args) == 2
				left = slices.DeleteFunc(left, func(create []string) bool {
					return create[1] == name || dropped && create[0] == "FT.ALIASADD" && create[2] == name
				})
			}
			return nil
		})
	})
	return left, err
}
