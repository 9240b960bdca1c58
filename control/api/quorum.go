package api

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/token"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/net/hedge"
)

const (
	// quorumTimeout is how long no read may succeed before the quorum counts as lost. An election takes less.
	quorumTimeout = 4 * time.Second
	// explainTimeout bounds the search for the details of an outage.
	explainTimeout = time.Second
	// nextMemberAfter is how long a read waits for a member that may be silent, before the next is asked too.
	nextMemberAfter = 250 * time.Millisecond
)

// quorumWatch shares one check of etcd's quorum between requests. It is safe for concurrent use.
type quorumWatch struct {
	mu        sync.Mutex
	began     time.Time // of the last check
	checked   time.Time // when that ended
	lostSince time.Time // zero if it has found a quorum
}

// check returns since when etcd has had no quorum, or the zero time. read must need one.
func (q *quorumWatch) check(ctx context.Context, read func(context.Context) error) (lostSince time.Time) {
	arrived := time.Now()
	q.mu.Lock()
	defer q.mu.Unlock()
	began := time.Now()
	// A failure is kept briefly. An earlier success is not, or a request just after the loss would wait in vain.
	if q.began.After(arrived) || !q.lostSince.IsZero() && began.Sub(q.checked) <= healthKept {
		return q.lostSince
	}

	// Other requests use the result, so this one's end must not decide it.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), quorumTimeout)
	defer cancel()
	plan := hedge.Plan[struct{}]{After: nextMemberAfter, Every: nextMemberAfter}
	_, err := plan.First(ctx, func(ctx context.Context, _ int) (struct{}, error) { return struct{}{}, read(ctx) })

	switch {
	case err == nil || ctx.Err() == nil: // any other error is left to the request
		q.lostSince = time.Time{}
	case q.lostSince.IsZero() || began.Sub(q.checked) > health.MaxAge:
		q.lostSince = began
	}
	q.began, q.checked = began, time.Now()
	return q.lostSince
}

// failsFast reports whether a request would rather learn of an outage than wait for its end.
func (r *request) failsFast() bool {
	return r.Method == http.MethodGet && (r.Header.Get(wire.FailFastHeader) == "true" || r.URL.Path == "/v1/health")
}

// checkQuorum refuses a request that fails fast while etcd has no quorum, and says what is wrong.
func (a *API) checkQuorum(r *request) error {
	if !r.failsFast() {
		return nil
	}
	lostSince := a.quorum.check(r.Context(), func(ctx context.Context) error {
		_, err := a.etcd.Get(ctx, etcdkeys.ControlHealth, clientv3.WithCountOnly())
		return err
	})
	if lostSince.IsZero() {
		return nil
	}

	h := a.explainOutage(r)
	if h == nil {
		h = new(health.WithoutQuorum(lostSince, time.Now()))
	}
	return &refusal{
		status: http.StatusServiceUnavailable, kind: wire.ProblemUnavailable, title: "etcd is unavailable", retryAfter: 1,
		detail: "this control plane reaches no quorum of etcd", health: h,
	}
}

// explainOutage returns what this machine's server has found, or nil. That names the machines, so it needs a token for
// all clusters that was valid when the quorum was lost.
func (a *API) explainOutage(r *request) *wire.Health {
	text, ok := bearer(r)
	if !ok || a.outage == nil || a.state != nil && a.state.Halted() {
		return nil
	}
	ctx, cancel := context.WithTimeout(r.Context(), explainTimeout)
	defer cancel()
	t, err := a.lastKnownToken(ctx, text)
	if err != nil || t.Clusters.Limited() {
		return nil
	}
	return a.outage(ctx)
}

// lastKnownToken is findToken without a quorum.
func (a *API) lastKnownToken(ctx context.Context, text string) (*wire.Token, error) {
	if isIDToken(text) {
		return a.access.Identities.Authenticate(ctx, text)
	}
	plan := hedge.Plan[*wire.Token]{After: nextMemberAfter, Every: nextMemberAfter, Final: func(err error) bool { return errors.Is(err, token.ErrInvalid) }}
	return plan.First(ctx, func(ctx context.Context, _ int) (*wire.Token, error) { return a.tokens.LastKnown(ctx, text) })
}

func isIDToken(text string) bool { return strings.Count(text, ".") == 2 }
