package movedriver

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/wal"
)

// Source is what storage has of the shard that slots come from.
type Source struct {
	clusterlog.Shard
	Limits keyspace.Config // the target's limits of encodings
}

// table is what the source's effects are read with.
var table = sync.OnceValue(func() *command.Table {
	return command.NewTable(command.Data(), command.LibraryEffects(), command.ImportEffects())
})

// reach is where the keys of an effect are, relative to some slots. It is 0 for an effect without keys.
type reach uint8

const (
	inside  reach = 1
	outside reach = 2
	across        = inside | outside // only outside of cluster mode, before the cluster was sharded
)

func reachOf(f wal.Effect, slots *slot.Set) (r reach) {
	for n := range table().EffectSlots(f.Args) {
		if slots.Has(n) {
			r |= inside
		} else {
			r |= outside
		}
	}
	return r
}

// errAcross says that the keys of some slots depend on those of others.
var errAcross = errors.New("an entry of the source's log combines keys of the moving slots with others")

// load returns a keyspace with the source's keys of some slots, and its shard state, as of the end of its log. It
// filters the snapshot and the log as it reads them. If an entry has computed these keys from others, it needs a merge
// on disk instead. The caller closes the keyspace.
func (s Source) load(ctx context.Context, slots slot.Set) (*keyspace.Keyspace, wal.Position, error) {
	state, err := s.Log.State(ctx)
	if err != nil {
		return nil, wal.Position{}, err
	}
	var at wal.Position
	filter := func(ks *keyspace.Keyspace, base *snapshot.Base) (err error) {
		at, err = s.loadInto(ctx, ks, base, state.Tail, &slots)
		return err
	}
	ks, err := s.LoadPart(ctx, state.Tail, s.Limits, filter)
	if errors.Is(err, errAcross) {
		ks, at, err = s.LoadSlots(ctx, state.Tail, s.Limits, slots)
	}
	if err != nil {
		return nil, at, fmt.Errorf("read the data of shard %d: %w", s.Number, err)
	}
	return ks, at, nil
}

// loadInto starts from base, or from the beginning of the log if that is nil.
func (s Source) loadInto(ctx context.Context, ks *keyspace.Keyspace, base *snapshot.Base, upTo uint64, slots *slot.Set) (from wal.Position, _ error) {
	if base != nil {
		from = base.Position()
		if err := base.Select(ctx, ks, func(_ int, key []byte) bool { return slots.Has(slot.Of(key)) }, nil); err != nil {
			return from, err
		}
	}
	replayer := command.NewReplayer(table(), ks, nil)
	var kept []wal.Effect
	return s.Log.Read(ctx, from, upTo, func(e *wal.Entry, _ logread.Place) error {
		return eachUnit(e, func(effects []wal.Effect) error {
			kept = kept[:0]
			for _, f := range effects {
				r := reachOf(f, slots)
				if r == across {
					var separable bool
					if f, separable = narrow(f, slots); !separable {
						return errAcross
					}
				}
				if r != outside {
					kept = append(kept, f)
				}
			}
			return replayer.Apply(kept)
		})
	})
}

// narrow returns the part of an effect that concerns some slots, if its keys do not depend on each other.
func narrow(f wal.Effect, slots *slot.Set) (_ wal.Effect, separable bool) {
	step := command.SeparableBy(f.Args)
	if step == 0 {
		return f, false
	}
	args := [][]byte{f.Args[0]}
	for i := 1; i+step <= len(f.Args); i += step {
		if slots.Has(slot.Of(f.Args[i])) {
			args = append(args, f.Args[i:i+step]...)
		}
	}
	f.Args = args
	return f, true
}

// eachUnit is wal.EachUnit for an entry of any kind.
func eachUnit(e *wal.Entry, fn func([]wal.Effect) error) error {
	switch e.Kind {
	case wal.KindEpochOpened, wal.KindLogEnded:
		return nil
	case wal.KindEffects:
		return wal.EachUnit(e.Payload, fn)
	}
	return fmt.Errorf("%w: entry %d is of kind %v", wal.ErrNewerFormat, e.Seq, e.Kind)
}
