package tokens

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

// requestEvery bounds how often a node asks for keys. Any client can send a token with an unknown key.
const requestEvery = time.Second

// Requests are the issuers whose keys should be fetched again.
type Requests struct {
	added chan struct{}

	mu  sync.Mutex
	ids map[string]bool
}

func newRequests() Requests {
	return Requests{added: make(chan struct{}, 1), ids: map[string]bool{}}
}

func (r *Requests) add(id string) {
	r.mu.Lock()
	r.ids[id] = true
	r.mu.Unlock()

	select {
	case r.added <- struct{}{}:
	default:
	}
}

func (r *Requests) take() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	ids := slices.Sorted(maps.Keys(r.ids))
	clear(r.ids)
	return ids
}

// Run passes the IDs of issuers to send until ctx ends. A request that fails is not repeated, but the next login makes another.
func (r *Requests) Run(ctx context.Context, send func(ctx context.Context, id string)) {
	for {
		select {
		case <-r.added:
		case <-ctx.Done():
			return
		}
		for _, id := range r.take() {
			send(ctx, id)
		}
		if backoff.Sleep(ctx, requestEvery) != nil {
			return
		}
	}
}
