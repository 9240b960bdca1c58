package wal

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/internal/mem/bufpool"
	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/wal/level"
)

// Writer makes entries durable. etcdfence.Term is the one for production.
type Writer interface {
	// Append makes e the next entry of the log. It returns nil once e is
	// committed on the quorum, and resolves unknown outcomes itself.
	// ErrHeadFull: nothing was stored and the same entry may be tried again.
	// Any other error ends the writer's epoch: whether e is in the log is then
	// for the next primary to find out. An Appender reuses the payload of a committed entry, so copy it to keep it.
	Append(ctx context.Context, e *Entry) error
}

// Pipeline is a Writer that can have several entries in flight.
type Pipeline interface {
	// Begin fixes e's place after the entry that was begun before. It may block, and has Append's errors. If it
	// succeeds, finish must be called once: that sends e, and returns nil when e and all entries before it are
	// committed. The calls of finish may run concurrently with each other and with Begin. An error of
	// finish ends the writer's epoch.
	Begin(ctx context.Context, e *Entry) (finish func() error, err error)
}

// AppenderConfig tunes an Appender.
type AppenderConfig struct {
	// MaxBatch is how many payload bytes of units one entry takes at most; a
	// single larger unit gets an entry of its own. Default 512 KiB: with much to
	// write, that is twice the rate of 128 KiB, and little less than that of 1 MiB.
	MaxBatch int
	// InFlight is how many entries may be in flight at once, if the Writer is a Pipeline. Default: a
	// number that follows the measured latency.
	InFlight int
	// Now is the wall clock that entries are stamped with. Default time.Now.
	Now func() time.Time
	// Stored is how many bytes of the log's head that many of payload take at most. Default: as
	// many.
	Stored func(payload int) int64
	// Level is asked for the level of each entry, once its last unit was added. It
	// never falls. Default: the first.
	Level func() int
	// Encrypter is asked what to encrypt each entry with; nil: nothing. Default: nothing.
	Encrypter func() *Encrypter
	// Committed is called after each committed entry with the position after
	// it, in order, one call at a time. It must not block.
	Committed func(p Position)
	// Appended observes each successful append. It must not block.
	Appended func(AppendStats)
}

// AppendStats describes one successful append.
type AppendStats struct {
	Latency time.Duration // from the request to the quorum's answer
	Units   int           // commands and transactions in the entry
	Bytes   int           // payload bytes, uncompressed
}

// batch is one entry in the making; its seq is fixed when it is opened.
type batch struct {
	seq     uint64
	units   int
	payload []byte
	origin  Origin   // of its last unit
	parts   [][]byte // of a large unit, which is alone; put together when its turn comes
	size    int      // bytes of the payload or the parts
	stored  int64    // what they take of the head, at most

	deadline time.Time // the earliest of its units; zero: none has one

	closed  int64    // when it stopped taking units, Unix milliseconds
	sent    Position // of its entry, once the log may have that
	resumed bool     // it is from an earlier epoch, see Unfinished
}

// join makes the payload of a large unit's parts.
func (b *batch) join() {
	if b.parts == nil {
		return
	}
	b.payload = large.Make(0, b.size)
	for _, p := range b.parts {
		b.payload = large.Append(b.payload, p)
	}
	b.release()
}

// shrink gives up a buffer of which more than a quarter is unused: QueuedBytes counts only the bytes in use.
func (b *batch) shrink() {
	if p := b.payload; len(p) < cap(p)-cap(p)/4 {
		b.payload = append([]byte(nil), p...)
		bufpool.Put(p)
	}
}

// release lets go of a large unit.
func (b *batch) release() {
	unshare(b.parts)
	b.parts = nil
}

