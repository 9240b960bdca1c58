package etcdfence

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/wal"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Term is a node's time as a shard's leader, from a won campaign until its
// lease ends, it is fenced or gives up. It is a wal.Writer and a wal.Pipeline. It owns the
// goroutines for renewal, compaction, and the watches over the deadline, etcd's space and pauses;
// Close or Resign ends them.
type Term struct {
	s         *Shard
	epoch     int64
	createRev int64 // of the leader key: the fence
	lease     lease // the first; keeper has the current one
	keeper    keeper
	renewal   renewal // as it is written down
	deadline  *deadline
	pauses    pauseGate

	lost     chan struct{}
	lostOnce sync.Once
	cause    error              // why the term ended; set before lost is closed
	ctx      context.Context    // ends with the term
	cancel   context.CancelFunc // of ctx
	closing  context.Context    // ends when Close or Resign begins
	close    context.CancelFunc // of closing
	wg       sync.WaitGroup

	appendMu  sync.Mutex   // one Append at a time
	stageMu   sync.Mutex   // one entry is staged at a time; guards staged and abandoned
	staged    *stagedEntry // the latest entry that was put in flight
	abandoned uint64       // seq of the latest entry that went into pieces after an upload; 0: a later upload has succeeded
	trimMu    sync.Mutex   // one trim at a time
	endMu     sync.Mutex   // one end at a time; guards signed
	signed    bool

	headStart atomic.Bool

	mu sync.Mutex
	window
	changed  chan struct{} // closed when the window changes; nil: no goroutine waits
	seenRev  int64         // newest etcd revision met
	trimRev  int64         // revision of the last trim
	raftTerm uint64        // of etcd, at the latest append
	space    spaceSeen
}

var (
	_ wal.Writer   = (*Term)(nil)
	_ wal.Pipeline = (*Term)(nil)
)

func newTerm(s *Shard, l lease, r renewal, epoch int64, tail wal.Position, sealed sealedAt, head headIndex, limit instant) *Term {
	t := &Term{
		s: s, epoch: epoch, createRev: epoch - sealed.EpochBase, lease: l, renewal: r,
		deadline: newDeadline(limit), lost: make(chan struct{}),
		window: window{tail: tail, sealed: sealed, head: head},
	}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.closing, t.close = context.WithCancel(context.Background())
	t.keeper = keeper{t: t, lease: l, kept: l.sent, written: l.sent}
	t.observeHead()
	t.wg.Go(t.keepAlive)
	t.wg.Go(t.watchDeadline)
	t.wg.Go(t.compact)
	t.wg.Go(t.watchSpace)
	if s.Etcd() != etcdset.Main {
		t.wg.Go(t.watchPauses)
	}
	return t
}

// Epoch is the term's fencing token: larger than that of every term before.
func (t *Term) Epoch() int64 { return t.epoch }

// Valid reports whether the node may answer as primary now. It is cheap
// enough for every reply: two loads and a look at the clock. Call it after the
// command ran and before its reply leaves. Once false it stays false.
func (t *Term) Valid() bool {
	if broken.Is(broken.LeaseIgnored) || t.deadline.alive(t.s.clk.read()) {
		return true
	}
	t.lose(ErrLeaseLost)
	return false
}

// LeaseLeft is how long the local deadline is away; 0 once the term is lost.
func (t *Term) LeaseLeft() time.Duration { return t.deadline.left(t.s.clk.read()) }

// Lost is closed when the term has ended: the deadline passed, an append or
// trim was fenced, or it was given up.
func (t *Term) Lost() <-chan struct{} { return t.lost }

// Err is why the term ended: wraps ErrLeaseLost, wal.ErrFenced or ErrResigned;
// nil before Lost is closed.
func (t *Term) Err() error {
	select {
	case <-t.lost:
		return t.cause
	default:
		return nil
	}
}

// Tail is the last entry known to be committed. After Campaign it is what the
// candidate had applied.
func (t *Term) Tail() wal.Position {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.tail
}

// Sealed is the sealed pointer as this term last wrote or read it.
func (t *Term) Sealed() Sealed {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.sealed.Sealed
}

// HeadBytes is how many bytes the head's keys and values have in etcd, pieces
// included. While the outcome of an append or trim is unknown, the append is not
// counted yet and what the trim takes away still is.
func (t *Term) HeadBytes() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.head.bytes
}

// EntrySize is how many of HeadBytes a committed entry takes; 0 once it is trimmed.
func (t *Term) EntrySize(seq uint64) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.head.size(seq)
}

// reservedBytes is HeadBytes with the entries in flight.
func (t *Term) reservedBytes() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.reserved()
}

// HeadEntries is how many entries the head holds.
func (t *Term) HeadEntries() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.head.sizes)
}

// HeadLimit is the bound of HeadBytes.
func (t *Term) HeadLimit() int64 {
	if broken.Is(broken.UnboundedHead) {
		return math.MaxInt64
	}
	return t.s.o.HeadLimit
}

