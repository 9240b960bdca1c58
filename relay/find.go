package relay

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/redoubtdb/redoubt/etcdfence"
)

// errNobody: there was no node to reach for as long as a client was willing to wait.
var errNobody = errors.New("relay: the shard has no primary")

// Shard is who is who in a shard, as far as this process knows, for those who look for a node.
type Shard struct {
	leader atomic.Pointer[etcdfence.Leader]
	next   atomic.Uint32 // of replicas, for readers

	mu      sync.Mutex
	changed chan struct{} // closed by Wake; nil: nobody waits
}

// Leader is nil when nobody leads.
func (s *Shard) Leader() *etcdfence.Leader { return s.leader.Load() }

// Led notes who leads.
func (s *Shard) Led(l *etcdfence.Leader) {
	s.leader.Store(l)
	s.Wake()
}

// Wake makes those who wait look again.
func (s *Shard) Wake() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

// change is closed when there is reason to look again.
func (s *Shard) change() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	return s.changed
}

// Until waits until something is so, which is asked again whenever there is reason to look.
func (s *Shard) Until(ctx context.Context, so func() bool) error {
	for {
		change := s.change()
		if so() {
			return nil
		}
		select {
		case <-change:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Primary waits for a primary that takes clients of this process: this very node when here says
// so, or one of the nodes that are known at the time.
func (s *Shard) Primary(ctx context.Context, here func() bool, nodes func() []etcdfence.NodeInfo) (Target, error) {
	var found Target
	err := s.Until(ctx, func() bool {
		if here() {
			found = Target{Here: true}
			return true
		}
		l := s.Leader()
		if l == nil {
			return false
		}
		all := nodes()
		i := slices.IndexFunc(all, func(i etcdfence.NodeInfo) bool { return i.ID == l.NodeID && i.Key != "" })
		if i < 0 {
			return false
		}
		found = Target{Addr: l.Address, Key: all[i].Key, Epoch: l.Epoch, Over: func(ctx context.Context) error {
			return s.Until(ctx, func() bool { now := s.Leader(); return now == nil || now.Epoch != l.Epoch })
		}}
		return true
	})
	if err != nil {
		return Target{}, fmt.Errorf("%w: %w", errNobody, err)
	}
	return found, nil
}

// Replica returns one of the nodes that are replicas, each in turn; false: there is none.
func (s *Shard) Replica(nodes func() []etcdfence.NodeInfo) (Target, bool) {
	var ready []etcdfence.NodeInfo
	for _, i := range nodes() {
		if i.Role == "replica" && i.Key != "" {
			ready = append(ready, i)
		}
	}
	if len(ready) == 0 {
		return Target{}, false
	}
	i := ready[int(s.next.Add(1))%len(ready)]
	return Target{Addr: i.Address, Key: i.Key, Over: func(ctx context.Context) error {
		return s.Until(ctx, func() bool {
			return !slices.ContainsFunc(nodes(), func(now etcdfence.NodeInfo) bool { return now.Key == i.Key })
		})
	}}, true
}
