// Package client is the Go client of the control plane's API.
//
// A request that had no effect, because the server was busy or unreachable, is retried with backoff until its
// context ends or its attempts run out. An interrupted request has an unknown outcome, and is retried only if
// it is idempotent: a read, a delete, or a create, which carries an idempotency key.
//
// An error response is returned as *Error, wrapped in NotFoundError, ConflictError or InvalidError where one
// applies.
package client

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"mime"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

const (
	firstPause = 100 * time.Millisecond
	maxPause   = 5 * time.Second
	maxTries   = 8
	maxAnswer  = 64 << 20
	// tryTimeout bounds one try.
	tryTimeout = 30 * time.Second
)

// Config of a Client.
type Config struct {
	URL       string      // such as https://10.0.0.1:8443
	Token     wire.Secret // rdt_..., or an ID token
	CA        []byte      // PEM of what the server's certificate is checked against, beside the system's
	UserAgent string
	// TokenSource is asked instead of Token.
	TokenSource TokenSource
	// Transport replaces the client's own, which CA is for.
	Transport http.RoundTripper
	// BothRegions sets wire.BothRegionsHeader.
	BothRegions bool
	// Warn receives warnings about requests that succeeded, with the request's context. It may be nil.
	Warn func(ctx context.Context, message string)
	// Retrying receives the error of each attempt that will be repeated. It may be nil.
	Retrying func(error)
	// Direct ignores HTTPS_PROXY. It has no effect with a Transport.
	Direct bool
	// FailFast is for a user who waits for an answer. Until a request has succeeded, a read fails within seconds if
	// etcd has no quorum, and is not repeated. Its Error then has Health.
	FailFast bool
	// GiveUp is asked before such a read is repeated, and if its Health has no machines. An error ends the request
	// with that error. It may be nil.
	GiveUp func(context.Context) error
}

// Client speaks to one control plane. It is safe for concurrent use.
type Client struct {
	Clusters        *Clusters
	Users           *Resources[wire.UserInput, wire.User]
	Issuers         *Resources[spec.Issuer, spec.Issuer]
	ACLs            *Resources[spec.ACL, spec.ACL]
	ParameterGroups *Resources[spec.ParameterGroup, spec.ParameterGroup]
	Snapshots       *Resources[spec.Snapshot, spec.Snapshot]

	base  *url.URL
	token TokenSource
	agent string
	both  bool // Config.BothRegions
	warn  func(context.Context, string)
	http  *http.Client
	pause func(ctx context.Context, d time.Duration) error

	retrying func(error)
	failFast atomic.Bool // see Config
	giveUp   func(context.Context) error
}

// New makes a client; nothing is asked yet.
func New(c Config) (*Client, error) {
	u, err := url.Parse(c.URL)
	if err != nil || u.Host == "" || u.Scheme != "https" {
		return nil, fmt.Errorf("the API URL must look like https://10.0.0.1:8443, not %q", c.URL)
	}
	if c.Token == "" && c.TokenSource == nil {
		return nil, errors.New("a token is required (rdt_...)")
	}
	if c.TokenSource == nil {
		c.TokenSource = func(context.Context) (wire.Secret, error) { return c.Token, nil }
	}
	cl := &Client{base: u, token: c.TokenSource, agent: c.UserAgent, both: c.BothRegions, warn: c.Warn, retrying: c.Retrying, pause: backoff.Sleep, http: &http.Client{
		// The API redirects nobody, and the token is for it alone.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport:     c.Transport,
	}}
	cl.failFast.Store(c.FailFast)
	cl.giveUp = c.GiveUp
	if c.Transport == nil {
		if cl.http.Transport, err = transport(c.CA, c.Direct); err != nil {
			return nil, err
		}
	}
	cl.Clusters = &Clusters{Resources[spec.Cluster, spec.Cluster]{cl, wire.Clusters}}
	cl.Users = &Resources[wire.UserInput, wire.User]{cl, wire.Users}
	cl.Issuers = &Resources[spec.Issuer, spec.Issuer]{cl, wire.Issuers}
	cl.ACLs = &Resources[spec.ACL, spec.ACL]{cl, wire.ACLs}
	cl.ParameterGroups = &Resources[spec.ParameterGroup, spec.ParameterGroup]{cl, wire.ParameterGroups}
	cl.Snapshots = &Resources[spec.Snapshot, spec.Snapshot]{cl, wire.Snapshots}
	return cl, nil
}

