package etcdfence

import (
	"context"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/base/backoff"
	"github.com/redoubtdb/redoubt/internal/base/broken"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdpick"
	"github.com/redoubtdb/redoubt/wal"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// refRoom is more than an entry stored by reference takes: header, key.
const refRoom = 1 << 10

// StoredBytes is what an entry with so many bytes of payload takes in etcd at most, beside its key,
// with the default MaxInline: a large one is there by reference, unless it compresses well.
// It does not cover an entry in pieces, which takes up to its whole size.
func StoredBytes(payload int) int64 {
	switch {
	case payload+wal.Overhead <= DefaultMaxInline:
		return int64(payload + wal.Overhead)
	case payload <= wal.MostCompressed*DefaultMaxInline:
		return DefaultMaxInline
	}
	return refRoom
}

// EntryBytes is StoredBytes of an entry that is made.
func EntryBytes(e *wal.Entry) int64 {
	if !mayFit(e, DefaultMaxInline) {
		return refRoom
	}
	return StoredBytes(len(e.Payload))
}

// mayFit tells whether an entry could be encoded in so many bytes. What is encrypted was compressed before.
func mayFit(e *wal.Entry, size int) bool {
	return len(e.Payload) <= size || !e.Encrypted && len(e.Payload) <= wal.MostCompressed*size
}

// verdict is what a fenced transaction's answer means.
type verdict int

const (
	committed  verdict = iota + 1 // done, by this try or an earlier one
	fencedOff                     // the shard is not ours any more
	askAgain                      // our sealed pointer was out of date; try with the new one
	impossible                    // etcd holds what cannot be there
)

// appendAnswer is an append transaction's answer.
type appendAnswer struct {
	succeeded bool
	leaderRev int64      // CreateRevision of the leader key, 0: absent
	entry     *wal.Entry // what log/<seq> holds; nil: nothing
	sealed    *sealedAt  // nil: absent
}

// judgeAppend decides what became of entry e, sent under the leader key created
// at createRev with the sealed pointer known as of sealedRev.
func judgeAppend(e *wal.Entry, createRev, sealedRev int64, a appendAnswer) (verdict, error) {
	switch {
	case a.succeeded:
		return committed, nil
	case a.entry != nil && a.entry.Position() == e.Position():
		// Even if the leader has changed since: it is in the log.
		return committed, nil
	case a.leaderRev != createRev:
		return fencedOff, nil
	case a.entry != nil:
		return impossible, fmt.Errorf("%w: etcd holds %v under our own epoch, not %v", wal.ErrCorrupt, a.entry.Position(), e.Position())
	case a.sealed == nil:
		return impossible, fmt.Errorf("%w: the sealed pointer is missing", wal.ErrCorrupt)
	case a.sealed.rev < sealedRev:
		return impossible, putBack("the sealed pointer has revision %d, but had revision %d before", a.sealed.rev, sealedRev)
	case a.sealed.rev == sealedRev:
		return impossible, putBack("the log no longer has entry %d, or lacks a piece of the next entry", e.Seq-1)
	case a.sealed.Seq < e.Seq:
		return askAgain, nil
	}
	return impossible, fmt.Errorf("%w: entry %d refused with sealed pointer at %d (revision %d, known %d)",
		wal.ErrCorrupt, e.Seq, a.sealed.Seq, a.sealed.rev, sealedRev)
}

// putBack is the error that etcd has forgotten what it had confirmed to this term.
func putBack(format string, args ...any) error {
	return fmt.Errorf("%w: etcd was restored from a backup: %w", ErrDiverged, fmt.Errorf(format, args...))
}

// Append makes e, which must continue the log's tail under this epoch, the next
// entry. nil: it is committed on the quorum. Unknown outcomes are resolved by
// asking with the same seq until ctx ends or the term is lost. Errors:
//
//   - wal.ErrHeadFull: nothing was stored; the same e may be tried after a trim
//   - wal.ErrGap, ErrChain, ErrEpoch: e does not continue the tail; nothing stored
//   - wal.ErrTooLarge: e needs a Spiller and there is none; nothing stored
//   - wal.ErrFenced: the term is over; e is not in the log, unless the error
//     says that its outcome is unknown
//   - wal.ErrCorrupt: the log holds another entry there; the term is over
//   - ErrDiverged: the log ends before, as etcd was put back to an earlier state;
//     nothing was stored, the term is over
//   - anything else: e may or may not be in the log. Append it again, unchanged,
//     or end the term; never append another entry in its place.
//
// e and its payload are not kept. One append runs at a time.
func (t *Term) Append(ctx context.Context, e *wal.Entry) error { return t.AppendLeaving(ctx, e, 0) }

// AppendLeaving is Append with a head limit that is lower by free bytes.
func (t *Term) AppendLeaving(ctx context.Context, e *wal.Entry, free int64) error {
	t.appendMu.Lock()
	defer t.appendMu.Unlock()
	start := time.Now()
	stored, err := t.append(ctx, e, t.HeadLimit()-free)
	t.s.o.Metrics.Append(time.Since(start), stored, err)
	return err
}

func (t *Term) append(ctx context.Context, e *wal.Entry, limit int64) (stored int, err error) {
	if !t.Valid() && !broken.Is(broken.PlainAppend) {
		return 0, t.over("append")
	}
	if err := t.follows(e); err != nil {
		return 0, fmt.Errorf("append: %w", err)
	}
	ctx, release := t.bind(ctx)
	defer release()
	if broken.Is(broken.PlainAppend) {
		ctx = context.WithoutCancel(ctx) // nobody calls a late append back
	}
	st, err := t.stage(ctx, e, limit)
	if err != nil {
		return 0, err
	}
	size := st.size
	if err := t.writePieces(ctx, e, st); err != nil {
		return int(size), err
	}
	if err := t.commit(ctx, e, t.s.k.entry(e.Seq), st.value, st.lastPiece); err != nil {
		return int(size), err
	}
	t.staged = nil
	t.mu.Lock()
	t.tail = e.Position()
	t.head.add(e.Seq, size)
	t.space.appended += size
	t.mu.Unlock()
	t.observeHead()
	return int(size), nil
}

// follows checks what Position.Check does, less the checksum over the payload,
// which was just computed by whoever made e.
func (t *Term) follows(e *wal.Entry) error {
	tail := t.Tail()
	switch {
	case e.Epoch != t.epoch:
		return fmt.Errorf("%w: entry %d has epoch %d, but the term has epoch %d", wal.ErrEpoch, e.Seq, e.Epoch, t.epoch)
	case e.Seq != tail.Seq+1:
		return fmt.Errorf("%w: entry %d does not follow %v", wal.ErrGap, e.Seq, tail)
	case e.Prev != tail.Chain:
		return fmt.Errorf("%w: entry %d continues %016x, not %v", wal.ErrChain, e.Seq, e.Prev, tail)
	}
	return nil
}

// commit puts e's log key, or one of its pieces, and sends that transaction until its
// outcome is known. after is the key of the piece that must exist; "": none.
func (t *Term) commit(ctx context.Context, e *wal.Entry, key string, value []byte, after string) error {
	put := clientv3.OpPut(key, "")
	put.WithValueBytes(value) // OpPut would copy it
	var b backoff.Backoff
	for try := 1; ; try++ {
		sealed := t.sealedAt()
		resp, err := t.s.do(etcdpick.Hurry(ctx), "append", t.attemptTimeout(), t.appendTxn(e.Seq, sealed, put, after))
		if err == nil {
			a, err := t.appendAnswer(resp)
			if err != nil {
				return fmt.Errorf("append entry %d: %w", e.Seq, err)
			}
			switch v, err := judgeAppend(e, t.createRev, sealed.rev, a); v {
			case committed:
				t.unsure = false
				if !a.succeeded && a.leaderRev != t.createRev {
					t.lose(fmt.Errorf("%w: leader key changed after entry %d", wal.ErrFenced, e.Seq))
				}
				return nil
			case fencedOff:
				return t.fencedAppend(e)
			case impossible:
				// What this node has executed is not what the log says.
				t.lose(err)
				return fmt.Errorf("append: %w", err)
			case askAgain:
				t.adopt(*a.sealed)
				continue
			}
		}
		if permanent(err) {
			return fmt.Errorf("append entry %d: %w", e.Seq, err)
		}
		t.unsure = true
		t.s.log.Log(ctx, level(&b), "outcome of append unknown, retrying", "seq", e.Seq, "try", try, "err", err)
		if cause := backoff.Sleep(ctx, b.Next()); cause != nil {
			return t.ended(cause, fmt.Sprintf("append: outcome of entry %d unknown after %d attempts: %v", e.Seq, try, err))
		}
	}
}

// fencedAppend ends the term. When every try was answered, e is certainly not
// in the log; else a lost one may have put it there, and it was trimmed since.
func (t *Term) fencedAppend(e *wal.Entry) error {
	if t.unsure {
		return t.fenced("outcome of entry %d unknown, leader key changed", e.Seq)
	}
	return t.fenced("entry %d refused, leader key changed", e.Seq)
}

// ended is the error of a call whose context ended: because the term did, or
// for the caller's own cause.
func (t *Term) ended(cause error, what string) error {
	if t.ctx.Err() != nil {
		return t.over(what)
	}
	return fmt.Errorf("%s: %w", what, cause)
}

func (t *Term) sealedAt() sealedAt {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.sealed
}

func (t *Term) appendTxn(seq uint64, sealed sealedAt, put clientv3.Op, after string) clientv3.Op {
	key := t.s.k.entry(seq)
	if broken.Is(broken.PlainAppend) {
		return clientv3.OpTxn(nil, []clientv3.Op{put}, nil)
	}
	cmps := []clientv3.Cmp{
		t.isLeader(),
		clientv3.Compare(clientv3.CreateRevision(key), "=", 0),
		clientv3.Compare(clientv3.ModRevision(t.s.k.sealed), "=", sealed.rev),
	}
	if sealed.Seq < seq-1 {
		cmps = append(cmps, t.s.isThere(seq-1))
	}
	if after != "" {
		cmps = append(cmps, clientv3.Compare(clientv3.CreateRevision(after), ">", 0))
	}
	return clientv3.OpTxn(cmps,
		[]clientv3.Op{put},
		[]clientv3.Op{clientv3.OpGet(t.s.k.leader), clientv3.OpGet(key), clientv3.OpGet(t.s.k.sealed)})
}

// isThere compares that the head has an entry.
func (s *Shard) isThere(seq uint64) clientv3.Cmp {
	return clientv3.Compare(clientv3.CreateRevision(s.k.entry(seq)), ">", 0)
}

func (t *Term) appendAnswer(resp *clientv3.TxnResponse) (a appendAnswer, err error) {
	t.saw(resp.Header.Revision)
	if a.succeeded = resp.Succeeded; a.succeeded {
		return a, nil
	}
	if kv := kvOf(resp, 0); kv != nil {
		a.leaderRev = kv.CreateRevision
	}
	if kv := kvOf(resp, 1); kv != nil {
		if a.entry, err = t.s.header(kv); err != nil {
			return a, err
		}
	}
	a.sealed, _, err = t.s.pointers(kvOf(resp, 2), nil)
	return a, err
}
