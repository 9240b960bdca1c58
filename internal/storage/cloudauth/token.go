package cloudauth

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/oauth2"
)

const (
	// fetchTimeout leaves a request the time to proceed with the previous token.
	fetchTimeout = 5 * time.Second
	// minAge is how long a token is kept in any case, because issuers throttle their clients.
	minAge = 10 * time.Second
)

type fetchFunc func(context.Context) (*oauth2.Token, error)

// bearer is a Credential that sends OAuth tokens. It renews a token halfway through its life, and keeps using it while
// the issuer fails.
type bearer struct {
	source   string
	fetch    fetchFunc
	fetching chan struct{} // a lock for which a request can stop waiting
	current  atomic.Pointer[token]
}

type token struct {
	value                 string
	asked, renew, expires time.Time
}

// bearers shares tokens within the process, which may open a store for each job.
var bearers sync.Map

// sharedBearer returns the process's bearer for an identity, which must include all that fetch depends on.
func sharedBearer(source string, fetch fetchFunc, identity ...string) *bearer {
	b, _ := bearers.LoadOrStore(sha256.Sum256(fmt.Appendln(nil, source, identity)), newBearer(source, fetch))
	return b.(*bearer)
}

func newBearer(source string, fetch fetchFunc) *bearer {
	b := &bearer{source: source, fetch: fetch, fetching: make(chan struct{}, 1)}
	b.current.Store(&token{})
	return b
}

func (b *bearer) Source() string { return b.source }

func (b *bearer) Authorize(r *http.Request) error {
	value, err := b.token(r.Context())
	if err != nil {
		return fmt.Errorf("%w for %s: %s", ErrNoToken, b.source, strings.Join(strings.Fields(err.Error()), " "))
	}
	r.Header.Set("Authorization", "Bearer "+value)
	return nil
}

func (b *bearer) Rejected() bool {
	if t := b.current.Load(); time.Since(t.asked) >= minAge {
		b.current.CompareAndSwap(t, &token{})
	}
	return true
}

func (b *bearer) token(ctx context.Context) (string, error) {
	if t, now := b.current.Load(), time.Now(); now.Before(t.renew) || now.Before(t.expires) && len(b.fetching) > 0 {
		return t.value, nil
	}
	select {
	case b.fetching <- struct{}{}:
		defer func() { <-b.fetching }()
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
	t := *b.current.Load()
	if time.Now().Before(t.renew) {
		return t.value, nil
	}
	// Some of the library's requests ignore the context's deadline.
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, oauth2.HTTPClient, &http.Client{Timeout: fetchTimeout}), fetchTimeout)
	defer cancel()
	switch next, err := b.fetch(ctx); {
	case err == nil:
		now, life := time.Now(), max(time.Until(next.Expiry), 2*minAge)
		t = token{next.AccessToken, now, now.Add(life / 2), now.Add(life)}
	case time.Now().Before(t.expires):
		t.renew = time.Now().Add(minAge)
	default:
		return "", err
	}
	b.current.Store(&t)
	return t.value, nil
}

// metadataHost is where both clouds serve a machine's metadata.
const metadataHost = "169.254.169.254"

// machineIdentity gets tokens from the metadata service, and never through a proxy.
func machineIdentity(source, address string, header http.Header) *bearer {
	return sharedBearer(source, func(ctx context.Context) (*oauth2.Token, error) {
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
		if err != nil {
			return nil, err
		}
		r.Header = header
		resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
		if err != nil {
			return nil, err
		}
		defer resp.Body.Close() // only read from
		body, err := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
		if err != nil {
			return nil, err
		}
		if resp.StatusCode != http.StatusOK {
			return nil, fmt.Errorf("the metadata service answers %s: %.200s", resp.Status, body)
		}
		var answer struct {
			Token   string      `json:"access_token"`
			Seconds json.Number `json:"expires_in"` // Azure quotes it
		}
		if json.Unmarshal(body, &answer) != nil || answer.Token == "" {
			return nil, errors.New("the response of the metadata service has no token")
		}
		seconds, _ := answer.Seconds.Int64() // without it, the token is renewed soon
		return &oauth2.Token{AccessToken: answer.Token, Expiry: time.Now().Add(time.Duration(seconds) * time.Second)}, nil
	}, address)
}
