package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/token"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/changes"
	"github.com/redoubtdb/redoubt/snapshot/logread"
)

// recheckEvery is how often a stream's token and cluster are looked at again.
const recheckEvery = time.Second

// producer writes what it reads from a cluster's log. It calls begin before each write; the first call audits the
// request and commits the response to status 200.
type producer func(ctx context.Context, out *lines, begin func()) error

// streamLines runs a producer for as long as the request may have the data. The result is nil if nothing was
// written; otherwise the caller ends the stream.
func (a *API) streamLines(ctx context.Context, r *request, of route, c *wire.Resource[spec.Cluster], produce producer) (*lines, error) {
	done, err := a.streams.take(r.token.ID)
	if err != nil {
		return nil, err
	}
	defer done()
	out := newLines(r.answer)
	err = a.follow(ctx, r, of, c, out, produce)
	if ctx.Err() != nil || errors.Is(err, errReaderGone) {
		err = errReaderGone
	}
	if !out.begun {
		return nil, err
	}
	return out, err
}

func (a *API) follow(ctx context.Context, r *request, of route, c *wire.Resource[spec.Cluster], out *lines, produce producer) error {
	var beside sync.WaitGroup
	defer beside.Wait()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	beside.Go(func() { end(a.whileAllowed(ctx, r, c)) })
	err := produce(ctx, out, func() {
		if !out.begun {
			a.record(r, of, nil)
			out.begin()
			beside.Go(func() { end(out.keepAlive(ctx)) })
		}
	})
	tooLarge, _ := errors.AsType[*changes.TooLargeError](err)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, errReaderGone):
		return err
	case tooLarge != nil:
		return streamTooLarge(tooLarge)
	case errors.Is(err, changes.ErrBusy):
		return streamBusy(err)
	case errors.Is(err, changes.ErrOptions), errors.Is(err, logread.ErrBeyond):
		return malformed("%v", err)
	case errors.Is(err, changes.ErrGone), errors.Is(err, changes.ErrOtherLog):
		return &refusal{status: http.StatusGone, kind: wire.ProblemGone, title: "Position not in the log", detail: err.Error()}
	case errors.Is(err, etcdfence.ErrNotInitialized):
		return busy("cluster %s has no log: wait until it is available", c.Spec.Name)
	}
	return a.unread(r, err)
}

// whileAllowed returns why a stream must end. That includes not knowing whether it may go on.
func (a *API) whileAllowed(ctx context.Context, r *request, c *wire.Resource[spec.Cluster]) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-a.streams.closing:
			return busy("this control plane is shutting down: reconnect and resume from the last position")
		case <-time.After(recheckEvery):
		}
		if err := a.recheck(ctx, r, c); err != nil {
			return err
		}
	}
}

func (a *API) recheck(ctx context.Context, r *request, was *wire.Resource[spec.Cluster]) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	text, _ := bearer(r)
	if _, err := a.findToken(ctx, text); errors.Is(err, token.ErrInvalid) {
		ended := *errUnauthenticated
		ended.detail = "the token has expired or was revoked"
		return &ended
	} else if err != nil {
		return busy("the token cannot be verified right now: reconnect and resume from the last position")
	}
	if slices.Contains(a.reserved, was.Spec.Name) {
		return nil
	}
	switch is, err := a.store.Clusters.Get(ctx, was.Spec.Name); {
	case errors.Is(err, store.ErrNotFound), err == nil && !is.Created.Equal(was.Created):
		return fmt.Errorf("cluster %s was deleted: %w", was.Spec.Name, store.ErrNotFound)
	case err != nil:
		return busy("the cluster cannot be read right now: reconnect and resume from the last position")
	case is.Spec.KMSKeyARN != was.Spec.KMSKeyARN:
		return busy("the cluster's encryption key has changed: reconnect and resume from the last position")
	}
	return nil
}