// Appender writes a shard's log by group commit: what is added while appends are in flight goes out
// together in the next one. Order in the log is the order of Add. It owns a goroutine for
// each append that may be in flight; Close ends them.
type Appender struct {
	w      Pipeline
	cfg    AppenderConfig
	epoch  int64
	cancel context.CancelFunc
	wake   chan struct{} // capacity 1: something was added, or may be sent now
	done   chan struct{} // closed when the goroutines have ended

	queued    atomic.Int64  // payload bytes added and not committed
	stored    atomic.Int64  // what they will take of the head, at most
	committed atomic.Uint64 // seq of tail, for readers without the lock

	commitMu sync.Mutex // keeps the calls of Committed in order; taken before mu

	mu       sync.Mutex
	tail     Position
	tailTime int64     // of that entry, or when the Appender started
	flights  []flight  // after tail, oldest first
	taken    *batch    // between flights and full, while it waits for room or a spill; nil: none
	progress time.Time // the last commit, or when the oldest batch after tail was taken if that is later; zero: none is
	pacer    pacer
	cork     cork
	pacing   bool     // the next sender waits for its turn, and further units need not wake it
	full     []*batch // closed batches, oldest first
	open     *batch   // takes the next unit; its seq follows the last of full
	wanted   int      // units in open that gather waits for, and before which it is not woken; 0: it does not
	err      error
	closed   bool // by Close or Suspend; err is set
	waiters  []waiter
}

type waiter struct {
	seq uint64
	ch  chan struct{}
}

// NewAppender starts an Appender that continues the log after tail under
// epoch. The caller has appended the epoch's opening entry already.
func NewAppender(w Writer, epoch int64, tail Position, cfg AppenderConfig) *Appender {
	a, start := newAppender(w, epoch, tail, cfg)
	start()
	return a
}

func newAppender(w Writer, epoch int64, tail Position, cfg AppenderConfig) (_ *Appender, start func()) {
	if cfg.MaxBatch <= 0 {
		cfg.MaxBatch = 512 << 10
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Stored == nil {
		cfg.Stored = func(payload int) int64 { return int64(payload) }
	}
	if cfg.Level == nil {
		cfg.Level = func() int { return level.First }
	}
	if cfg.Encrypter == nil {
		cfg.Encrypter = func() *Encrypter { return nil }
	}
	cfg.InFlight = max(cfg.InFlight, 0)
	pipeline, ok := w.(Pipeline)
	if !ok {
		pipeline, cfg.InFlight = serial{w}, 1
	}
	ctx, cancel := context.WithCancel(context.Background())
	a := &Appender{
		w: pipeline, cfg: cfg, epoch: epoch, cancel: cancel, tail: tail, pacer: pacer{fixed: cfg.InFlight},
		wake: make(chan struct{}, 1), done: make(chan struct{}),
		open: &batch{seq: tail.Seq + 1}, tailTime: cfg.Now().UnixMilli(),
	}
	a.committed.Store(tail.Seq)
	return a, func() { go a.run(ctx) }
}

// Add queues a unit and returns the seq of the entry it will be in. The unit's
// bytes are copied. Add never blocks: callers bound the queue by QueuedBytes
// before they execute. After Close or Suspend, Add returns why the Appender has ended.
//
// A failed Appender still takes units, for Suspend to return. The caller cannot know of the failure before it
// executes, and could not keep data with a change that is in no entry.
func (a *Appender) Add(u *Unit) (uint64, error) {
	if broken.Is(broken.SplitTransaction) && u.Len() > 1 {
		return a.addSplit(u)
	}
	size := u.Size()
	if size > MaxPayload {
		return 0, fmt.Errorf("%w: %d bytes, the limit is %d", ErrTooLarge, size, MaxPayload)
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	if a.closed {
		return 0, a.err
	}

	// A unit is never split. If it does not fit, it begins the next entry, and a large one has an entry to itself.
	isLarge := size >= large.From
	if a.open.units > 0 && (isLarge || a.open.size+size > a.cfg.MaxBatch) {
		a.closeBatch()
	}
	b, before := a.open, a.open.size
	if !u.Deadline.IsZero() && (b.deadline.IsZero() || u.Deadline.Before(b.deadline)) {
		b.deadline = u.Deadline
	}

	if isLarge {
		// The caller holds up other clients, so the copying is left to the sender.
		b.parts = u.take()
		for _, p := range b.parts {
			b.size += len(p)
		}
	} else {
		b.payload = u.appendAfter(bufpool.Grow(b.payload, size), &b.origin)
		b.size = len(b.payload)
	}

	// The caller admits its next write by these totals.
	stored := a.cfg.Stored(b.size - before)
	b.stored += stored
	a.stored.Add(stored)
	a.queued.Add(int64(b.size - before))

	seq := a.added()
	if isLarge {
		a.closeBatch()
		a.nudge()
	}
	return seq, nil
}

// Mark queues an entry that may hold nothing: its level is what it says. It returns its
// seq, like Add.
func (a *Appender) Mark() (uint64, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.err != nil {
		return 0, a.err
	}
	return a.added(), nil
}

// EndEntry makes the next unit begin a new entry.
func (a *Appender) EndEntry() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.open.units > 0 {
		a.closeBatch()
		a.nudge()
	}
}

// added counts what was added to the open batch, whose seq it returns.
func (a *Appender) added() uint64 {
	a.open.units++
	switch {
	case !a.gathered():
		// The sender waits for its turn or for more units, and would only go back to sleep.
	case a.cork.on && len(a.full) == 0:
		a.cork.delay(a) // the rest of a pipeline follows
	default:
		a.nudge()
	}
	return a.open.seq
}

// nudge wakes the sender that holds the baton.
func (a *Appender) nudge() {
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

// longQueue is the number of queued batches from which their memory matters more than their garbage.
const longQueue = 16

// closeBatch moves the open batch to the queue and opens the next.
func (a *Appender) closeBatch() {
	if len(a.full) >= longQueue {
		a.open.shrink()
	}
	a.open.closed = a.cfg.Now().UnixMilli()
	a.full = append(a.full, a.open)
	a.open = &batch{seq: a.open.seq + 1, payload: bufpool.Get(len(a.open.payload))}
}

// QueuedBytes is how many payload bytes were added and are not committed.
func (a *Appender) QueuedBytes() int64 { return a.queued.Load() }

// QueuedStored is what QueuedBytes will take of the log's head, at most.
func (a *Appender) QueuedStored() int64 { return a.stored.Load() }

// Committed is the seq of the last committed entry.
func (a *Appender) Committed() uint64 { return a.committed.Load() }

// StalledFor is how long entries have waited without any commit. A long queue that advances is not stalled.
func (a *Appender) StalledFor() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.progress.IsZero() {
		return 0
	}
	return time.Since(a.progress)
}

// Depth is how many appends may be in flight at present.
func (a *Appender) Depth() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.pacer.depth()
}

