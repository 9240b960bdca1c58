package etcdfence

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/wal"
	levels "github.com/redoubtdb/redoubt/wal/level"
)

// Modes changes a shard's Mode; see "Modes" in the package comment. Each step is one transaction, may be repeated,
// and does not wait for nodes. Generations start at 1. Errors: ErrStale, ErrMode, ErrNotInitialized.
type Modes struct{ Shard *Shard }

// Create creates a shard that is Following from the start of the log. It leaves an existing one as it is, and
// returns ErrMode if that one writes. Its level is the one that brought modes: the first node raises it, once both
// regions have agreed to a higher one.
func (m Modes) Create(ctx context.Context, generation uint64) error {
	s := m.Shard
	_, err := s.guarded(ctx, "create a standby shard", []clientv3.Cmp{clientv3.Compare(clientv3.CreateRevision(s.k.sealed), "=", 0)},
		clientv3.OpPut(s.k.sealed, mustJSON(Sealed{Mode: Mode{Phase: Following, Generation: generation}})), s.putLevel(levels.Regions),
		clientv3.OpPut(s.k.renewed, mustJSON(renewal{}.signed()))) // no campaign need wait for the log's earlier primaries
	if !errors.Is(err, ErrGuard) {
		return err
	}
	st, err := s.State(ctx)
	if err == nil && st.Sealed.Mode.Writes() {
		return fmt.Errorf("%w: shard %d exists in this etcd and accepts writes", ErrMode, s.id)
	}
	return err
}

// End asks the primary to end the log for a successor region. Once the shard is Ended, its pointer is the end.
func (m Modes) End(ctx context.Context, generation uint64, successor string) error {
	if successor == "" {
		return errors.New("end the log: it needs a successor")
	}
	_, err := m.change(ctx, "end the log of", func(s Sealed) (Sealed, error) { return s.ending(generation, successor) })
	return err
}

// Ended records that the log is sealed up to its ending entry, which is at a position. It follows End, or restores a
// mode that etcd has lost. Error: ErrChanged if the log does not end there.
func (m Modes) Ended(ctx context.Context, at wal.Position, end wal.Ending) error {
	_, err := m.change(ctx, "record the end of", func(s Sealed) (Sealed, error) {
		next, err := s.enter(Ended, end.Generation, Writing, Ending)
		if next.Mode.Successor = end.Successor; err == nil && s.Position() != at {
			err = ErrChanged
		}
		return next, err
	})
	return err
}

// Resume lets the shard continue its own log, after End or Fence.
func (m Modes) Resume(ctx context.Context, generation uint64) error {
	_, err := m.change(ctx, "resume", func(s Sealed) (Sealed, error) { return s.enter(Writing, generation, Ending, Ended, Fenced) })
	return err
}

// Follow lets the pointer of an Ended or Frozen shard follow object storage.
func (m Modes) Follow(ctx context.Context, generation uint64) error {
	_, err := m.change(ctx, "start to follow with", func(s Sealed) (Sealed, error) { return s.enter(Following, generation, Ended, Frozen) })
	return err
}

// Freeze stops the pointer of a Following or Ended shard, and returns it. No node has applied more.
func (m Modes) Freeze(ctx context.Context, generation uint64) (Sealed, error) {
	return m.change(ctx, "freeze", func(s Sealed) (Sealed, error) { return s.enter(Frozen, generation, Following, Ended) })
}

// Write lets a Following or Frozen shard continue the log from a position, under a new epoch base. A promotion passes
// a base above every epoch of the other region, and a switchover 0. Errors: ErrNotCaughtUp, ErrDiverged.
func (m Modes) Write(ctx context.Context, generation uint64, at wal.Position, base int64) error {
	_, err := m.change(ctx, "start to write", func(s Sealed) (Sealed, error) { return s.writing(generation, at, base) })
	return err
}

// Fence deposes the primary at once, and keeps the head.
func (m Modes) Fence(ctx context.Context, generation uint64) error {
	k := &m.Shard.k
	_, err := m.change(ctx, "fence", func(s Sealed) (Sealed, error) { return s.enter(Fenced, generation, phases...) },
		clientv3.OpDelete(k.leader), clientv3.OpDelete(k.primary), clientv3.OpDelete(k.handover))
	return err
}

