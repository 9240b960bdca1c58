package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/token"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/app/changes"
	"github.com/redoubtdb/redoubt/internal/base/bytesize"
	"github.com/redoubtdb/redoubt/internal/storage/logread"
)

const (
	// recheckEvery is how often a stream's token and cluster are looked at again.
	recheckEvery = time.Second
	// maxFilters bounds a stream's patterns, and its databases.
	maxFilters = 32
)

// changesRoute gives data away, so read is not enough. operate can make itself a user of the
// cluster anyway, and admin cannot be limited to some clusters.
func (a *API) changesRoute() route {
	return route{http.MethodGet, "/v1/clusters/{name}/changes", wire.Operate, a.changes}
}

func (a *API) changes(r *request) (reply, error) {
	r.givesData = true
	name, err := r.name()
	if err != nil {
		return reply{}, err
	}
	x, err := a.reachOf(r)
	if err != nil {
		return reply{}, err
	}
	if err := x.mayChange(wire.Clusters, name); err != nil {
		return reply{}, err
	}
	o, err := changeOptions(r.URL.RawQuery, time.Now().UTC())
	if err != nil {
		return reply{}, err
	}
	c, err := a.store.Clusters.Get(r.Context(), name)
	if err != nil {
		return reply{}, err
	}
	if a.data == nil {
		return reply{}, errNoData
	}
	r.changes(nil, r.URL.Query())
	return reply{stream: func(ctx context.Context) error { return a.stream(ctx, r, c, o) }}, nil
}

// changeOptions reads a query strictly: a filter that was dropped would give more than is asked for.
func changeOptions(query string, now time.Time) (o changes.Options, err error) {
	q, err := url.ParseQuery(query)
	if err != nil {
		return o, malformed("cannot parse the query: %v", err)
	}
	switches := map[string]*bool{"values": &o.Values, "snapshot": &o.Snapshot, "once": &o.Once}
	for name, values := range q {
		switch {
		case len(values) > maxFilters:
			return o, malformed("%.40q may be given at most %d times", name, maxFilters)
		case name == "match":
			o.Match = values
		case name == "db":
			for _, v := range values {
				n, err := strconv.ParseUint(v, 10, 31)
				if err != nil {
					return o, malformed("db must be a database number, not %.40q", v)
				}
				o.DBs = append(o.DBs, int(n))
			}
		case name != "from" && switches[name] == nil:
			return o, malformed("unknown parameter %.40q: valid parameters are from, match, db, values, snapshot and once", name)
		case len(values) > 1:
			return o, malformed("%s is given twice", name)
		case name == "from":
			if o.From, err = changes.ParseStart(values[0], now); err != nil {
				return o, malformed("from: %v", err)
			}
		default:
			if *switches[name], err = strconv.ParseBool(values[0]); err != nil {
				return o, malformed("%s must be true or false", name)
			}
		}
	}
	return o, nil
}

// stream answers with a cluster's changes. It returns an error only while nothing was answered.
func (a *API) stream(ctx context.Context, r *request, c *wire.Resource[spec.Cluster], o changes.Options) error {
	var held bytesize.Size
	// One that is resumed in the middle of its snapshot loads the data unasked.
	if from, _ := changes.ParsePosition(strings.TrimSpace(r.URL.Query().Get("from"))); o.Values || o.Snapshot || from.Snapshot {
		held = c.Spec.NodeMemory
	}
	done, err := a.streams.take(r.token.ID, held)
	if err != nil {
		return err
	}
	defer done()
	out := newLines(r.answer)
	err = a.follow(ctx, r, c, o, out)
	if ctx.Err() != nil || errors.Is(err, errReaderGone) {
		err = errReaderGone
	}
	if !out.begun {
		return err
	}
	last, why := wire.StreamNote{Resume: out.resume, End: true}, "stream complete"
	if err != nil {
		p, _, _ := problemOf(err)
		p.Instance, last.Error, why = r.id, &p, p.Detail
	}
	r.event.Action, r.event.Changes = "cluster.changes-end", nil
	r.event.Reason = fmt.Sprintf("%s; %d changes, up to position %s", why, out.changes, out.resume)
	a.record(r, a.changesRoute(), nil)
	_ = out.note(context.WithoutCancel(ctx), last) // who asked may be gone
	return nil
}

// follow writes changes for as long as the request may have them.
func (a *API) follow(ctx context.Context, r *request, c *wire.Resource[spec.Cluster], o changes.Options, out *lines) error {
	var beside sync.WaitGroup
	defer beside.Wait()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	beside.Go(func() { end(a.whileAllowed(ctx, r, c)) })
	err := a.data.Changes(ctx, c.Spec.Name, masterKeys(c), o, func(b changes.Batch) error {
		if !out.begun {
			a.record(r, a.changesRoute(), nil)
			out.begin()
			defer beside.Go(func() { end(out.keepAlive(ctx)) })
		}
		return out.batch(ctx, b)
	})
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, errReaderGone):
		return err
	case errors.Is(err, changes.ErrOptions), errors.Is(err, logread.ErrBeyond):
		return malformed("%v", err)
	case errors.Is(err, changes.ErrGone), errors.Is(err, changes.ErrOtherLog):
		return &refusal{status: http.StatusGone, kind: wire.ProblemGone, title: "Position not in the log", detail: err.Error()}
	case errors.Is(err, etcdfence.ErrNotInitialized):
		return busy("cluster %s has no log: wait until it is available", c.Spec.Name)
	}
	return a.unread(r, err)
}

// masterKeys are all that a cluster's log may be encrypted under.
func masterKeys(c *wire.Resource[spec.Cluster]) []string {
	var status spec.ClusterStatus
	_ = json.Unmarshal(c.Status, &status) // there is none until the reconciler has looked
	if key := c.Spec.EncryptionKey(); key != "" && !slices.Contains(status.EncryptionKeys, key) {
		return append(status.EncryptionKeys, key)
	}
	return status.EncryptionKeys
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
	switch is, err := a.store.Clusters.Get(ctx, was.Spec.Name); {
	case errors.Is(err, store.ErrNotFound), err == nil && !is.Created.Equal(was.Created):
		return fmt.Errorf("cluster %s was deleted: %w", was.Spec.Name, store.ErrNotFound)
	case err != nil:
		return busy("the cluster cannot be read right now: reconnect and resume from the last position")
	case is.Spec.KMSKeyARN != was.Spec.KMSKeyARN, is.Spec.NodeMemory > was.Spec.NodeMemory:
		return busy("the cluster's encryption key or memory has changed: reconnect and resume from the last position")
	}
	return nil
}
