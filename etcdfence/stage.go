package etcdfence

import (
	"context"
	"fmt"

	"github.com/redoubtdb/redoubt/internal/mem/bufpool"
	"github.com/redoubtdb/redoubt/wal"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// stagedEntry is the form in which an entry is stored in etcd: inline, as a reference to a
// spilled object, or in pieces.
type stagedEntry struct {
	at    wal.Position
	value []byte // of its log key
	size  int64  // bytes of the head that it takes, pieces included

	unanswered int // requests that have failed

	pieces    [][]byte // written before the log key
	written   int      // how many of them etcd has confirmed
	lastPiece string   // key of the last confirmed piece; "": none
}

func (t *Term) newStaged(e *wal.Entry, value []byte, pieces [][]byte) *stagedEntry {
	return &stagedEntry{at: e.Position(), value: value, size: t.s.k.storedSize(value), pieces: pieces}
}

// put is the operation that stores the log key, or the next piece.
func (st *stagedEntry) put(k *keys, piece bool) clientv3.Op {
	key, value := k.entry(st.at.Seq), st.value
	if piece {
		key, value = k.piece(st.at.Seq, st.written), st.pieces[st.written]
	}
	put := clientv3.OpPut(key, "")
	put.WithValueBytes(value) // OpPut would copy it
	return put
}

// recycle gives up the value of a committed entry, unless an unanswered request may still refer to it.
func (st *stagedEntry) recycle() {
	if st.unanswered == 0 {
		bufpool.Put(st.value)
	}
	st.value = nil
}

// stage chooses how e is stored, within a head of limit bytes. An entry that is appended again
// keeps its form: a delayed request of the first attempt may still be the one that commits it.
func (t *Term) stage(ctx context.Context, e *wal.Entry, limit int64) (*stagedEntry, error) {
	switch st := t.staged; {
	case st == nil || st.at.Seq != e.Seq:
	case st.at == e.Position():
		return st, nil
	case st.pieces != nil:
		return nil, fmt.Errorf("append: %w: %v in place of %v, whose pieces may be stored", wal.ErrChain, e.Position(), st.at)
	}
	st, err := t.chooseForm(ctx, e, limit)
	if err != nil {
		return nil, err
	}
	if err := t.room(st.size, limit); err != nil {
		return nil, err
	}
	t.staged = st
	return st, nil
}

func (t *Term) chooseForm(ctx context.Context, e *wal.Entry, limit int64) (*stagedEntry, error) {
	if value := t.encodeInline(e); value != nil {
		if size := t.s.k.entrySize(len(value)); t.s.o.Spill == nil || staysInline(size, t.reservedBytes(), limit) {
			return t.newStaged(e, value, nil), nil
		}
	}
	if t.s.o.Spill == nil {
		return nil, fmt.Errorf("append: %w: %d bytes do not fit into etcd, and no object store is configured", wal.ErrTooLarge, len(e.Payload))
	}
	// Objects and pieces may only be left behind for the entry right after the tail.
	if cause := t.awaitWindow(ctx, t.idle); cause != nil {
		return nil, t.ended(cause, fmt.Sprintf("append: entry %d waits for its predecessors", e.Seq))
	}
	// Asked before the object is written: a full head must not fill the store.
	if err := t.room(refRoom, limit); err != nil {
		return nil, err
	}
	return t.stageLarge(ctx, e, limit)
}

// staysInline decides whether an entry that fits into one etcd request is stored that way, now or
// after a trim. One that needs more than half of the head is spilled instead of waiting: the room
// for it might never appear.
func staysInline(size, used, limit int64) bool { return used+size <= limit || size <= limit/2 }

// room is invariant 7: the head's bytes in etcd never pass the limit.
func (t *Term) room(size, limit int64) error {
	if have := t.reservedBytes(); have+size > limit {
		return fmt.Errorf("append: %w: %d bytes used, %d more needed, limit %d", wal.ErrHeadFull, have, size, limit)
	}
	return nil
}

// encodeInline returns e encoded, in a buffer of bufpool; nil if that exceeds MaxInline.
func (t *Term) encodeInline(e *wal.Entry) []byte {
	if !mayFit(e, t.s.o.MaxInline) {
		return nil
	}
	value := wal.Encode(bufpool.Get(min(len(e.Payload)+wal.Overhead, t.s.o.MaxInline)), e)
	if len(value) > t.s.o.MaxInline {
		return nil
	}
	return value
}
