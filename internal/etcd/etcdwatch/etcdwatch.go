// Package etcdwatch keeps something current from etcd: read as a whole, then changed
// by the events of a watch that begins where the read ended. etcd being away,
// compaction, watches that break, go deaf or come faster than they are taken are
// lived through: what they may have cost is read again.
package etcdwatch

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdpick"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
)

// View is what is kept current.
type View interface {
	// Sync reads the current state linearizably, trying until ctx ends, and
	// returns the revision it was read at. It is called again at any time; what
	// was seen before must do no harm.
	Sync(ctx context.Context) (rev int64, err error)
	// Apply takes the events of one watch response, in order, none at or before
	// the last Sync's revision. last tells that no further ones wait now.
	Apply(ctx context.Context, events []*clientv3.Event, last bool) error
}

// Pulsed is a View whose keys change by themselves, at least so often; 0: they do not
// now. A watch that brings nothing for longer has gone deaf.
type Pulsed interface {
	View
	Pulse() time.Duration
}

// ErrResync, from a View's Apply, asks for the view to be read anew.
var ErrResync = errors.New("etcdwatch: read again")

// errSilent ends a watch that is due for its audit.
var errSilent = fmt.Errorf("%w: nothing came", ErrResync)

// errWatch: a watch ended; what was watched must be read again.
var errWatch = errors.New("etcdwatch: watch ended")

// Defaults of a Watcher.
const (
	DefaultAudit      = 10 * time.Second
	DefaultQueueLen   = 4096
	DefaultQueueBytes = 64 << 20
)

// Watcher keeps views current. Client and Log must be set.
type Watcher struct {
	Client     *clientv3.Client
	Log        *slog.Logger
	Audit      time.Duration // silence after which a view without a pulse is read again
	QueueLen   int           // watch responses waiting for a view
	QueueBytes int64         // bytes of them
	// Passing tells which errors of the view's own pass by themselves, and what to
	// log of them. nil: none.
	Passing func(error) (what string, ok bool)
}

// Keep drives a view until ctx ends or the view fails for good.
func (w Watcher) Keep(ctx context.Context, v View, key string, opts ...clientv3.OpOption) error {
	setDefault(&w.Audit, DefaultAudit)
	setDefault(&w.QueueLen, DefaultQueueLen)
	setDefault(&w.QueueBytes, DefaultQueueBytes)
	var b backoff.Backoff
	for audited := false; ; {
		rev, err := v.Sync(ctx)
		if err == nil {
			began := time.Now()
			err = w.watch(ctx, v, rev, key, opts, audited)
			audited = errors.Is(err, errSilent)
			if time.Since(began) > backoff.Max {
				b.Reset() // one that breaks at once is no recovery
			}
		}
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.Is(err, ErrResync), errors.Is(err, rpctypes.ErrCompacted):
			w.Log.Debug("reading again", "key", key, "why", err)
			continue
		}
		what, passes := w.passing(err)
		if !passes {
			return err
		}
		w.Log.Warn(what+", trying again", "key", key, "err", err)
		if cause := backoff.Sleep(ctx, b.Next()); cause != nil {
			return cause
		}
	}
}

// passing tells what passes by itself from what a view found wrong.
func (w Watcher) passing(err error) (what string, ok bool) {
	if errors.Is(err, errWatch) {
		return "lost touch with etcd", true
	}
	if w.Passing == nil {
		return "", false
	}
	return w.Passing(err)
}

// watch applies what happens after rev. It returns ErrResync, rpctypes.ErrCompacted
// or errWatch when the view has to be read again, or the view's own error.
func (w Watcher) watch(ctx context.Context, v View, rev int64, key string, opts []clientv3.OpOption, audited bool) error {
	o := w.open(ctx, key, append(slices.Clone(opts), clientv3.WithRev(rev+1), clientv3.WithFragment()))
	q := newQueue(w.QueueLen, w.QueueBytes)
	go func() {
		// A full queue ends the watch at once: what nobody takes off it would
		// pile up in the client.
		defer o.cancel()
		q.fill(o.ctx, o.events)
	}()
	defer func() { o.cancel(); <-q.done }()

	silence, pulsed := w.silence(v)
	if _, hasPulse := v.(Pulsed); audited && !hasPulse { // a missing pulse may be a failover, which an early audit would delay
		silence = cadence.Until(silence) // together with the other quiet watches, whose requests then share packets and a read index
	}
	deaf := time.NewTimer(silence)
	defer deaf.Stop()
	for {
		select {
		case resp, ok := <-q.c:
			if !ok {
				return q.why()
			}
			q.took(resp)
			events := eventsAfter(resp.Events, rev)
			if len(events) == 0 {
				continue
			}
			if err := v.Apply(ctx, events, len(q.c) == 0); err != nil {
				return err
			}
			silence, pulsed = w.silence(v)
			deaf.Reset(silence)
		case <-deaf.C:
			// A watch that went deaf looks like one on which nothing happens. Only one
			// with a pulse tells, but a new one costs little.
			if pulsed {
				o.stream.Silent(silence)
			}
			return fmt.Errorf("%w for %v", errSilent, silence)
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// firstOpen is how long the first member that is asked may take to create a watch.
const firstOpen = 500 * time.Millisecond

// openWatch is a watch that etcd has created, or that has ended.
type openWatch struct {
	ctx    context.Context
	cancel context.CancelFunc
	stream *etcdpick.Stream
	events clientv3.WatchChan
}

// open starts a watch, at another member if one does not answer. etcd's client would wait for a member whose
// machine is lost until the connection times out.
func (w Watcher) open(ctx context.Context, key string, opts []clientv3.OpOption) (o openWatch) {
	for patience := firstOpen; ; patience = min(2*patience, DefaultAudit) {
		o.ctx, o.stream = etcdpick.WithStream(ownStream(ctx))
		o.ctx, o.cancel = context.WithCancel(o.ctx)
		late := time.AfterFunc(patience, o.cancel)
		// Without a leader a member cannot know what it misses: better an error.
		o.events = w.Client.Watch(clientv3.WithRequireLeader(o.ctx), key, opts...)
		if late.Stop() {
			return o
		}
		o.stream.Silent(patience)
	}
}

// silence is how long nothing may come from a watch, and whether something should have
// come by then.
func (w Watcher) silence(v View) (d time.Duration, pulsed bool) {
	if p, ok := v.(Pulsed); ok {
		if d := p.Pulse(); d > 0 && d < w.Audit {
			return d, true
		}
	}
	return w.Audit, false
}

// streams counts the watches.
var streams atomic.Uint64

// ownStream gives a watch a connection to etcd of its own: the client puts those whose
// requests look alike on one, and a new one would come to where the old one was deaf.
func ownStream(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "redoubt-watch", strconv.FormatUint(streams.Add(1), 10))
}

// eventsAfter drops what a read at rev has shown already.
func eventsAfter(events []*clientv3.Event, rev int64) []*clientv3.Event {
	for i, ev := range events {
		if ev.Kv.ModRevision > rev {
			return events[i:]
		}
	}
	return nil
}

func setDefault[T int | int64 | time.Duration](v *T, d T) {
	if *v <= 0 {
		*v = d
	}
}
