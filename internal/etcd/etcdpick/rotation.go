package etcdpick

import (
	"context"
	"slices"
	"sync"
)

// Rotation sends a series of requests to one member after the other, including members that are left out. While
// etcd's leader stalls, healthy members time out too, so their record does not tell which one will answer next.
// The zero value is ready.
type Rotation struct {
	mu   sync.Mutex
	last string // address of the latest request; "": there was none
}

type rotationKey struct{}

// With returns a context whose requests belong to the series.
func (r *Rotation) With(ctx context.Context) context.Context {
	return context.WithValue(ctx, rotationKey{}, r)
}

// next picks among sorted addresses. usual picks for the first request.
func (r *Rotation) next(addrs []string, usual func() int) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	at, found := slices.BinarySearch(addrs, r.last)
	switch {
	case r.last == "":
		at = usual()
	case found:
		at++
	}
	at %= len(addrs)
	r.last = addrs[at]
	return at
}
