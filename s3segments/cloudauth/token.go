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
	"time"

	"golang.org/x/oauth2"
)

const (
	fetchTimeout = 30 * time.Second
	// failurePause is how long a failure is repeated to requests that have no token.
	failurePause = time.Second
	// maxAge bounds the time to a renewal, because Azure may overstate the life of a token from its cache.
	maxAge = time.Hour
	// minAge is how long a token is kept in any case, because issuers throttle their clients.
	minAge = 10 * time.Second
)

type fetchFunc func(context.Context) (*oauth2.Token, error)

// bearer is a Credential that sends OAuth tokens. It renews a token in the background, halfway through its life, and
// keeps using it while the issuer fails.
type bearer struct {
	source string
	fetch  fetchFunc

	mu                     sync.Mutex
	value                  string
	failure                error // of the last fetch
	issued, renew, expires time.Time
	fetched                chan struct{} // closed when the running fetch ends; nil without one
}

// bearers shares tokens within the process, which may open a store for each job.
var bearers sync.Map

// sharedBearer returns the process's bearer for an identity, which must include all that fetch depends on.
func sharedBearer(source string, fetch fetchFunc, identity ...string) *bearer {
	b, _ := bearers.LoadOrStore(sha256.Sum256(fmt.Appendln(nil, source, identity)), &bearer{source: source, fetch: fetch})
	return b.(*bearer)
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
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.value != "" && time.Since(b.issued) >= minAge {
		b.value, b.renew = "", time.Time{}
	}
	return true
}

func (b *bearer) token(ctx context.Context) (string, error) {
	for {
		value, fetched, err := b.current()
		if fetched == nil {
			return value, err
		}
		select {
		case <-fetched:
		case <-ctx.Done():
			return "", context.Cause(ctx)
		}
	}
}

// current returns a valid token, or else a fetch to wait for, or else why the last one has failed.
func (b *bearer) current() (string, <-chan struct{}, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	if b.fetched == nil && !now.Before(b.renew) {
		b.fetched = make(chan struct{})
		go b.refresh()
	}
	if b.value != "" && now.Before(b.expires) {
		return b.value, nil, nil
	}
	return "", b.fetched, b.failure
}

// refresh serves all requests, so none of them can cancel it. fetchTimeout ends it.
func (b *bearer) refresh() {
	// Some of the library's requests ignore the context's deadline.
	client := &http.Client{Timeout: fetchTimeout, Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}}
	ctx, cancel := context.WithTimeout(context.WithValue(context.Background(), oauth2.HTTPClient, client), fetchTimeout)
	defer cancel()
	next, err := b.fetch(ctx)

	b.mu.Lock()
	defer b.mu.Unlock()
	switch now := time.Now(); {
	case err == nil:
		life := max(time.Until(next.Expiry), 2*minAge)
		b.value, b.issued, b.renew, b.expires = next.AccessToken, now, now.Add(min(life/2, maxAge)), now.Add(life)
	case b.value != "" && now.Before(b.expires):
		b.renew = now.Add(minAge)
	default:
		b.renew = now.Add(failurePause)
	}
	close(b.fetched)
	b.fetched, b.failure = nil, err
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
