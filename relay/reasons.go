package relay

import (
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/resume"
)

// evidenceFor is how long the outcome of a try explains why a connection is given up. The next try has ended by then.
const evidenceFor = tryEvery + tryAtLeastEvery + dialFor

// closeReason returns why a connection is given up whose search for a primary has ended with err. justBroke says that
// a primary had accepted its last try, on a link that did not work.
func closeReason(err error, justBroke bool) resume.Reason {
	switch {
	case justBroke:
		return resume.LinkFailed
	case errors.Is(err, channel.ErrFull):
		return resume.MaxClients
	case errors.Is(err, channel.ErrRefused) && !errors.Is(err, channel.ErrNotPrimary):
		return resume.Refused
	}
	return resume.NoPrimary
}

// lastRefusal is the latest refusal by a node that was up. A connection's time can run out in the middle of a try, or
// while it waits for its turn, and its own error then says nothing about the cause.
type lastRefusal struct {
	mu  sync.Mutex
	err error
	at  time.Time
}

// note keeps the error of a try if it is such a refusal.
func (l *lastRefusal) note(err error) {
	if closeReason(err, false) != resume.NoPrimary {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.err, l.at = err, time.Now()
	}
}

// explain adds a recent refusal to err.
func (l *lastRefusal) explain(err error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.at) >= evidenceFor {
		return err
	}
	return errors.Join(err, l.err)
}

// countClose counts a connection that could not continue, unless it was closed on purpose or with the relay.
func (r *Relay) countClose(why resume.Reason) {
	if r.cfg.Resumptions != nil && why != resume.Ended && r.ctx.Err() == nil {
		r.cfg.Resumptions.closed.WithLabelValues(string(why)).Inc()
		if why != resume.ClientGone { // a load balancer's check looks the same
			r.failures.add(r.cfg.Logger, "reason", why)
		}
	}
}

// failures are the connections that a relay has refused or closed abnormally.
type failures struct {
	total  atomic.Uint64
	logged atomic.Pointer[time.Time]
}

// add counts one, and logs one a minute. A sidecar often has no metrics, and only the log has a client's address.
func (f *failures) add(log *slog.Logger, attributes ...any) {
	f.total.Add(1)
	if last := f.logged.Load(); (last == nil || time.Since(*last) >= time.Minute) && f.logged.CompareAndSwap(last, new(time.Now())) {
		log.Warn("refused or closed a client's connection; further cases are logged once a minute", attributes...)
	}
}