func transport(ca []byte, direct bool) (http.RoundTripper, error) {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12}
	if direct {
		t.Proxy = nil
	}
	if len(ca) == 0 {
		return t, nil
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if !roots.AppendCertsFromPEM(ca) {
		return nil, errors.New("the CA contains no PEM certificate")
	}
	t.TLSClientConfig.RootCAs = roots
	return t, nil
}

// Close ends idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// call is one request.
type call struct {
	method  string
	path    []string
	query   url.Values
	body    any    // nil: none
	version int64  // for If-Match; 0: none
	key     string // for wire.IdempotencyKey; "": none
	// idempotent: it needs no key to be sent again.
	idempotent bool
}

// String is the method and path.
func (k *call) String() string { return k.method + " /v1/" + strings.Join(k.path, "/") }

// repeatable reports whether it comes to the same when it is carried out twice.
func (k *call) repeatable() bool {
	return k.method == http.MethodGet || k.method == http.MethodDelete || k.key != "" || k.idempotent
}

// do sends a request, again where that is right, and reads the answer into out.
func (c *Client) do(ctx context.Context, k call, out any) error {
	return c.retry(ctx, k, func(body []byte) error { return c.once(ctx, k, body, out) })
}

// retry calls send with the request's body, and again after errors that allow it.
func (c *Client) retry(ctx context.Context, k call, send func(body []byte) error) error {
	var body []byte
	if k.body != nil {
		var err error
		if body, err = json.Marshal(k.body); err != nil {
			return fmt.Errorf("%s %s: %w", k.method, strings.Join(k.path, "/"), err)
		}
	}
	pause := firstPause
	for try := 1; ; try++ {
		err := send(body)
		after, again := c.mayRetry(&k, err)
		if c.failsFast(&k) && c.giveUp != nil && (again || isUnexplainedOutage(err)) {
			if cause := c.giveUp(ctx); cause != nil {
				return cause
			}
		}
		if err == nil || !again || try == maxTries || ctx.Err() != nil {
			return err
		}
		if c.retrying != nil {
			c.retrying(err)
		}
		wait := max(after, pause/2+rand.N(pause/2))
		if c.pause(ctx, wait) != nil {
			return err
		}
		pause = min(2*pause, maxPause)
	}
}

func (c *Client) failsFast(k *call) bool { return k.method == http.MethodGet && c.failFast.Load() }

// isUnexplainedOutage reports whether the control plane has no quorum, and cannot say why.
func isUnexplainedOutage(err error) bool {
	answered, ok := errors.AsType[*Error](err)
	return ok && answered.Health != nil && len(answered.Health.Machines) == 0
}

// mayRetry judges an error: whether the request may be sent again, and after what time
// the server asks for that.
func (c *Client) mayRetry(k *call, err error) (after time.Duration, again bool) {
	var answered *Error
	if errors.As(err, &answered) {
		switch answered.Type {
		case wire.ProblemBusy, wire.ProblemTooMany:
			return answered.RetryAfter, true
		case wire.ProblemUnavailable:
			if answered.Health != nil && c.failsFast(k) {
				return 0, false
			}
			return answered.RetryAfter, k.repeatable()
		}
		return 0, false
	}
	var dial *net.OpError
	if errors.As(err, &dial) && dial.Op == "dial" {
		return 0, true // it never left
	}
	var broken *url.Error
	if !errors.As(err, &broken) || untrusted(err) {
		return 0, false
	}
	return 0, k.repeatable()
}

