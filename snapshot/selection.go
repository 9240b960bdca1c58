package snapshot

import (
	"bytes"
	"context"
	"encoding/binary"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/snapshot/spool"
	"github.com/redoubtdb/redoubt/wal"
)

const (
	// selectShares is the ratio of SelectOptions.Memory to the merge's budget, and to the sorter's. The rest is for
	// buffers and garbage.
	selectShares = 4
	// tableMemory is about what a key takes in the tables of its database.
	tableMemory = 16
	// decodeBatch is how many bytes of records are decoded at once.
	decodeBatch = 64 << 10
)

// SelectOptions say what a Selection has.
type SelectOptions struct {
	// Want accepts the keys to select.
	Want func(db int, key []byte) bool
	// Ranks also sorts the names of the other keys, so that Selection.Each can tell each key's rank.
	Ranks bool
	// Memory is about how many bytes the work may take, in addition to a few times the largest value.
	Memory int64
	// TempDir is where the keys are kept; "" is the system's.
	TempDir string
	// Progress may be nil.
	Progress func(Progress)
}

// Selection is some keys of a shard, sorted by database and name in encrypted temporary files. It is for one goroutine.
type Selection struct {
	Position wal.Position
	State    *keyspace.Keyspace // libraries and shard state
	// Keys counts the shard's keys, selected or not, without the hidden ones.
	Keys int
	// Memory estimates the keyspace.Keyspace.MemoryUsed of what Load returns.
	Memory int64

	// sorted maps u32 database and name to a byte that is 1 for a hidden key, and the RDB record if the key is selected.
	sorted *spool.Sorter
	limits keyspace.Config
	space  *Workspace
}

// Select builds the data after an entry as Repo.Create does, in bounded memory, and keeps the wanted keys. Those may be
// expired or hidden. It needs temporary disk space for the shard and the selected keys. The caller closes the result.
//
// Errors: those of Repo.LoadTo, and of the disk.
func (r Reader) Select(ctx context.Context, upTo uint64, o SelectOptions) (*Selection, error) {
	space := NewWorkspace(o.TempDir)
	repo := withLimits(r.Repo, r.Repo.o.Keyspace)
	repo.o.MergeMemory = max(o.Memory/selectShares, 1)
	// A merge would take any free memory to save time on linked keys.
	repo.freeMemory = func() int64 { return min(r.Repo.freeMemory(), o.Memory) }

	// The selection outlives ctx. While it is filled, the merge's spools notice the end of ctx.
	sorted := space.Spools(context.WithoutCancel(ctx)).NewSorter(int(repo.o.MergeMemory))
	s := &Selection{sorted: sorted, limits: repo.o.Keyspace, space: space}
	b := builder{repo: repo, dir: space.dir, meter: newMeter(o.Progress)}
	st, err := b.build(ctx, order{Source: r.Source, target: target{upTo: upTo}, onDisk: true}, func(st *replay) error {
		b.meter.phase(Progress{Phase: PhaseCheck, Shard: r.Source.Shard, TotalEntries: uint64(st.keys.Total().Keys)})
		return s.fill(st, o, b.meter)
	})
	if err == nil {
		s.Position, s.State = st.pos, st.ks
		err = sorted.Finish()
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// fill verifies the built keys, and moves them to the sorter. It starts over if it is called again.
func (s *Selection) fill(st *replay, o SelectOptions, p *meter) error {
	s.sorted.Close()
	s.Keys, s.Memory = 0, 0

	var name []byte
	var value bytes.Buffer
	records := rdb.NewRecordWriter(&value)
	return st.keys.Consume(func(db int, ref keyspace.Ref) error {
		p.entry()
		value.Reset()
		if st.ks.Hidden(ref.Key()) {
			value.WriteByte(1)
		} else {
			value.WriteByte(0)
			s.Keys++
		}

		switch {
		case o.Want(db, ref.Key()):
			s.Memory += ref.MemoryUsed() + tableMemory
			if err := records.Write(ref); err != nil {
				return err
			}
		case !o.Ranks:
			return nil
		}
		name = append(binary.BigEndian.AppendUint32(name[:0], uint32(db)), ref.Key()...)
		return s.sorted.Add(name, value.Bytes())
	})
}

// Each decodes the selected keys for fn, in order, without the hidden ones and those of a rank below first. A key's
// rank is the number of Selection.Keys before it, given SelectOptions.Ranks. fn may change a value, and must not keep it.
func (s *Selection) Each(ctx context.Context, first int, fn func(rank, db int, ref keyspace.Ref) error) error {
	scratch := keyspace.New(s.limits)
	defer scratch.Close()

	var ranks []int // of the batch's keys
	batch := recordBatch{ks: scratch, read: func(r *rdb.Reader) error {
		return r.Walk(func(db int, ref keyspace.Ref) error {
			rank := ranks[0]
			ranks = ranks[1:]
			return fn(rank, db, ref)
		})
	}}
	rank := -1
	err := s.eachRecord(ctx, func(db int, hidden bool, record []byte) error {
		if hidden {
			return nil
		}
		rank++
		if rank < first || len(record) == 0 {
			return nil
		}
		ranks = append(ranks, rank)
		return batch.add(db, record)
	})
	if err != nil {
		return err
	}
	return batch.flush()
}

// Load returns a keyspace with the selected keys, hidden ones too, and nothing of State. The caller closes it.
func (s *Selection) Load(ctx context.Context) (*keyspace.Keyspace, error) {
	ks := keyspace.New(s.limits)
	batch := recordBatch{ks: ks, read: func(r *rdb.Reader) error {
		return r.Select(func(int, []byte) bool { return true }, func() error { return nil })
	}}
	err := s.eachRecord(ctx, func(db int, _ bool, record []byte) error { return batch.add(db, record) })
	if err == nil {
		err = batch.flush()
	}
	if err != nil {
		ks.Close()
		return nil, err
	}
	return ks, nil
}

// eachRecord calls fn for the sorted keys. The record of one that is not selected is empty.
func (s *Selection) eachRecord(ctx context.Context, fn func(db int, hidden bool, record []byte) error) error {
	return s.sorted.Each(func(name, value []byte) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return fn(int(binary.BigEndian.Uint32(name)), value[0] == 1, value[1:])
	})
}

// Close deletes the temporary files. It is called once.
func (s *Selection) Close() {
	if s.State != nil {
		s.State.Close()
	}
	s.sorted.Close()
	s.space.Close()
}

// recordBatch collects records of one database, because an rdb.Reader for each would cost more than its decoding.
type recordBatch struct {
	ks      *keyspace.Keyspace
	read    func(*rdb.Reader) error
	db      int
	records bytes.Buffer
}

func (b *recordBatch) add(db int, record []byte) error {
	if db != b.db || b.records.Len() >= decodeBatch {
		if err := b.flush(); err != nil {
			return err
		}
	}
	b.db = db
	b.records.Write(record)
	return nil
}

func (b *recordBatch) flush() error {
	if b.records.Len() == 0 {
		return nil
	}
	defer b.records.Reset()
	return b.read(rdb.Section{DB: b.db, Size: int64(b.records.Len()), Records: &b.records}.Reader(b.ks))
}
