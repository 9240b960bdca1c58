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
	// Each lost trial doubles that interval, up to so many times. A slow trial delays the appends after it.
	trialDoublings = 6
	// winsNeeded is how many trials in a row a member must win to become the favourite.
	winsNeeded = 4
	// After an election, up to earlyTrials are made at once while the favourite is slow. It may have given up the
	// leadership because of its disk, and the usual intervals would then add up to half a minute.
	earlyTrials = 3 * winsNeeded
	slowAnswer  = 100 * time.Millisecond
)

type hurryKey struct{}

// Hurry returns a context whose requests go to the member that answers them soonest. They must be of one
// kind. raftTerm is from etcd's latest response: when it changes, another member may have become the leader.
func Hurry(ctx context.Context, raftTerm uint64) context.Context {
	return context.WithValue(ctx, hurryKey{}, raftTerm)
}

func hurried(ctx context.Context) bool { return ctx.Value(hurryKey{}) != nil }

// quickest finds the member that answers soonest. A trial is compared with the request before it, and
// counts as won or lost by whatever margin: in an average one large entry or slow fsync would outweigh
// a hundred others.
type quickest struct {
	mu        sync.Mutex
	favourite string        // its address
	took      time.Duration // its last request
	raftTerm  uint64
	requests  int            // since the last trial
	trials    int            // counts the members that were tried
	losses    int            // trials lost in a row, up to trialDoublings
	early     int            // what is left of earlyTrials
	wins      map[string]int // of the others
}

// first is the address to begin choosing with, and whether that is a trial.
func (q *quickest) first(ctx context.Context, addrs []string) (at int, trial bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	at = max(0, slices.Index(addrs, q.favourite))
	if raftTerm, _ := ctx.Value(hurryKey{}).(uint64); raftTerm != q.raftTerm {
		q.raftTerm, q.losses, q.early = raftTerm, 0, earlyTrials
	}
	early := q.early > 0 && q.took >= slowAnswer
	if q.requests++; !early && q.requests < trialEvery<<q.losses || len(addrs) == 1 {
		return at, false
	}
	if q.early--; !early {
		q.early = 0 // a slow answer long after the election is just a slow fsync
	}
	if q.requests = 0; len(q.wins) == 0 { // a member that has won is tried again
		q.trials++
	}
	return (at + 1 + q.trials%(len(addrs)-1)) % len(addrs), true
}

// answered takes note of a request that has succeeded.
func (q *quickest) answered(addr string, trial bool, took time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case addr == q.favourite:
		q.took = took
	case trial && took >= q.took:
		clear(q.wins)
		q.losses = min(q.losses+1, trialDoublings)
	case trial && q.wins[addr]+1 < winsNeeded:
		q.wins[addr]++
		q.losses = 0
	default: // it has won, or stood in for a favourite that is gone or left out
		q.favourite, q.took, q.wins, q.losses = addr, took, map[string]int{}, 0
	}
}
