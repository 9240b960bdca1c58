// Package lookup connects to host names while a name server is slow or silent.
//
// The system's resolver waits 5 s for a silent name server before it asks the next, for every lookup and every search
// domain. That is longer than most of our time limits, so a lookup that ran under one of them would never finish. Here
// only the resolver's own settings limit a lookup.
package lookup

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"sync"
	"time"
)

const (
	// promptly is how long a caller waits for a lookup before it takes the last answer.
	promptly = 100 * time.Millisecond
	// keepFor is how long an answer may stand in for a slow lookup.
	keepFor = time.Minute
)

// Resolver looks up names on behalf of callers that may give up first. The lookup continues, and its answer serves their
// next attempt. A prompt lookup always wins over an earlier answer, so a changed record takes effect at once.
//
// It owns a goroutine for each name that is being looked up, which ends at the time limit of the system's resolver.
type Resolver struct {
	lookup func(ctx context.Context, host string) ([]string, error)

	mu      sync.Mutex
	pending map[string]*query
	answers map[string]*query // the last success of each name
}

// query is one lookup. Its other fields are set before done is closed.
type query struct {
	done      chan struct{}
	addresses []string
	err       error
	ended     time.Time
}

func (q *query) expired() bool { return time.Since(q.ended) > keepFor }

// System is the Resolver of this process.
var System = NewResolver(net.DefaultResolver.LookupHost)

// NewResolver returns a Resolver that calls lookup, which is as net.Resolver.LookupHost.
func NewResolver(lookup func(ctx context.Context, host string) ([]string, error)) *Resolver {
	return &Resolver{lookup: lookup, pending: map[string]*query{}, answers: map[string]*query{}}
}

// LookupHost is as net.Resolver.LookupHost. The caller must not change the result.
func (r *Resolver) LookupHost(ctx context.Context, host string) ([]string, error) {
	if isAddress(host) {
		return []string{host}, nil
	}
	q, last := r.start(host)
	var late <-chan time.Time
	if last != nil {
		late = time.After(promptly)
	}

	select {
	case <-q.done:
		return q.addresses, q.err
	case <-late:
		return last.addresses, nil
	case <-ctx.Done():
		return nil, &net.DNSError{Name: host, Err: "no answer from the name servers yet", UnwrapErr: ctx.Err(), IsTimeout: true, IsTemporary: true}
	}
}

// start returns the pending lookup of a name, and its last answer unless that has expired.
func (r *Resolver) start(host string) (q, last *query) {
	r.mu.Lock()
	defer r.mu.Unlock()
	q = r.pending[host]
	if q == nil {
		q = &query{done: make(chan struct{})}
		r.pending[host] = q
		go r.run(q, host)
	}
	last = r.answers[host]
	if last == nil || last.expired() {
		return q, nil
	}
	return q, last
}

func (r *Resolver) run(q *query, host string) {
	defer close(q.done)
	q.addresses, q.err = r.lookup(context.Background(), host)
	q.ended = time.Now()

	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.pending, host)
	maps.DeleteFunc(r.answers, func(_ string, a *query) bool { return a.expired() })
	failure, _ := errors.AsType[*net.DNSError](q.err)
	switch {
	case q.err == nil:
		r.answers[host] = q
	case failure != nil && failure.IsNotFound:
		delete(r.answers, host)
	}
}

// AwaitAny waits until one of the hosts has an address, all lookups have failed, or ctx ends. A time limit that starts
// afterwards is not used up by the lookup of a Dialer.
func (r *Resolver) AwaitAny(ctx context.Context, hosts []string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var all sync.WaitGroup
	for _, host := range hosts {
		all.Go(func() {
			if _, err := r.LookupHost(ctx, host); err == nil {
				cancel()
			}
		})
	}
	all.Wait()
}

// isAddress reports whether a host needs no lookup. The empty one is the local system.
func isAddress(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil || host == ""
}
