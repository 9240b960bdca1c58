package etcdlist

import (
	"context"
	"sync"
	"time"
)

// fullReadEvery bounds how long a Cache could be wrong after a restore that has left no sign.
const fullReadEvery = 30 * time.Second

// Cache keeps the last listing of each prefix. It is safe for concurrent use, and the zero value is empty.
type Cache struct {
	mu   sync.Mutex
	last map[string]cached
}

type cached struct {
	Listing
	since time.Time // of the full read that it builds on
}

// List returns the current listing of a prefix.
func (c *Cache) List(ctx context.Context, read Reader, prefix string) (_ Listing, err error) {
	c.mu.Lock()
	known := c.last[prefix]
	c.mu.Unlock()
	if time.Since(known.since) >= fullReadEvery {
		known = cached{since: time.Now()}
	}
	known.Listing, _, err = known.Refresh(ctx, read, prefix)

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last == nil {
		c.last = map[string]cached{}
	}
	c.last[prefix] = known // empty after an error
	return known.Listing, err
}