// Tail is the position after the last committed entry.
func (a *Appender) Tail() Position {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.tail
}

// TailTime is the time of the last committed entry, or of the Appender's start, in Unix milliseconds.
func (a *Appender) TailTime() int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.tailTime
}

// Executed is the seq that the last added unit is or was in; equal to
// Committed when nothing waits.
func (a *Appender) Executed() uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.open.units > 0 {
		return a.open.seq
	}
	return a.open.seq - 1
}

// WaitCommitted blocks until entry seq is committed.
func (a *Appender) WaitCommitted(ctx context.Context, seq uint64) error {
	a.mu.Lock()
	if a.tail.Seq >= seq {
		a.mu.Unlock()
		return nil
	}
	w := waiter{seq: seq, ch: make(chan struct{})}
	a.waiters = append(a.waiters, w)
	a.mu.Unlock()
	select {
	case <-w.ch:
		return nil
	case <-ctx.Done():
		a.dropWaiter(w)
		return ctx.Err()
	case <-a.done:
		if a.Committed() >= seq {
			return nil
		}
		return a.Err()
	}
}

func (a *Appender) dropWaiter(w waiter) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for i := range a.waiters {
		if a.waiters[i].ch == w.ch {
			a.waiters = append(a.waiters[:i], a.waiters[i+1:]...)
			return
		}
	}
}

// Drain blocks until everything added so far is committed.
func (a *Appender) Drain(ctx context.Context) error {
	return a.WaitCommitted(ctx, a.Executed())
}

// Done is closed when the Appender has ended; Err then tells why.
func (a *Appender) Done() <-chan struct{} { return a.done }

// Err is why the Appender ended, nil while it runs.
func (a *Appender) Err() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.err
}

// Close stops the Appender and waits for its goroutine. What is queued is not
// appended: Drain first to keep it. It is idempotent.
func (a *Appender) Close() error {
	a.stop()
	a.drop()
	if err := a.Err(); !errors.Is(err, ErrClosed) {
		return err
	}
	return nil
}

// stop refuses further units, and waits for the senders.
func (a *Appender) stop() {
	a.abort(ErrClosed)
	a.mu.Lock()
	a.closed = true
	a.mu.Unlock()
	<-a.done
}

// drop lets go of what will not be appended.
func (a *Appender) drop() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, b := range a.full {
		b.release()
	}
}

func (a *Appender) fail(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.err == nil {
		a.err = err
	}
}