// untrusted tells errors that stay the same however often one tries.
func untrusted(err error) bool {
	var verify *tls.CertificateVerificationError
	var alert tls.AlertError
	var plain tls.RecordHeaderError
	return errors.As(err, &verify) || errors.As(err, &alert) || errors.As(err, &plain)
}

// once is one try.
func (c *Client) once(ctx context.Context, k call, body []byte, out any) error {
	ctx, cancel := context.WithTimeout(ctx, tryTimeout)
	defer cancel()
	answer, err := c.send(ctx, k, body)
	if err != nil {
		return err
	}
	defer answer.Close()
	b, err := io.ReadAll(io.LimitReader(answer, maxAnswer))
	if err != nil {
		return &url.Error{Op: k.method, URL: c.url(k).Redacted(), Err: err}
	}
	if out == nil || len(b) == 0 {
		return nil
	}
	if err := json.Unmarshal(b, out); err != nil {
		return fmt.Errorf("%s %s: this client version cannot parse the response: %w", k.method, c.url(k).Redacted(), err)
	}
	return nil
}

func (c *Client) url(k call) *url.URL {
	u := c.base.JoinPath(append([]string{"v1"}, escaped(k.path)...)...)
	u.RawQuery = k.query.Encode()
	return u
}

// send sends a request once, and returns the body of a successful response.
func (c *Client) send(ctx context.Context, k call, body []byte) (io.ReadCloser, error) {
	u := c.url(k)
	req, err := http.NewRequestWithContext(ctx, k.method, u.String(), bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", k.method, u.Redacted(), err)
	}
	token, err := c.token(ctx)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+string(token))
	req.Header.Set("Accept", "application/json")
	if c.both {
		req.Header.Set(wire.BothRegionsHeader, "true")
	}
	if c.failsFast(&k) {
		req.Header.Set(wire.FailFastHeader, "true")
	}
	if c.agent != "" {
		req.Header.Set("User-Agent", c.agent)
	}
	if k.body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	if k.key != "" {
		req.Header.Set(wire.IdempotencyKey, k.key)
	}
	if k.version != 0 {
		req.Header.Set("If-Match", strconv.Quote(strconv.FormatInt(k.version, 10)))
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode >= 200 && resp.StatusCode <= 299 {
		c.failFast.Store(false) // what follows may be a wait, which outlasts an outage
		if message := resp.Header.Get(wire.WarningHeader); message != "" && c.warn != nil {
			c.warn(ctx, message)
		}
		return resp.Body, nil
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	if err != nil {
		return nil, &url.Error{Op: k.method, URL: u.Redacted(), Err: err}
	}
	return nil, readError(k, resp, b)
}

func escaped(path []string) []string {
	out := make([]string, len(path))
	for i, p := range path {
		out[i] = url.PathEscape(p)
	}
	return out
}

// readError makes the error of an answer that says that something is wrong.
func readError(k call, resp *http.Response, body []byte) error {
	e := &Error{Request: k.String()}
	kind, _, err := mime.ParseMediaType(resp.Header.Get("Content-Type"))
	if err != nil || kind != "application/problem+json" || json.Unmarshal(body, &e.Problem) != nil {
		e.Problem = wire.Problem{Title: http.StatusText(resp.StatusCode), Status: resp.StatusCode,
			Detail: fmt.Sprintf("the server that responded with %s is not the Redoubt API", resp.Status)}
	}
	if s, err := strconv.Atoi(resp.Header.Get("Retry-After")); err == nil && s > 0 {
		e.RetryAfter = time.Duration(s) * time.Second
	}
	return classify(e)
}

// classify wraps an error in the type that says more about it, if there is one.
func classify(e *Error) error {
	switch e.Type {
	case wire.ProblemNotFound:
		return &NotFoundError{e}
	case wire.ProblemVersion:
		return &ConflictError{Err: e, Version: e.Problem.Version}
	case wire.ProblemInvalid:
		return &InvalidError{Err: e, Fields: e.Errors}
	}
	return e
}
