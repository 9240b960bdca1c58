package past

import (
	"context"

	"github.com/redoubtdb/redoubt/internal/storage/logread"
	"github.com/redoubtdb/redoubt/internal/storage/logslice"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

// ChangesDefinitions reports whether an effect changes search indexes, their aliases or function libraries.
func ChangesDefinitions(f wal.Effect) bool {
	return command.IsIndexEffect(f.Args) || command.IsIndexBuildEffect(f.Args) || command.EqualFold(f.Args[0], "FUNCTION")
}

// LoadDefinitions is Load for the index definitions and function libraries, without keys.
func (s Source) LoadDefinitions(ctx context.Context, at Point) (*keyspace.Keyspace, error) {
	return s.LoadPart(ctx, at.Seq, keyspace.Config{}, func(ks *keyspace.Keyspace, base *snapshot.Base) error {
		var from wal.Position
		if base != nil {
			from = base.Position()
			err := base.Select(ctx, ks, func(int, []byte) bool { return false }, func(p snapshot.Progress) {
				s.Progress("scanning the snapshot", p.Bytes, p.TotalBytes)
			})
			if err != nil {
				return err
			}
		}
		replayer := command.NewReplayer(command.NewTable(command.LibraryEffects()), ks, nil)
		end, err := s.Log.Read(ctx, from, at.last(), func(e *wal.Entry, _ logread.Place) error {
			s.Progress("reading index definitions", int64(e.Seq-from.Seq), int64(at.last()-from.Seq))
			return logslice.Effects(e, func(unit int, f wal.Effect) error {
				if !at.Includes(e.Seq, unit) || !ChangesDefinitions(f) {
					return nil
				}
				return replayer.Apply([]wal.Effect{f})
			})
		})
		if err == nil && end.Seq != at.last() {
			err = logslice.ErrOtherLog
		}
		return err
	})
}
