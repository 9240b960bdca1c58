package snapshot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/wal"
)

// ownershipReader follows a shard's slots and moves along its log, without its keys.
type ownershipReader struct {
	log    *logread.Log
	pos    wal.Position
	state  *migration.State // at pos
	logged bool             // state comes from the log, not from the topology
}

// errEnough stops reading a file or a log.
var errEnough = errors.New("enough was read")

// Ownership reads a shard's slots and moves at the end of its log, without its keys. It is nil if the log has none.
// Without a head, the log ends in object storage. With an error, it returns the last ownership that was read.
func (r *Repo) Ownership(ctx context.Context, shard int, head Head) (*migration.State, error) {
	head, err := r.headOrStored(ctx, shard, head)
	if err != nil {
		return nil, err
	}
	state, err := head.State(ctx)
	if err != nil {
		return nil, err
	}
	o, err := r.shardLog(shard, head).ownershipAt(ctx, slot.Set{}, state.Tail)
	if !o.logged {
		return nil, err
	}
	return o.state, err
}

// ownershipAt returns a reader that stands at an entry. initial are the slots that the shard has until its log says otherwise.
func (l *shardLog) ownershipAt(ctx context.Context, initial slot.Set, upTo uint64) (*ownershipReader, error) {
	return retryAfterCleanUp(quiet, l.shard, func() (*ownershipReader, error) {
		o := &ownershipReader{log: l.entries(), state: migration.Initial(l.shard, initial)}
		o.log.Keys = l.repo.o.Keys.Shard(l.shard)
		err := o.start(ctx, l, upTo)
		if err == nil {
			_, err = o.log.Read(ctx, o.pos, upTo, func(e *wal.Entry, _ logread.Place) error { return o.entry(e) })
		}
		if err == nil && o.pos.Seq < upTo {
			err = fmt.Errorf("%w: it ends at entry %d, but entry %d was requested", ErrBeyondLog, o.pos.Seq, upTo)
		}
		return o, asHistoryError(err)
	})
}

// start moves a new reader to the furthest readable snapshot up to an entry, if there is one.
func (o *ownershipReader) start(ctx context.Context, l *shardLog, upTo uint64) error {
	found, err := l.repo.candidates(ctx, l.shard, upTo)
	if err != nil {
		return err
	}
	_, err = firstIntact(quiet, found, func(c *candidate) error {
		if c == nil {
			return nil
		}
		state, err := l.repo.storedOwnership(ctx, c.shard)
		if isDamage(err) {
			return ErrDamaged
		}
		if err != nil {
			return fmt.Errorf("snapshot %s: %w", c.manifest.Name, err)
		}
		if o.pos = wal.Position(c.shard.Position); state != nil {
			o.state, o.logged = state, true
		}
		return nil
	})
	return err
}

// storedOwnership reads the ownership in a shard's file, or nil. It stops at the first key, so the file's checksum
// is not verified: see agrees.
func (r *Repo) storedOwnership(ctx context.Context, s *Shard) (*migration.State, error) {
	if !s.Sharded {
		return nil, nil
	}
	body, err := r.download(ctx, s.RDB, nil)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	content := io.Reader(body)
	if s.Encrypted != nil {
		if content, err = r.o.Keys.Shard(s.Shard).OpenFile(ctx, body); err != nil {
			return nil, err
		}
	}
	ks := keyspace.New(r.o.Keyspace)
	defer ks.Close()
	reading, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	_, err = rdb.Select(watched{ctx: reading, r: content}, ks, func(int, []byte) bool { stop(errEnough); return false })
	if err != nil && !errors.Is(context.Cause(reading), errEnough) {
		return nil, err
	}
	return ks.Ownership(), nil
}

func (o *ownershipReader) entry(e *wal.Entry) error {
	o.pos = e.Position()
	if e.Kind != wal.KindEffects {
		return nil
	}
	return wal.EachUnit(e.Payload, func(effects []wal.Effect) error {
		for i := range effects {
			if state := command.LoggedOwnership(effects[i].Args); state != nil {
				o.state, o.logged = state, true
			}
		}
		return nil
	})
}

// next reads on to the next entry that changes the ownership, and reports whether the log has one.
func (o *ownershipReader) next(ctx context.Context) (changed bool, err error) {
	before := o.state
	_, err = o.log.Read(ctx, o.pos, math.MaxUint64, func(e *wal.Entry, _ logread.Place) error {
		if err := o.entry(e); err != nil || o.state == before {
			return err
		}
		return errEnough
	})
	if errors.Is(err, errEnough) {
		return true, nil
	}
	return false, asHistoryError(err)
}

// agrees reports whether verified data has the position and the ownership that the reader has found.
func (o *ownershipReader) agrees(st *replay) bool {
	got := st.ks.Ownership()
	if st.pos != o.pos || got == nil {
		return st.pos == o.pos && !o.logged
	}
	return o.logged && got.Version() == o.state.Version() && *got.Map() == *o.state.Map() && got.Kept() == o.state.Kept()
}

// peek takes in the first units of the next entry, and leaves the position as it is.
func (o *ownershipReader) peek(ctx context.Context, units int) error {
	_, err := o.log.Read(ctx, o.pos, o.pos.Seq+1, func(e *wal.Entry, _ logread.Place) error {
		if e.Kind != wal.KindEffects {
			return nil
		}
		return wal.EachUnit(e.Payload, func(effects []wal.Effect) error {
			for i := 0; units > 0 && i < len(effects); i++ {
				if state := command.LoggedOwnership(effects[i].Args); state != nil {
					o.state = state
				}
			}
			units--
			return nil
		})
	})
	return err
}
