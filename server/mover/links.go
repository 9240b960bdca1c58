package mover

import (
	"context"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// links follows which voters answer this machine. Other checks use only the links of etcd's leader, so a cut between
// two followers would show only when the leader fails, and takes the quorum with it. The zero value is ready.
type links struct {
	mu     sync.Mutex
	silent map[string]silence // by machine
}

// silence is the time between the first and the latest of some failed requests in a row.
type silence struct{ first, latest time.Time }

// note replaces what is known with the result of one request to each voter.
func (l *links) note(unanswered []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now, next := time.Now(), map[string]silence{}
	for _, name := range unanswered {
		s, known := l.silent[name]
		if !known {
			s.first = now
		}
		s.latest = now
		next[name] = s
	}
	l.silent = next
}

// failing returns for how long each voter has not answered. One missed request does not count.
func (l *links) failing() map[string]time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := map[string]time.Duration{}
	for name, s := range l.silent {
		all[name] = s.latest.Sub(s.first)
	}
	maps.DeleteFunc(all, func(_ string, d time.Duration) bool { return d == 0 })
	return all
}

// glance has the other voters connect once to each address of this machine, and so also tries the links to them.
func (mv *Mover) glance(ctx context.Context, addresses []string) (portFails, linkFails bool) {
	ctx, cancel := context.WithTimeout(ctx, 2*timing.Tick)
	defer cancel()
	voters := slices.DeleteFunc(mv.State().View.With(roster.Voter), func(m roster.Machine) bool { return m.ID == mv.Self.ID || m.Removing })

	var mu sync.Mutex
	var unanswered []string
	var all sync.WaitGroup
	for _, m := range voters {
		all.Go(func() {
			failed, err := peer.Glance.Call(ctx, mv.Peers, m, addresses)
			mu.Lock()
			defer mu.Unlock()
			portFails = portFails || len(failed) > 0
			if err != nil {
				unanswered = append(unanswered, m.Name)
			}
		})
	}
	all.Wait()

	mv.links.note(unanswered)
	return portFails, len(unanswered) > 0
}

// answerGlance handles peer.Glance.
func answerGlance(ctx context.Context, addresses []string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTime)
	defer cancel()
	failed := make([]string, len(addresses))
	var all sync.WaitGroup
	for i, address := range addresses {
		all.Go(func() {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
			if err != nil {
				failed[i] = address
				return
			}
			_ = conn.Close() // nothing was sent
		})
	}
	all.Wait()
	return slices.DeleteFunc(failed, func(address string) bool { return address == "" }), nil
}