// AskForHeadStart, before Resign or Close, asks the other nodes to let this one campaign first (Shard.HeadStart).
// The request is part of the signature, so a node that has crashed or is cut off delays no failover. Safety does
// not depend on it, and older nodes ignore it.
func (t *Term) AskForHeadStart() { t.headStart.Store(true) }

// Resign gives up the shard: from its first moment on Valid is false, then that is
// signed, so that another node may lead at once. Commit what should be kept before.
// When ctx ends first the lease lives until it expires; another call tries on.
func (t *Term) Resign(ctx context.Context) error {
	t.lose(ErrResigned)
	t.close()
	t.wg.Wait()
	t.leaveSizes()
	return t.sign(ctx)
}

// Close ends the term like Resign, trying to sign it for as long as the lease
// could last. It is idempotent.
func (t *Term) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), t.lease.ttl)
	defer cancel()
	return t.Resign(ctx)
}

// lose ends the term, once: nobody may answer for the shard on its account
// after this.
func (t *Term) lose(cause error) {
	t.deadline.end()
	t.lostOnce.Do(func() {
		t.cause = cause
		close(t.lost)
		t.cancel()
		if !errors.Is(cause, ErrResigned) {
			t.s.log.Warn("lost leadership of the shard", "epoch", t.epoch, "why", cause)
		}
	})
}

// fenced ends the term and wraps why into wal.ErrFenced.
func (t *Term) fenced(format string, args ...any) error {
	err := fmt.Errorf("%w: epoch %d: %w", wal.ErrFenced, t.epoch, fmt.Errorf(format, args...))
	t.lose(err)
	return err
}

// over is the error of a call on a term that has ended; what says how far the
// call got.
func (t *Term) over(what string) error {
	if errors.Is(t.Err(), wal.ErrFenced) {
		return fmt.Errorf("%s: %w", what, t.Err())
	}
	return fmt.Errorf("%s: %w: epoch %d: %w", what, wal.ErrFenced, t.epoch, t.Err())
}

// bind returns a context that ends with ctx or with the term.
func (t *Term) bind(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(t.ctx, cancel)
	return ctx, func() { stop(); cancel() }
}

// attemptTimeout bounds one fenced request: short enough that several fit into
// a lease.
func (t *Term) attemptTimeout() time.Duration { return attemptTimeout(t.lease.ttl) }

// sign tells the shard that the term has ended, until that has succeeded once. The
// term must be lost.
func (t *Term) sign(ctx context.Context) error {
	t.endMu.Lock()
	defer t.endMu.Unlock()
	if t.signed {
		return nil
	}
	// In an etcd that was put back, a node that has just started would take over before the others
	// have said that there was more. Unsigned, it waits for a lease.
	if !errors.Is(t.Err(), ErrResigned) {
		switch err := t.s.holds(ctx, t.Tail(), backoff.Backoff{Most: endPause}); {
		case errors.Is(err, ErrDiverged):
			return nil
		case ctx.Err() != nil: // a request may get through even now
			return fmt.Errorf("end term: %w", errors.Join(ctx.Err(), err))
		}
	}
	last := t.renewal
	last.HeadStart = t.headStart.Load()
	for _, id := range t.keeper.leases() {
		if err := t.s.endTerm(ctx, id, last); err != nil {
			return err
		}
	}
	t.signed = true
	return nil
}

// watchDeadline notices the deadline when nobody asks Valid.
func (t *Term) watchDeadline() {
	for t.Valid() {
		if backoff.Sleep(t.ctx, max(t.LeaseLeft(), time.Millisecond)) != nil {
			return
		}
	}
}

// saw remembers the newest etcd revision met.
func (t *Term) saw(rev int64) {
	t.mu.Lock()
	t.seenRev = max(t.seenRev, rev)
	t.mu.Unlock()
}

// leaveSizes leaves to the shard what the term knows of the head, which nobody has
// told Follow: a campaign that soon follows need not measure it.
func (t *Term) leaveSizes() {
	t.mu.Lock()
	head := t.head.cut(t.head.first, t.head.next()-1)
	t.mu.Unlock()
	t.s.learnHead(head)
}

// observeHead tells the observer; without the lock held.
func (t *Term) observeHead() {
	t.mu.Lock()
	n, bytes := len(t.head.sizes), t.head.bytes
	t.mu.Unlock()
	t.s.o.Metrics.Head(n, bytes)
}

// trimmed takes note of a sealed pointer. The caller has made sure that this term wrote it.
func (t *Term) trimmed(sealed sealedAt) {
	t.mu.Lock()
	t.adopt(sealed)
	t.trimRev = max(t.trimRev, sealed.rev)
	t.mu.Unlock()
	t.s.learnSealed(sealed.Seq)
	t.observeHead()
}

func (t *Term) isLeader() clientv3.Cmp { return t.s.k.isLeader(t.createRev) }
