package etcdpick

import (
	"context"
	"slices"
	"sync"
	"time"
)

const (
	// trialEvery: one in so many hurried requests tries another member than the favourite.
	trialEvery = 16
	// winsNeeded is how many trials in a row a member must win to become the favourite.
	winsNeeded = 4
)

type hurryKey struct{}

// Hurry returns a context whose requests go to the member that answers them soonest. They are
// to be of one kind, and to come one after the other.
func Hurry(ctx context.Context) context.Context { return context.WithValue(ctx, hurryKey{}, true) }

func hurried(ctx context.Context) bool { return ctx.Value(hurryKey{}) != nil }

// quickest finds the member that answers soonest. A trial is compared with the request before it, and
// counts as won or lost by whatever margin: in an average one large entry or slow fsync would outweigh
// a hundred others.
type quickest struct {
	mu        sync.Mutex
	favourite string        // its address
	took      time.Duration // its last request
	requests  int
	wins      map[string]int // of the others
}

// first is the address to begin choosing with, and whether that is a trial.
func (q *quickest) first(addrs []string) (at int, trial bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	at = max(0, slices.Index(addrs, q.favourite))
	if q.requests++; q.requests%trialEvery != 0 || len(addrs) == 1 {
		return at, false
	}
	return (at + 1 + q.requests/trialEvery%(len(addrs)-1)) % len(addrs), true
}

// answered takes note of a request that has succeeded.
func (q *quickest) answered(addr string, trial bool, took time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case addr == q.favourite:
		q.took = took
	case trial && took >= q.took:
		delete(q.wins, addr)
	case trial && q.wins[addr]+1 < winsNeeded:
		q.wins[addr]++
	default: // it has won, or stood in for a favourite that is gone or left out
		q.favourite, q.took, q.wins = addr, took, map[string]int{}
	}
}
