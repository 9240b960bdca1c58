package wal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/internal/mem/bufpool"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

// Group commit. Add appends each unit to the open batch and returns at once. A sender turns batches into entries:
//
//	next, take   wait for a batch and for the pacer, and close the open batch if no full one is queued
//	begin        make the batch the entry after the last one, and let the Writer fix its place
//	finish       send the entry and wait for the quorum; then commit it, and all entries before it
//	gather       if only one append is in flight at a time, wait briefly for the clients that were just answered
//
// No timer decides the size of an entry. The open batch grows for as long as no sender may take it, so an idle log sends
// a single unit at once, and a busy one sends all that arrived during the last append.
//
// Each entry continues its predecessor's checksum, so entries are begun one at a time, by the sender that holds the
// baton. Only finish runs concurrently. Answers may arrive in any order, but commits are reported in the log's order.

// serial makes a Pipeline of depth 1 from any Writer.
type serial struct{ Writer }

func (s serial) Begin(ctx context.Context, e *Entry) (func() error, error) {
	return func() error { return nil }, s.Append(ctx, e)
}

// flight is a batch whose entry is begun and not committed.
type flight struct {
	*batch
	at    Position
	time  int64 // of the entry
	began time.Time
}

// baton is held by the one sender that may begin the next entry.
type baton struct {
	last     Position // of the entry that was begun last
	patience patience
}

// run owns the senders, one for each append that may be in flight, until the Appender fails or is closed.
func (a *Appender) run(ctx context.Context) {
	defer close(a.done)
	turn := make(chan *baton, 1)
	turn <- &baton{last: a.Tail()}
	var senders sync.WaitGroup
	for range cmp.Or(a.cfg.InFlight, maxDepth) {
		senders.Go(func() {
			for a.send(ctx, turn) {
			}
		})
	}
	senders.Wait()
}

// send takes the baton and appends batches, until one of them may overlap with the next. It reports whether the
// Appender continues. The goroutine that is woken for a batch also sends it, which saves a write one more wake-up.
func (a *Appender) send(ctx context.Context, turn chan *baton) bool {
	var held *baton
	select {
	case held = <-turn:
	case <-ctx.Done():
		return false
	}

	for {
		b, alone := a.next(ctx)
		if b == nil {
			return false
		}
		f, finish, err := a.begin(ctx, held.last, b)
		if err != nil {
			a.abort(err)
			return false
		}
		held.last = f.at

		if !alone {
			// The entry's place is fixed, so another sender can begin the next one while this one waits for etcd.
			turn <- held
			return a.finish(f, finish)
		}

		// No append may overlap with this one, so we keep the baton.
		if !a.finish(f, finish) {
			return false
		}
		a.gather(ctx, &held.patience, b.units, time.Since(f.began))
	}
}

// abort ends the Appender, and the appends in flight with it.
func (a *Appender) abort(err error) {
	a.fail(err)
	a.cancel()
}

// next waits for a batch and for its turn; nil: the Appender has ended. alone says that no append may overlap with it.
func (a *Appender) next(ctx context.Context) (b *batch, alone bool) {
	for {
		b, alone, wait := a.take(time.Now())
		if b != nil {
			return b, alone
		}
		var due <-chan time.Time
		if wait > 0 {
			due = time.After(wait)
		}
		select {
		case <-a.wake:
		case <-due:
		case <-ctx.Done():
			return nil, false
		}
	}
}

// take removes the oldest batch, or the open one, if it may be sent now. Otherwise the sender
// should wait until it is woken, and for at most wait if that is not 0.
func (a *Appender) take(now time.Time) (b *batch, alone bool, wait time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	select {
	case <-a.wake: // whatever it announced is seen below
	default:
	}
	a.cork.cancel()
	a.pacing = false

	ended := a.err != nil && !broken.Is(broken.PlainAppend)
	empty := len(a.full) == 0 && a.open.units == 0
	if ended || empty {
		return nil, false, 0
	}

	load := load{appends: len(a.flights), backlog: len(a.full) > 0}
	if load.appends > 0 {
		bytes := 0
		for _, f := range a.flights {
			bytes += f.size
		}
		load.heavy, load.sinceLast = bytes > a.cfg.MaxBatch, now.Sub(a.flights[load.appends-1].began)
	}
	if send, wait := a.pacer.turn(load); !send {
		a.pacing = true
		return nil, false, wait
	}

	// The open batch is closed only now, so that it has taken units until the last moment.
	if len(a.full) == 0 {
		a.closeBatch()
	}
	b = a.full[0]
	a.full[0] = nil
	a.full, a.taken = a.full[1:], b
	if a.progress.IsZero() {
		a.progress = now
	}
	return b, a.pacer.depth() == 1, 0
}

