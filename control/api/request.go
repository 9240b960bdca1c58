package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"
	"uuid"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/token"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
)

// request is one request on its way.
type request struct {
	*http.Request
	answer http.ResponseWriter
	id     string
	token  *wire.Token // nil: none was needed
	// from is the client's address, via that of the proxy which says so, or "".
	from, via string
	event     audit.Event // what only its handler knows of it
	given     fields      // its body, once that has been read
	givesData bool        // it is recorded though it only reads
	dryRun    bool        // it must change nothing

	droppedUsers []string // its dropInheritedField; nil: it has none
	drops        drops    // set by checkPaired
}

// warn adds a warning to the response. All share one header, because clients read only the first.
func (r *request) warn(text string) {
	if earlier := r.answer.Header().Get(wire.WarningHeader); earlier != "" {
		text = earlier + "; " + text
	}
	r.answer.Header().Set(wire.WarningHeader, text)
}

// by is who asks, in operations and events.
func (r *request) by() string { return "token " + r.token.ID }

// name is the resource that the path names. What is no name is that of nothing.
func (r *request) name() (string, error) {
	name := r.PathValue("name")
	if spec.CheckSnapshotName(name) != nil {
		return "", fmt.Errorf("%.100q: %w", name, store.ErrNotFound)
	}
	return name, nil
}

// maxKey bounds idempotency keys, which are kept with operations.
const maxKey = 64

// idempotencyKey is by which a creation is known again; "" for none.
func (r *request) idempotencyKey() (string, error) {
	key := r.Header.Get(wire.IdempotencyKey)
	if len(key) > maxKey || strings.ContainsFunc(key, func(c rune) bool { return c <= ' ' || c > '~' }) {
		return "", malformed("%s must have at most %d letters, digits and punctuation characters", wire.IdempotencyKey, maxKey)
	}
	return key, nil
}

const (
	usualPage = 100
	maxPage   = 1000
)

// page is which part of a list is asked for. Other parameters than these and the given
// ones are refused.
func (r *request) page(others ...string) (after string, limit int, err error) {
	q := r.URL.Query()
	for name := range q {
		if name != "after" && name != "limit" && !slices.Contains(others, name) {
			return "", 0, malformed("unknown parameter %q", name)
		}
	}
	limit = usualPage
	if text := q.Get("limit"); text != "" {
		if limit, err = strconv.Atoi(text); err != nil || limit < 1 || limit > maxPage {
			return "", 0, malformed("limit must be an integer from 1 to %d", maxPage)
		}
	}
	return q.Get("after"), limit, nil
}

// requestHeader has the id that a request is known by.
const requestHeader = "X-Request-Id"

// serve is a route with all that goes around it.
func (a *API) serve(route route) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, hr *http.Request) {
		began := time.Now()
		ctx, cancel := context.WithTimeout(hr.Context(), requestTimeout)
		defer cancel()
		r := &request{Request: hr.WithContext(ctx), answer: w, id: uuid.NewV4().String()}
		r.from, r.via = clientOf(hr, a.access.TrustedProxies)
		w.Header().Set(requestHeader, r.id)
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		out, err := a.work(r, route)
		if err == nil && out.stream == nil {
			a.saveState(r)
		}
		if err == nil && out.stream != nil {
			err = out.stream(hr.Context())
		}
		status := http.StatusOK
		if err != nil || out.stream == nil {
			a.record(r, route, err)
			status = a.send(r, out, err)
		}
		by := "-"
		if r.token != nil {
			by = r.token.ID
		}
		a.log.Info("request", "request", r.id, "method", hr.Method, "path", token.Redact(hr.URL.Path), "status", status,
			"token", by, "from", r.from, "took", time.Since(began).Round(time.Microsecond))
	})
}

// work does what a request asks for.
func (a *API) work(r *request, route route) (out reply, err error) {
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("panic: %v\n%s", v, debug.Stack())
		}
	}()
	done, err := a.admit(r, route.role)
	if err != nil {
		return reply{}, err
	}
	defer done()
	if route.changes() && r.URL.RawQuery != "" {
		return reply{}, refuseQuery(r.URL.RawQuery)
	}
	return route.handle(r)
}

// refuseQuery answers a change that has a query. No such route has parameters, and a client that sends ?dry_run=true
// does not expect the change to be made.
func refuseQuery(query string) error {
	first, _, _ := strings.Cut(query, "&")
	name, _, _ := strings.Cut(first, "=")
	return malformed("unknown parameter %.40q, so nothing was changed: options belong in the body, and plan-update and plan-delete are the dry runs", name)
}

// send answers, and returns the status.
func (a *API) send(r *request, out reply, err error) int {
	h := r.answer.Header()
	if err != nil {
		return a.sendProblem(r, err)
	}
	if out.version != 0 {
		h.Set("ETag", strconv.Quote(strconv.FormatInt(out.version, 10)))
	}
	if out.location != "" {
		h.Set("Location", out.location)
	}
	if out.body == nil {
		r.answer.WriteHeader(out.status)
		return out.status
	}
	b, err := json.Marshal(out.body)
	if err != nil {
		return a.sendProblem(r, fmt.Errorf("answer: %w", err))
	}
	h.Set("Content-Type", "application/json")
	r.answer.WriteHeader(out.status)
	_, _ = r.answer.Write(append(b, '\n')) // who asked is gone
	return out.status
}

func (a *API) sendProblem(r *request, err error) int {
	p, retryAfter, known := problemOf(err)
	p.Instance, p.Detail = r.id, token.Redact(p.Detail)
	if !known {
		a.log.Error("request failed", "request", r.id, "method", r.Method, "path", token.Redact(r.URL.Path), "err", token.Redact(err.Error()))
	}
	h := r.answer.Header()
	h.Set("Content-Type", "application/problem+json")
	if p.Status == http.StatusUnauthorized {
		h.Set("WWW-Authenticate", `Bearer realm="redoubt"`)
	}
	if p.Version != 0 {
		h.Set("ETag", strconv.Quote(strconv.FormatInt(p.Version, 10)))
	}
	if retryAfter > 0 {
		h.Set("Retry-After", strconv.Itoa(retryAfter))
	}
	b, err := json.Marshal(p)
	if err != nil {
		b = []byte("{}") // of texts and numbers: cannot be
	}
	r.answer.WriteHeader(p.Status)
	_, _ = r.answer.Write(append(b, '\n'))
	return p.Status
}
