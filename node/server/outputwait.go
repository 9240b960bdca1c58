package server

import (
	"context"
	"os"
	"time"
)

// How a connection's goroutine waits for its held replies.

// wait blocks while anything is held. It returns why nothing is sent any
// more, if so.
func (o *output) wait() error {
	return o.waitFor(func() bool { return o.heldSize == 0 })
}

// holdsOver reports whether more than limit bytes wait for commits.
func (o *output) holdsOver(limit int64) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.heldSize-o.unread > limit
}

// waitCommits blocks while more than limit bytes wait for commits, so that a connection that
// pipelines writes is bounded in memory. What waits for the client is bounded by
// client-output-buffer-limit and maxmemory-clients alone: it may have more to say before it reads.
func (o *output) waitCommits(limit int64) error {
	return o.waitFor(func() bool { return o.heldSize-o.unread <= limit })
}

// finish sends the remaining replies to a client whose input has ended, and nothing that is pushed from now on. It
// gives up if one of them is still uncommitted after commitWithin.
func (o *output) finish(commitWithin time.Duration) {
	if o.owe(); o.idle() {
		return
	}
	timer := time.AfterFunc(commitWithin, func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		if int(o.ready) < len(o.held) {
			o.fail(os.ErrDeadlineExceeded)
		}
	})
	defer timer.Stop()
	o.waitFor(func() bool { return len(o.held) == 0 && !o.writing })
}

// idle reports whether all replies are written, which saves a wait its timer.
func (o *output) idle() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.heldSize == 0 && len(o.held) == 0 && !o.writing
}

func (o *output) waitFor(done func() bool) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	for o.err == nil && !done() {
		o.owner.alone()
		o.changed.Wait(&o.mu)
	}
	return o.err
}

// during runs wait with a context that ends with the connection, which so needs none while it is
// idle. One goroutine at a time may.
func (o *output) during(wait func(context.Context) error) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	o.mu.Lock()
	if o.cancel = cancel; o.err != nil {
		cancel()
	}
	o.mu.Unlock()
	return wait(ctx)
}

// drain blocks until everything was sent or cannot be, at most for d.
func (o *output) drain(d time.Duration) {
	if o.idle() {
		return
	}
	timer := time.AfterFunc(d, func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.fail(os.ErrDeadlineExceeded)
	})
	defer timer.Stop()
	o.wait()
}