// entry makes a batch the entry that follows last.
func (a *Appender) entry(last Position, b *batch) (*Entry, error) {
	b.join()
	e := &Entry{Level: a.cfg.Level(), Kind: KindEffects, Epoch: a.epoch, Seq: last.Seq + 1, Time: a.cfg.Now().UnixMilli(), Prev: last.Chain, Payload: b.payload}
	if b.resumed {
		// That is after its own units, which a point-in-time recovery relies on, and before those of later entries,
		// which may prolong a key.
		e.Time = b.closed
	}
	if c := a.cfg.Encrypter(); c != nil {
		return c.Encrypt(e)
	}
	e.Chain = e.checksum()
	return e, nil
}

// Bounds of the wait between two attempts while the head is full. Trimming
// comes every second at most, so polling faster would not help.
const (
	fullRetryMin = 20 * time.Millisecond
	fullRetryMax = time.Second
)

// begin puts a batch in flight, waiting for room in the head if it must.
func (a *Appender) begin(ctx context.Context, last Position, b *batch) (flight, func() error, error) {
	e, err := a.entry(last, b)
	if err != nil {
		return flight{}, nil, err
	}
	b.sent = e.Position()

	for wait := fullRetryMin; ; wait = min(wait*2, fullRetryMax) {
		f := flight{batch: b, at: b.sent, time: e.Time, began: time.Now()}
		finish, err := a.w.Begin(ctx, e)
		if err == nil {
			a.mu.Lock()
			defer a.mu.Unlock()
			a.flights, a.taken = append(a.flights, f), nil
			return f, finish, nil
		}
		if !errors.Is(err, ErrHeadFull) {
			return flight{}, nil, fmt.Errorf("append entry %d: %w", e.Seq, err)
		}
		// The units have already run, so they cannot be refused. The same entry is tried until the head is trimmed.
		if backoff.Sleep(ctx, wait/2+rand.N(wait/2)) != nil {
			return flight{}, nil, ErrClosed
		}
	}
}

// finish completes an append, and commits its entry with all earlier ones. It reports whether it has.
func (a *Appender) finish(f flight, finish func() error) bool {
	if err := finish(); err != nil {
		a.abort(fmt.Errorf("append entry %d: %w", f.at.Seq, err))
		return false
	}

	// A stored entry proves that all earlier ones are stored. So this loop may commit the entries of other senders, or
	// find that a later entry's sender has committed ours.
	a.commitMu.Lock()
	defer a.commitMu.Unlock()
	for a.Committed() < f.at.Seq {
		at, stats := a.commitOldest()
		if a.cfg.Committed != nil {
			a.cfg.Committed(at)
		}
		if a.cfg.Appended != nil {
			a.cfg.Appended(stats)
		}
	}
	return true
}

// commitOldest moves the tail to the oldest entry in flight, and wakes the goroutines that wait for that.
func (a *Appender) commitOldest() (Position, AppendStats) {
	a.mu.Lock()
	defer a.mu.Unlock()
	f := a.flights[0]
	a.flights = slices.Delete(a.flights, 0, 1)
	latency := time.Since(f.began)
	a.pacer.observe(latency, f.size)
	if a.pacing {
		a.nudge()
	}
	a.progress = time.Time{}
	if len(a.flights) > 0 || a.taken != nil {
		a.progress = f.began.Add(latency)
	}

	a.tail, a.tailTime = f.at, f.time
	a.committed.Store(f.at.Seq)
	a.stored.Add(-f.stored)
	a.queued.Add(-int64(f.size))

	keep := a.waiters[:0]
	for _, w := range a.waiters {
		if w.seq <= f.at.Seq {
			close(w.ch)
		} else {
			keep = append(keep, w)
		}
	}
	a.waiters = keep
	bufpool.Put(f.payload)
	return f.at, AppendStats{Latency: latency, Units: f.units, Bytes: len(f.payload)}
}
