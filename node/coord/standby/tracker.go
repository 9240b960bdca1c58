package standby

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/wal"
)

// ErrRewound means that the node's memory may hold a history that the shard has discarded.
var ErrRewound = errors.New("another region was promoted, and the shard has become its standby")

// Status is what a node reports of its region.
type Status struct {
	Mode    etcdfence.Mode
	Written time.Time     // of the last entry under a standby's pointer
	Lag     time.Duration // the span of writes that this node of a standby may lack
	Stalled error         // why the node cannot follow the bucket
}

// Tracker holds the latest mode that a node has seen. The zero value is ready, and safe for concurrent use.
type Tracker struct {
	follows, wasPrimary atomic.Bool // each read of a client may ask for these

	mu      sync.Mutex
	seen    bool
	rewound uint64 // as first seen
	sealed  etcdfence.Sealed
	changed chan struct{} // nil: no goroutine waits
	endedAt wal.Position  // of the last entry that has ended the log
	ending  wal.Ending
	lag     lag
	stalled error
	keyless error // why the next entry cannot be decrypted
}

// Observe takes a sealed pointer, unless a later one is known. Error: ErrRewound.
func (t *Tracker) Observe(s etcdfence.Sealed) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	wrote := t.seen && t.sealed.Mode.Writes()
	if !t.seen {
		t.seen, t.rewound = true, s.Mode.Rewound
	}
	if s.Mode.After(t.sealed.Mode) || s.Mode == t.sealed.Mode && s.Seq > t.sealed.Seq {
		if t.sealed = s; t.changed != nil {
			close(t.changed)
			t.changed = nil
		}
	}
	mode := t.sealed.Mode
	if mode.Phase == etcdfence.Ended || mode.Phase == etcdfence.Fenced || (wrote && !mode.Writes()) {
		t.wasPrimary.Store(true)
	}
	t.follows.Store(!mode.Writes())
	if mode.Rewound > t.rewound {
		return ErrRewound
	}
	return nil
}

// Follows reports whether another region may write the log.
func (t *Tracker) Follows() bool { return t.follows.Load() }

// WasPrimary reports whether the region is known to have stopped writing the log at some time.
func (t *Tracker) WasPrimary() bool { return t.wasPrimary.Load() }

// ObserveRecord takes the region's record, which may be nil, while the shard Follows. Only that shows a change
// of roles from before the node's start. It may lag, and then still calls the region the primary.
func (t *Tracker) ObserveRecord(r *pairing.Record) {
	if r.FormerPrimary() || r.In(pairing.Requested, pairing.Switching) {
		t.wasPrimary.Store(true)
	}
}

// Await returns the pointer once it satisfies a condition, or ctx's error.
func (t *Tracker) Await(ctx context.Context, ready func(etcdfence.Sealed) bool) (etcdfence.Sealed, error) {
	for {
		t.mu.Lock()
		if t.changed == nil {
			t.changed = make(chan struct{})
		}
		s, changed := t.sealed, t.changed
		t.mu.Unlock()
		if ready(s) {
			return s, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return s, ctx.Err()
		}
	}
}

// While runs work with a context that ends once the mode no longer satisfies a condition.
func (t *Tracker) While(ctx context.Context, holds func(etcdfence.Mode) bool, work func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() {
		_, _ = t.Await(ctx, func(s etcdfence.Sealed) bool { return !holds(s.Mode) })
		cancel()
	})
	return work(ctx)
}

// Applied notes an entry that the node's data has.
func (t *Tracker) Applied(e *wal.Entry) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if e.Kind == wal.KindLogEnded {
		t.endedAt = e.Position()
		t.ending, _ = e.Ending() // a malformed one ends the log all the same
	}
	if t.sealed.Mode.Standby() {
		t.lag.written, t.lag.applied = time.UnixMilli(e.Time), time.Now()
	}
	t.keyless = nil
	t.timeStall()
}

// AwaitsKey records why the next entry cannot be decrypted, until one is applied.
func (t *Tracker) AwaitsKey(why error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !errors.Is(why, context.Canceled) {
		t.keyless = why
		t.timeStall()
	}
}

func (t *Tracker) timeStall() {
	if t.stalled == nil && t.keyless == nil {
		t.lag.stalled = time.Time{}
	} else if t.lag.stalled.IsZero() {
		t.lag.stalled = time.Now()
	}
}

// EndsAt returns the content of the entry at a position, if that is known to end the log.
func (t *Tracker) EndsAt(at wal.Position) (end wal.Ending, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.ending, at.Seq > 0 && at == t.endedAt
}

// stall records why the leader cannot follow, or nil, and returns the previous reason.
func (t *Tracker) stall(why error) (was error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	was, t.stalled = t.stalled, why
	t.timeStall()
	return was
}

// KnownToWrite reports whether a mode was seen, and lets primaries append.
func (t *Tracker) KnownToWrite() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.seen && t.sealed.Mode.Writes()
}

// Mode is the shard's latest mode.
func (t *Tracker) Mode() etcdfence.Mode { return t.Status().Mode }

// Status does not block on I/O.
func (t *Tracker) Status() Status {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.sealed.Mode.Standby() {
		return Status{Mode: t.sealed.Mode}
	}
	return Status{Mode: t.sealed.Mode, Written: t.sealed.Time, Lag: t.lag.at(time.Now(), t.sealed.Time), Stalled: cmp.Or(t.keyless, t.stalled)}
}
