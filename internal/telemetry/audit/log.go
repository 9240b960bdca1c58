package audit

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

const (
	defaultQueue = 4 << 20
	retryEvery   = time.Second
	closeTimeout = 5 * time.Second
)

// Destination is a place that lines go to.
type Destination struct {
	Name string // for messages
	// Write stores whole lines. After an error it is called with the same ones again.
	Write func(ctx context.Context, lines []byte) error
	// Gather is how long lines may wait for more to go with them.
	Gather time.Duration
}

// Options of a Log.
type Options struct {
	Source  string       // of events that name none, such as "node shop-0001-001"
	Cluster string       // of events that name none
	Logger  *slog.Logger // is told of destinations that fail, and of drops; nil: nobody is
	Queue   int          // bytes that may wait for each destination; default 4 MiB
}

// Log takes events. It is safe for concurrent use. A nil Log records nothing.
type Log struct {
	o       Options
	queues  []*queue
	dropped atomic.Int64

	closing chan struct{}
	abort   context.CancelFunc
	close   func() error
}

// queue is what waits for one destination.
type queue struct {
	Destination
	some, much chan struct{} // there are lines; there are too many to wait for more
	done       chan struct{}
	err        error // why lines were left at the end; set before done is closed

	mu      sync.Mutex
	lines   []byte
	dropped int64 // since that was last said
	closed  bool
}

// New starts a Log, which the caller closes. Without a destination it is nil.
func New(o Options, to ...Destination) *Log {
	if len(to) == 0 {
		return nil
	}
	o.Queue = cmp.Or(o.Queue, defaultQueue)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	ctx, abort := context.WithCancel(context.Background())
	l := &Log{o: o, closing: make(chan struct{}), abort: abort}
	l.close = sync.OnceValue(l.drain)
	for _, d := range to {
		q := &queue{Destination: d, some: make(chan struct{}, 1), much: make(chan struct{}, 1), done: make(chan struct{})}
		l.queues = append(l.queues, q)
		go l.run(ctx, q)
	}
	return l
}

// Record notes an event. It waits for no destination, and keeps nothing that e refers to.
func (l *Log) Record(e Event) {
	if l == nil {
		return
	}
	line, room := l.encode(e), l.o.Queue
	if e.Outcome == Denied {
		room /= 2
	}
	for _, q := range l.queues {
		q.mu.Lock()
		if q.closed || len(q.lines)+len(line) > room {
			q.dropped++
			l.dropped.Add(1)
		} else {
			q.lines = append(q.lines, line...)
		}
		if len(q.lines) > l.o.Queue/4 {
			signal(q.much)
		}
		q.mu.Unlock()
		signal(q.some)
	}
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (l *Log) encode(e Event) []byte {
	if e.Time.IsZero() {
		e.Time = time.Now()
	}
	e.Time = e.Time.UTC()
	e.Source, e.Cluster, e.Outcome = cmp.Or(e.Source, l.o.Source), cmp.Or(e.Cluster, l.o.Cluster), cmp.Or(e.Outcome, OK)
	return e.line()
}

// Dropped counts the events that were dropped, once for each destination that lacks them.
func (l *Log) Dropped() int64 {
	if l == nil {
		return 0
	}
	return l.dropped.Load()
}

// run writes a queue until the Log is closed.
func (l *Log) run(ctx context.Context, q *queue) {
	defer close(q.done)
	for last := false; !last; {
		select {
		case <-q.some:
		case <-l.closing:
		}
		select {
		case <-time.After(q.Gather):
		case <-q.much:
		case <-l.closing:
		}
		last = l.isClosing()
		if lines := l.take(q, last); len(lines) > 0 {
			q.err = errors.Join(q.err, l.write(ctx, q, lines))
		}
	}
}

func (l *Log) isClosing() bool {
	select {
	case <-l.closing:
		return true
	default:
		return false
	}
}

// take empties a queue. What it had no room for is said after its lines.
func (l *Log) take(q *queue, last bool) []byte {
	q.mu.Lock()
	lines, dropped := q.lines, q.dropped
	q.lines, q.dropped, q.closed = nil, 0, last
	q.mu.Unlock()
	if dropped == 0 {
		return lines
	}
	l.o.Logger.Error("audit events were dropped: the destination cannot keep up", "destination", q.Name, "events", dropped)
	return append(lines, l.encode(Event{Action: "audit.dropped", Outcome: Failed, Count: dropped, Reason: "the destination did not keep up"})...)
}

// write tries until the lines are stored, and once more when the Log is being closed.
func (l *Log) write(ctx context.Context, q *queue, lines []byte) error {
	for failed := false; ; failed = true {
		last := l.isClosing()
		err := q.Write(ctx, lines)
		switch {
		case err == nil:
			if failed {
				l.o.Logger.Info("writing of audit events resumed", "destination", q.Name)
			}
			return nil
		case last:
			n := bytes.Count(lines, []byte{'\n'})
			l.dropped.Add(int64(n))
			return fmt.Errorf("%d audit events were not written to %s: %w", n, q.Name, err)
		case !failed:
			l.o.Logger.Error("audit events cannot be written: they are buffered in memory, and dropped when the buffer is full", "destination", q.Name, "err", err)
		}
		select {
		case <-time.After(retryEvery):
		case <-l.closing:
		}
	}
}

// Close writes what is left, for five seconds at most, and reports what it could not. It
// is idempotent.
func (l *Log) Close() error {
	if l == nil {
		return nil
	}
	return l.close()
}

func (l *Log) drain() error {
	close(l.closing)
	defer l.abort()
	patience, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	var errs []error
	for _, q := range l.queues {
		select {
		case <-q.done:
		case <-patience.Done():
		}
		select {
		case <-q.done:
			errs = append(errs, q.err)
		default: // a write to a pipe that nobody reads cannot be ended, and must not keep the process
			errs = append(errs, fmt.Errorf("the last audit events were not written to %s within %v", q.Name, closeTimeout))
		}
	}
	return errors.Join(errs...)
}
