package etcdfence

import (
	"context"
	"fmt"

	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/wal"
	format "github.com/redoubtdb/redoubt/wal/level"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// splitter cuts one entry into pieces, once they may be written.
type splitter struct {
	t     *Term
	e     *wal.Entry
	limit int64 // of the head

	needs  int64        // bytes of the head that the pieces take; 0: not measured
	staged *stagedEntry // set when try has succeeded
}

// try reports whether all nodes read pieces, and both the head and etcd's quota have room for them.
// Once it has failed, it is cheap to repeat.
func (s *splitter) try() bool {
	if s.staged != nil {
		return true
	}
	_, left := s.t.Space()
	room := min(s.limit-s.t.HeadBytes(), left)
	if s.e.Level < format.Pieces || max(s.needs, int64(len(s.e.Payload)/wal.MostCompressed)) > room {
		return false
	}
	value, pieces := wal.Split(s.e, max(1, s.t.s.o.MaxInline/2))
	st := s.t.newStaged(s.e, value, pieces)
	if s.needs = st.size; s.needs > room {
		return false
	}
	s.t.s.log.Info("object storage is unavailable, storing a large entry in etcd", "seq", s.e.Seq, "bytes", st.size, "pieces", len(pieces))
	s.staged = st
	return true
}

// writePieces stores those of st's pieces that etcd has not confirmed yet, in order.
func (t *Term) writePieces(ctx context.Context, st *stagedEntry) error {
	for st.written < len(st.pieces) {
		if err := t.commit(ctx, st, true); err != nil {
			return fmt.Errorf("piece %d of %d: %w", st.written+1, len(st.pieces), err)
		}
		st.lastPiece = t.s.k.piece(st.at.Seq, st.written)
		st.pieces[st.written] = nil // Term.staged outlives the append, and must not keep a large entry in memory
		st.written++
	}
	return nil
}

// joinPieces reads the pieces of a committed entry and returns it with its payload. Errors:
// ErrTrimmed when it was sealed meanwhile, ErrDiverged when etcd has lost it, wal.ErrCorrupt.
func (s *Shard) joinPieces(ctx context.Context, e *wal.Entry) (*wal.Entry, error) {
	count := e.Pieces.Count
	perPage := int(max(1, s.tune.pageBytes*int64(count)/e.Pieces.Size))
	whole := large.Make(0, int(e.Pieces.Size))
	for from := 0; from < count; from += perPage {
		to := min(from+perPage, count)
		resp, err := s.read(ctx, clientv3.OpGet(s.k.sealed), clientv3.OpGet(s.k.entry(e.Seq), clientv3.WithKeysOnly()),
			clientv3.OpGet(s.k.piece(e.Seq, from), clientv3.WithRange(s.k.piece(e.Seq, to))))
		if err != nil {
			return nil, fmt.Errorf("read the pieces of entry %d: %w", e.Seq, err)
		}
		sealed, _, err := s.pointers(kvOf(resp, 0), nil)
		switch {
		case err != nil:
			return nil, err
		case sealed == nil:
			return nil, ErrNotInitialized
		case sealed.Seq >= e.Seq:
			return nil, fmt.Errorf("%w: entry %d, sealed up to %d", ErrTrimmed, e.Seq, sealed.Seq)
		case kvOf(resp, 1) == nil:
			return nil, putBack("the log no longer has entry %d", e.Seq)
		}
		for _, kv := range resp.Responses[2].GetResponseRange().GetKvs() {
			whole = large.Append(whole, kv.Value)
		}
	}
	return wal.Join(e, whole)
}
