package restore

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
	"github.com/redoubtdb/redoubt/wal"
)

// begin stores the restore on every shard that has steps left, and returns their parts. From then on, no slot leaves
// such a shard. It never waits for a move or for another restore.
func (a *applying) begin(ctx context.Context) ([]*part, error) {
	left, states, err := a.partsLeft(ctx)
	if err != nil {
		return nil, err
	}
	// The first round changes nothing, so most refusals leave no trace.
	checked := map[*part]wal.Position{}
	for _, pt := range left {
		if err := refusal(states, pt.now.Shard, a.Summary.Basis.ID); err != nil {
			return nil, ofShard(a.sharded, pt.now.Shard, err)
		}
		if checked[pt] = pt.position; !a.sharded {
			continue
		}
		err := a.onPrimary(ctx, pt, func(*link, func()) (err error) { // for its retries
			checked[pt], err = a.checkSlots(ctx, pt, checked[pt], states[pt.now.Shard].tail)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	for i, pt := range left {
		a.progress("beginning the restore", int64(i), int64(len(left)))
		err := a.onPrimary(ctx, pt, func(l *link, _ func()) error {
			st, err := a.join(l, pt)
			if err == nil && a.sharded && st.last.State == Unfinished {
				_, err = a.checkSlots(ctx, pt, checked[pt], st.tail)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return left, nil
}

// partsLeft reads the records, and returns the parts that have not ended.
func (a *applying) partsLeft(ctx context.Context) (left []*part, states survey, err error) {
	b := a.Summary.Basis
	var shards []int
	for _, pt := range a.parts {
		shards = append(shards, pt.now.Shard)
	}
	if states, err = a.restorer.ask(ctx, shards, a.sharded, a.progress); err != nil {
		return nil, nil, err
	}
	first := states.of(b.ID)
	if slices.ContainsFunc(shards, first.forgotten) { // unless another process was beginning it just then
		if states, err = a.restorer.ask(ctx, shards, a.sharded, a.progress); err != nil {
			return nil, nil, err
		}
	}
	maps.Copy(a.records, states.of(b.ID))
	for _, pt := range a.parts {
		st := a.records[pt.now.Shard]
		if st != nil {
			if err := b.checkRecord(st); err != nil {
				return nil, nil, err
			}
		}
		if st == nil && !first.forgotten(pt.now.Shard) || st != nil && st.State == Unfinished {
			left = append(left, pt)
		}
	}
	return left, states, nil
}

// checkRecord returns why a shard's record with the basis's ID cannot be continued.
func (b Basis) checkRecord(st *Status) error {
	switch {
	case st.State == Cancelled:
		return ErrCancelled
	case st.Basis.Checksum != b.Checksum:
		return fmt.Errorf("%w: its ID is that of another plan", ErrRequest)
	}
	return nil
}

// refusal returns why a shard would not begin a restore.
func refusal(states survey, shard int, id string) error {
	switch st, member := states[shard]; {
	case !member:
		return errRemoved
	case st.last != nil && st.last.Basis.ID != id && st.last.State == Unfinished:
		return ErrUnfinished
	case st.moving:
		return ErrResharded
	}
	return nil
}

// join begins the restore on a shard if need be, and records how far it is.
func (a *applying) join(l *link, pt *part) (shardState, error) {
	for b := a.Summary.Basis; ; {
		st, err := l.state()
		switch {
		case err != nil:
			return st, err
		case st.last != nil && st.last.Basis.ID == b.ID:
			a.records[l.shard] = st.last
			if err := b.checkRecord(st.last); err != nil {
				return st, final{err}
			}
			return st, nil
		case a.records[l.shard] != nil:
			return st, final{errReplaced}
		}
		if _, err := l.conn.Do(l.naming("LIVERESTORE", "BEGIN", b.ID, strconv.Itoa(pt.count), b.encode())...); err != nil {
			return st, err
		}
	}
}

// checkSlots reads a shard's log on, and fails if one of the part's slots has left it. Even if the slot has come
// back, another shard may have taken writes to it.
func (a *applying) checkSlots(ctx context.Context, pt *part, from wal.Position, to tail) (wal.Position, error) {
	return a.restorer.log(pt.now.Shard).Log.Read(ctx, from, to.seq, func(e *wal.Entry, _ logread.Place) error {
		a.progress("checking that no slots have moved", int64(e.Seq-from.Seq), int64(to.seq-from.Seq))
		return logslice.Effects(e, func(_ int, f wal.Effect) error {
			if st := command.LoggedOwnership(f.Args); st != nil && !holds(st, pt.slots) {
				return final{ErrResharded}
			}
			return nil
		})
	})
}

// holds reports whether a shard owns all of some slots, or is ready to acquire them.
func holds(st *migration.State, slots slot.Set) bool {
	for _, m := range st.Moves() {
		if m.Phase == migration.Ready {
			slots = slots.Minus(m.Slots)
		}
	}
	return slots.Minus(st.Owned()).Empty()
}