// Rewind makes a Fenced shard follow from another position, and its nodes restart. It deletes the head, which the caller
// has set aside, and the data key and slots, which may be of the discarded history. to.EpochBase is the promotion's, or 0.
func (m Modes) Rewind(ctx context.Context, generation uint64, to Sealed) error {
	k := &m.Shard.k
	_, err := m.change(ctx, "rewind", func(s Sealed) (Sealed, error) { return s.rewound(generation, to) },
		clientv3.OpDelete(k.log, clientv3.WithPrefix()), clientv3.OpDelete(k.pieces, clientv3.WithPrefix()),
		clientv3.OpDelete(k.dataKeys(), clientv3.WithPrefix()), clientv3.OpDelete(m.Shard.slotsKey(m.Shard.id)))
	return err
}

// Advance moves the pointer of a Following shard forward if it is still from, and returns it either way. The caller
// has verified the log up to there in object storage. It needs no term, because every caller finds the same log.
func (m Modes) Advance(ctx context.Context, from, to Sealed) (Sealed, error) {
	return m.change(ctx, "advance", func(s Sealed) (Sealed, error) { return s.advanced(from, to), nil })
}

// change replaces the pointer with the result of step. If that differs, more is part of the transaction.
func (m Modes) change(ctx context.Context, what string, step func(Sealed) (Sealed, error), more ...clientv3.Op) (Sealed, error) {
	for {
		next, err := m.tryChange(ctx, step, more)
		if err == nil {
			return next, nil
		}
		if !errors.Is(err, ErrGuard) {
			return Sealed{}, fmt.Errorf("%s shard %d: %w", what, m.Shard.id, err)
		}
	}
}

func (m Modes) tryChange(ctx context.Context, step func(Sealed) (Sealed, error), more []clientv3.Op) (Sealed, error) {
	s := m.Shard
	st, err := s.State(ctx)
	if err == nil && !st.Initialized {
		err = ErrNotInitialized
	}
	if err != nil {
		return Sealed{}, err
	}
	next, err := step(st.Sealed)
	if err != nil || next == st.Sealed {
		return next, err
	}
	guards := []clientv3.Cmp{clientv3.Compare(clientv3.ModRevision(s.k.sealed), "=", st.SealedRev)}
	if next.Mode.Phase == Ended {
		if st.HeadEntries > 0 {
			return next, ErrChanged
		}
		guards = append(guards, clientv3.Compare(clientv3.CreateRevision(s.k.entry(next.Seq+1)), "=", 0))
	}
	ops := append([]clientv3.Op{clientv3.OpPut(s.k.sealed, mustJSON(next))}, more...)
	_, err = s.guarded(ctx, "write the sealed pointer", guards, ops...)
	return next, err
}

// Watch calls fn with the sealed pointer, now and when it may have changed, until ctx ends or fn fails. It survives
// etcd outages.
func (m Modes) Watch(ctx context.Context, fn func(Sealed) error) error {
	return m.Shard.keepCurrent(ctx, sealedView{m.Shard, fn}, m.Shard.k.sealed)
}

// sealedView is the view behind Modes.Watch.
type sealedView struct {
	s  *Shard
	fn func(Sealed) error
}

func (v sealedView) Sync(ctx context.Context) (int64, error) {
	resp, err := v.s.read(ctx, clientv3.OpGet(v.s.k.sealed))
	if err != nil {
		return 0, fmt.Errorf("watch the sealed pointer: %w", err)
	}
	return resp.Header.Revision, v.tell(kvOf(resp, 0))
}

func (v sealedView) Apply(_ context.Context, events []*clientv3.Event, _ bool) error {
	return v.tell(events[len(events)-1].Kv)
}

func (v sealedView) tell(kv *mvccpb.KeyValue) error {
	if len(kv.GetValue()) == 0 { // absent or deleted
		return nil
	}
	sealed, err := parseSealed(kv)
	if err != nil {
		return err
	}
	return v.fn(sealed)
}
