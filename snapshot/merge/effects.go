package merge

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/snapshot/spool"
	"github.com/redoubtdb/redoubt/wal"
)

// record is an encoded effect, whose header is enough to partition it:
//
//	u64 size, u64 tag, u8 global, then as uvarints: seq, database, and each argument's length before its bytes
//
// A global effect is a flush or SWAPDB, and its tag is its number among those. Another's tag is the hash of a key.
type record []byte

const recordHeader = 17

func (r record) size() int    { return int(binary.LittleEndian.Uint64(r)) }
func (r record) tag() uint64  { return binary.LittleEndian.Uint64(r[8:]) }
func (r record) global() bool { return r[16] != 0 }

// encodeRecord reuses the memory of r.
func encodeRecord(r record, tag uint64, global bool, seq uint64, f wal.Effect) record {
	r = binary.LittleEndian.AppendUint64(resized(r, 8), tag)
	r = binary.AppendUvarint(append(r, byte(oneIf(global))), seq)
	r = binary.AppendUvarint(r, uint64(f.DB))
	for _, arg := range f.Args {
		r = append(binary.AppendUvarint(r, uint64(len(arg))), arg...)
	}
	binary.LittleEndian.PutUint64(r, uint64(len(r)))
	return r
}

// decode reuses the memory of args.
func (r record) decode(args [][]byte) (seq, db uint64, _ [][]byte) {
	rest := r[recordHeader:]
	next := func() uint64 {
		v, n := binary.Uvarint(rest)
		rest = rest[n:]
		return v
	}
	seq, db = next(), next()
	for args = args[:0]; len(rest) > 0; {
		n := next()
		args, rest = append(args, rest[:n:n]), rest[n:]
	}
	return seq, db, args
}

// decoding adapts fn to records, and adds the entry to its errors. The effect is valid during the call.
func (m *Merge) decoding(fn func(record, wal.Effect) error) func(record) error {
	var args [][]byte
	return func(r record) error {
		m.work += int64(len(r))
		var seq, db uint64
		seq, db, args = r.decode(args)
		if err := fn(r, wal.Effect{DB: int(db), Args: args}); m.o.Skip != nil && errors.Is(err, command.ErrBadEffect) {
			m.o.Skip(seq, err)
		} else if err != nil {
			return fmt.Errorf("apply entry %d: %w", seq, err)
		}
		return nil
	}
}

// effects is a sequence of records on disk. It is read in batches, forward or backward.
type effects struct {
	*spool.Spool
	batch  int64   // bytes after which the next batch starts
	starts []int64 // of the batches
}

func (e *effects) add(r record) error {
	if n := len(e.starts); n == 0 || e.Size()-e.starts[n-1] >= e.batch {
		e.starts = append(e.starts, e.Size())
	}
	_, err := e.Write(r)
	return err
}

func (e *effects) forward(fn func(record) error) error  { return e.each(e, false, fn) }
func (e *effects) backward(fn func(record) error) error { return e.each(e, true, fn) }

// drain is forward for the last time, and releases disk space as it goes.
func (e *effects) drain(fn func(record) error) error { return e.each(e.Consuming(), false, fn) }

func (e *effects) each(from io.ReaderAt, backward bool, fn func(record) error) error {
	bounds := append(e.starts, e.Size())
	var batch record
	var records []record
	for i := range e.starts {
		if backward {
			i = len(e.starts) - 1 - i
		}
		batch, records = resized(batch, int(bounds[i+1]-bounds[i])), records[:0]
		if _, err := from.ReadAt(batch, bounds[i]); err != nil {
			return err
		}
		for rest := batch; len(rest) > 0; rest = rest[rest.size():] {
			records = append(records, rest[:rest.size()])
		}
		if backward {
			slices.Reverse(records)
		}
		for _, r := range records {
			if err := fn(r); err != nil {
				return err
			}
		}
	}
	return nil
}
