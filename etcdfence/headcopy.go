package etcdfence

import (
	"context"
	"fmt"

	"github.com/redoubtdb/redoubt/internal/mem/bufpool"
	"github.com/redoubtdb/redoubt/wal"
)

// HeadCopy is a Witness that can return the entries that it has kept. It is not trusted: it may lack entries, or have
// ones that were never committed.
type HeadCopy interface {
	Witness
	// CopyEntries returns the first few of its encoded entries from..to, in the order in which it has seen them. They
	// are in buffer, which it may replace by a larger one of package bufpool.
	CopyEntries(buffer []byte, from, to uint64) (entries [][]byte, _ []byte)
}

// scanCopy calls fn for the entries from..to, until the HeadCopy lacks one of this term. It returns the position of the
// last entry that fn has seen; zero: none.
func (h HeadScanner) scanCopy(ctx context.Context, from, to uint64, fn func(e *wal.Entry, encoded []byte, stored int) error) (last wal.Position, _ error) {
	kept, ok := h.Term.s.o.Witness.(HeadCopy)
	if !ok {
		return last, nil
	}
	var decoder wal.Decoder
	defer decoder.Release()
	var buffer []byte
	defer func() { bufpool.Put(buffer) }()

	to = min(to, h.Term.Tail().Seq) // later entries are in flight
	for from <= to {
		if ctx.Err() != nil {
			return wal.Position{}, context.Cause(ctx)
		}
		var page [][]byte
		page, buffer = kept.CopyEntries(buffer, from, to)
		first := from
		for _, encoded := range page {
			header, err := decoder.Decode(encoded)
			if err != nil || header.Epoch != h.Term.epoch || header.Seq != from {
				// An earlier term may have left another entry with this seq. etcd has whatever is skipped.
				continue
			}
			e, err := h.Term.s.withPayload(ctx, header)
			if err != nil {
				return last, fmt.Errorf("read head: %w", err)
			}
			if e != header {
				encoded = nil
			}

			last = e.Position()
			from++
			if err := fn(e, encoded, int(h.Term.EntrySize(e.Seq))); err != nil {
				return last, err
			}
		}
		if from == first {
			break
		}
	}
	return last, nil
}

// confirmEntry checks that the head in etcd has the entry that ends at a position.
func (s *Shard) confirmEntry(ctx context.Context, at wal.Position) error {
	p := s.newPager()
	page, err := s.page(ctx, at.Seq, at.Seq, &p)
	if err != nil {
		return fmt.Errorf("read head at entry %d: %w", at.Seq, err)
	}
	if len(page.entries) == 0 {
		return putBack("the log no longer has entry %d", at.Seq)
	}
	e, err := s.header(page.entries[0])
	if err != nil {
		return fmt.Errorf("read head: %w", err)
	}
	if e.Position() != at {
		return fmt.Errorf("%w: etcd holds %v, but the node's copy of the head %v", wal.ErrChain, e.Position(), at)
	}
	return nil
}
