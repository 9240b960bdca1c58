package token

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"

	"github.com/redoubtdb/redoubt/internal/crypto/idtoken/fetch"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
)

// ErrIssuerAway: an ID token cannot be judged now.
var ErrIssuerAway = errors.New("the signing keys of the token's issuer cannot be fetched right now")

const (
	// keysFor is how long an issuer's keys are believed: one that it withdraws ends within that.
	keysFor = 10 * time.Minute
	// askEvery bounds how often an issuer is asked. The library asks for each signature that it
	// does not know, and anybody can send those.
	askEvery = 2 * time.Second
	// maxWaiting for one issuer: one that hangs must leave room for other requests.
	maxWaiting = 32
)

// issuer checks signatures and times of the ID tokens of one issuer.
type issuer struct {
	url     string
	client  *fetch.Client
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
	var pem []byte
	if caFile != "" {
		b, err := os.ReadFile(caFile)
		if err == nil {
			b, err = textfile.Decode(b)
		}
		if err != nil {
			return nil, fmt.Errorf("ca_file: %w", err)
		}
		pem = append([]byte{}, b...) // nil would mean the system's CAs
	}
	client, err := fetch.NewClient(pem)
	if err != nil {
		return nil, fmt.Errorf("ca_file: %s %w", caFile, err)
	}
	return &issuer{url: url, client: client, now: time.Now, waiting: make(chan struct{}, maxWaiting), answers: map[string]answer{}}, nil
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
		a.body, a.err = i.client.Do(r)
		a.at = i.now()
		i.answers[r.URL.String()] = a
	}
	if i.away = a.err; a.err != nil {
		return nil, a.err
	}
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: io.NopCloser(bytes.NewReader(a.body))}, nil
}
