package token

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"

	"github.com/redoubtdb/redoubt/internal/base/lookup"
	"github.com/redoubtdb/redoubt/internal/base/textfile"
)

// ErrIssuerAway: an ID token cannot be judged now.
var ErrIssuerAway = errors.New("the signing keys of the token's issuer cannot be fetched right now")

const (
	// keysFor is how long an issuer's keys are believed: one that it withdraws ends within that.
	keysFor = 10 * time.Minute
	// askEvery bounds how often an issuer is asked. The library asks for each signature that it
	// does not know, and anybody can send those.
	askEvery = 2 * time.Second
	// stepTimeout bounds the connection, the handshake and the wait for the answer. askTimeout bounds all of a request,
	// and leaves its lookup the time to pass over two silent name servers.
	stepTimeout = 5 * time.Second
	askTimeout  = 3 * stepTimeout
	maxAnswer   = 1 << 20
	// maxWaiting for one issuer: one that hangs must leave room for other requests.
	maxWaiting = 32
)

// issuer checks signatures and times of the ID tokens of one issuer.
type issuer struct {
	url     string
	http    *http.Client
	now     func() time.Time
	waiting chan struct{}

	mu       sync.Mutex
	verifier *oidc.IDTokenVerifier
	since    time.Time

	asking  sync.Mutex
	answers map[string]answer // by URL
	away    error             // of the answer that was used last
}

type answer struct {
	at   time.Time
	body []byte
	err  error
}

func newIssuer(url, caFile string) (*issuer, error) {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.DisableKeepAlives = true // it is seldom asked, and so there is nothing to close
	t.DialContext = lookup.Dialer{Timeout: stepTimeout}.DialContext
	t.TLSHandshakeTimeout, t.ResponseHeaderTimeout = stepTimeout, stepTimeout
	if caFile != "" {
		pem, err := os.ReadFile(caFile)
		if err == nil {
			pem, err = textfile.Decode(pem)
		}
		if err != nil {
			return nil, fmt.Errorf("ca_file: %w", err)
		}
		t.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: x509.NewCertPool()}
		if !t.TLSClientConfig.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("ca_file: %s contains no PEM certificate", caFile)
		}
	}
	return &issuer{
		url: url, http: &http.Client{Transport: onlyTLS{t}, Timeout: askTimeout}, now: time.Now,
		waiting: make(chan struct{}, maxWaiting), answers: map[string]answer{},
	}, nil
}

// onlyTLS refuses to be led to plain HTTP, by a redirect or by the issuer's own document.
type onlyTLS struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (o onlyTLS) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Scheme != "https" {
		return nil, errors.New("keys are fetched only over https")
	}
	return o.next.RoundTrip(r)
}

func (i *issuer) verify(ctx context.Context, text string) (*oidc.IDToken, error) {
	select {
	case i.waiting <- struct{}{}:
		defer func() { <-i.waiting }()
	default:
		return nil, fmt.Errorf("%w: too many requests are waiting for %s", ErrIssuerAway, i.url)
	}
	v, err := i.current()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrIssuerAway, err)
	}
	t, err := v.Verify(ctx, text)
	if err == nil {
		return t, nil
	}
	if expired, ok := errors.AsType[*oidc.TokenExpiredError](err); ok {
		return nil, &InvalidError{"the ID token expired at " + expired.Expiry.UTC().Format(time.RFC3339) + ": get a new one from its issuer"}
	}
	i.asking.Lock()
	defer i.asking.Unlock()
	if i.away != nil { // the library's error does not tell that from a wrong signature
		return nil, fmt.Errorf("%w: %w", ErrIssuerAway, i.away)
	}
	return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
}

// current is a verifier that has no key for longer than keysFor. Audiences are for identities
// to judge.
func (i *issuer) current() (*oidc.IDTokenVerifier, error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.verifier == nil || i.now().Sub(i.since).Abs() >= keysFor {
		p, err := oidc.NewProvider(oidc.ClientContext(context.Background(), &http.Client{Transport: i}), i.url)
		if err != nil {
			return nil, err
		}
		i.verifier, i.since = p.Verifier(&oidc.Config{SkipClientIDCheck: true, Now: i.now}), i.now()
	}
	return i.verifier, nil
}

// RoundTrip answers the library with what the issuer said within askEvery, or asks it.
func (i *issuer) RoundTrip(r *http.Request) (*http.Response, error) {
	i.asking.Lock()
	defer i.asking.Unlock()
	a := i.answers[r.URL.String()]
	if i.now().Sub(a.at).Abs() >= askEvery {
		a.body, a.err = i.ask(r)
		a.at = i.now()
		i.answers[r.URL.String()] = a
	}
	if i.away = a.err; a.err != nil {
		return nil, a.err
	}
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: io.NopCloser(bytes.NewReader(a.body))}, nil
}

func (i *issuer) ask(r *http.Request) ([]byte, error) {
	resp, err := i.http.Do(r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s responded with %s", r.URL, resp.Status)
	}
	return io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
}
