package etcdfence

import (
	"context"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdpick"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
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

// mayFit tells whether an entry could be encoded in so many bytes. What is encrypted was compressed before.
func mayFit(e *wal.Entry, size int) bool {
	return len(e.Payload) <= size || !e.Encrypted && len(e.Payload) <= wal.MostCompressed*size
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
// e and its payload are not kept. One Append runs at a time; Begin allows several entries in flight.
func (t *Term) Append(ctx context.Context, e *wal.Entry) error { return t.AppendLeaving(ctx, e, 0) }

// AppendLeaving is Append with a head limit that is lower by free bytes.
func (t *Term) AppendLeaving(ctx context.Context, e *wal.Entry, free int64) error {
	t.appendMu.Lock()
	defer t.appendMu.Unlock()
	finish, err := t.BeginLeaving(ctx, e, free)
	if err != nil {
		return err
	}
	return finish()
}

// Begin implements wal.Pipeline. It is the first half of Append, for an entry that continues the one begun before.
// It returns when e has room in the head and needs only one more request. An entry that does not fit into that
// request first waits until all earlier ones are committed. Both halves have Append's errors.
func (t *Term) Begin(ctx context.Context, e *wal.Entry) (finish func() error, err error) {
	return t.BeginLeaving(ctx, e, 0)
}

// BeginLeaving is Begin with a head limit that is lower by free bytes.
func (t *Term) BeginLeaving(ctx context.Context, e *wal.Entry, free int64) (finish func() error, err error) {
	start := time.Now()
	ctx, release := t.bind(ctx)
	if broken.Is(broken.PlainAppend) {
		ctx = context.WithoutCancel(ctx) // nobody calls a late append back
	}
	st, err := t.begin(ctx, e, t.HeadLimit()-free)
	if err != nil {
		release()
		t.s.o.Metrics.Append(time.Since(start), 0, err)
		return nil, err
	}
	t.s.o.Witness.Entry(e, t.s.k.whole(st.value)) // now: a later entry's response may be the one that confirms it
	return func() error {
		defer release()
		err := t.commit(ctx, st, false)
		if err == nil {
			t.s.o.Witness.Committed(st.at, true)
			st.recycle()
		}
		t.s.o.Metrics.Append(time.Since(start), int(st.size), err)
		return err
	}, nil
}

// begin stages e, puts it in flight and stores its pieces.
func (t *Term) begin(ctx context.Context, e *wal.Entry, limit int64) (*stagedEntry, error) {
	t.stageMu.Lock()
	defer t.stageMu.Unlock()
	t.pauses.wait(ctx)

	// These checks are not the fence: the lease can expire right after them. The fence is appendTxn, which etcd evaluates.
	if !t.Valid() && !broken.Is(broken.PlainAppend) {
		return nil, t.over("append")
	}
	if err := t.follows(e); err != nil {
		return nil, fmt.Errorf("append: %w", err)
	}

	st, err := t.stage(ctx, e, limit)
	if err != nil {
		return nil, err
	}
	t.mu.Lock()
	t.add(st.at, st.size, wal.Identity(st.value))
	t.mu.Unlock()
	return st, t.writePieces(ctx, st)
}

// follows checks what Position.Check does, less the checksum over the payload, which the caller has just computed.
func (t *Term) follows(e *wal.Entry) error {
	t.mu.Lock()
	end, mode := t.end(), t.sealed.Mode
	t.mu.Unlock()
	switch {
	case !mode.Writes():
		return fmt.Errorf("%w: the shard is %v", wal.ErrFenced, mode.Phase)
	case e.Epoch != t.epoch:
		return fmt.Errorf("%w: entry %d has epoch %d, but the term has epoch %d", wal.ErrEpoch, e.Seq, e.Epoch, t.epoch)
	case e.Seq != end.Seq+1:
		return fmt.Errorf("%w: entry %d does not follow %v", wal.ErrGap, e.Seq, end)
	case e.Prev != end.Chain:
		return fmt.Errorf("%w: entry %d continues %016x, not %v", wal.ErrChain, e.Seq, e.Prev, end)
	}
	return nil
}

// commit stores st's log key, or its next piece. After an error the entry is abandoned.
func (t *Term) commit(ctx context.Context, st *stagedEntry, piece bool) error {
	err := t.send(ctx, st, piece)
	if err != nil {
		t.mark(st.at.Seq, func(f *flight) { f.abandoned = true })
	}
	return err
}

// send repeats commit's transaction until its outcome is known.
func (t *Term) send(ctx context.Context, st *stagedEntry, piece bool) error {
	seq, put := st.at.Seq, st.put(&t.s.k, piece)
	var b backoff.Backoff
	for try := 1; ; try++ {
		r, raftTerm, unconfirmed := t.nextRequest(seq, piece)
		if !unconfirmed {
			return nil // a later entry was stored, which proves that this one was
		}

		txn := t.s.k.appendTxn(r, t.createRev, put, st.lastPiece)
		resp, err := t.s.do(etcdpick.Hurry(ctx, raftTerm), "append", t.attemptTimeout(), txn)
		if err == nil {
			again, err := t.answered(ctx, r, resp)
			if again {
				continue
			}
			return err
		}

		st.unanswered++
		if permanent(err) {
			return fmt.Errorf("append entry %d: %w", seq, err)
		}

		// etcd may have stored the entry and lost only the response. It is safe to send it again: the transaction
		// requires a free seq, and otherwise returns the entry that is there.
		t.mark(seq, func(f *flight) { f.unsure = true })
		t.s.log.Log(ctx, level(&b), "outcome of append unknown, retrying", "seq", seq, "try", try, "err", err)
		if cause := backoff.Sleep(ctx, b.Next()); cause != nil {
			return t.ended(cause, fmt.Sprintf("append: outcome of entry %d unknown after %d attempts: %v", seq, try, err))
		}
	}
}

func (t *Term) nextRequest(seq uint64, piece bool) (r appendRequest, raftTerm uint64, unconfirmed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r, unconfirmed = t.request(seq, piece)
	t.windowChanged()
	return r, t.raftTerm, unconfirmed
}

// answered acts on etcd's response to r, and reports whether to send the request again.
func (t *Term) answered(ctx context.Context, r appendRequest, resp *clientv3.TxnResponse) (again bool, err error) {
	seq := r.at.Seq
	a, err := t.s.appendAnswer(resp)
	if err != nil {
		return false, fmt.Errorf("append entry %d: %w", seq, err)
	}

	t.mu.Lock()
	t.seenRev, t.raftTerm = max(t.seenRev, resp.Header.Revision), resp.Header.RaftTerm
	inFlight := sizeOf(t.flights)
	v, err := t.settle(r, t.createRev, a)
	t.space.appended += inFlight - sizeOf(t.flights)
	t.windowChanged()
	t.mu.Unlock()

	switch v {
	case committed:
		t.observeHead()
		if !a.succeeded && a.leaderRev != t.createRev {
			// An earlier attempt has stored the entry. It stays committed, although the term has ended since.
			t.lose(fmt.Errorf("%w: leader key changed after entry %d", wal.ErrFenced, seq))
		}
		return false, nil
	case fencedOff:
		return false, t.fencedAppend(seq)
	case askAgain:
		// The request compared an outdated sealed pointer.
		t.trimmed(*a.sealed)
		return true, nil
	case overtook:
		// The request reached etcd before its predecessor, and was refused so that the log has no hole.
		if cause := t.awaitWindow(ctx, func() bool { return t.mayResend(seq) }); cause != nil {
			return false, t.ended(cause, fmt.Sprintf("append: outcome of entry %d unknown while its predecessor is in flight", seq))
		}
		return true, nil
	}
	t.lose(err) // what this node has executed is not what the log says
	return false, fmt.Errorf("append: %w", err)
}

// mark changes an entry that is still in flight.
func (t *Term) mark(seq uint64, change func(*flight)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if f := t.flight(seq); f != nil {
		change(f)
	}
}

// awaitWindow blocks until ready, which is called with t.mu held, reports true. It returns ctx's cause if that ends first.
func (t *Term) awaitWindow(ctx context.Context, ready func() bool) error {
	for {
		t.mu.Lock()
		if ready() {
			t.mu.Unlock()
			return nil
		}
		if t.changed == nil {
			t.changed = make(chan struct{})
		}
		changed := t.changed
		t.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// windowChanged wakes awaitWindow. t.mu is held.
func (t *Term) windowChanged() {
	if t.changed != nil {
		close(t.changed)
		t.changed = nil
	}
}

// fencedAppend ends the term. When every try was answered, the entry is certainly not
// in the log; else a lost one may have put it there, and it was trimmed since.
func (t *Term) fencedAppend(seq uint64) error {
	unsure := true
	t.mark(seq, func(f *flight) { unsure = f.unsure })
	if unsure {
		return t.fenced("outcome of entry %d unknown, leader key changed", seq)
	}
	return t.fenced("entry %d refused, leader key changed", seq)
}

// ended is the error of a call whose context ended: because the term did, or
// for the caller's own cause.
func (t *Term) ended(cause error, what string) error {
	if t.ctx.Err() != nil {
		return t.over(what)
	}
	return fmt.Errorf("%s: %w", what, cause)
}
