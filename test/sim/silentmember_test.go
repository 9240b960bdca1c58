package sim

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// silentMember lets one watch go to an etcd member whose machine is lost.
type silentMember struct {
	clientv3.Watcher
	suffix  string // of the watched key
	created bool   // the member was lost only after it had created the watch
	armed   atomic.Bool
}

func (m *silentMember) Watch(ctx context.Context, key string, opts ...clientv3.OpOption) clientv3.WatchChan {
	if !strings.HasSuffix(key, m.suffix) || !m.armed.Swap(false) {
		return m.Watcher.Watch(ctx, key, opts...)
	}
	if !m.created {
		<-ctx.Done()
	}
	ch := make(chan clientv3.WatchResponse)
	context.AfterFunc(ctx, func() { close(ch) })
	return ch
}

// A replica that misses the primary's renewals starts a new watch, which may go to the member that was lost with it.
func TestFailoverDoesNotWaitForASilentEtcdMember(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var members []*silentMember
		s := Start(t, Options{Nodes: 2, Configure: func(c *node.Config) {
			m := &silentMember{Watcher: c.Etcd.Watcher, suffix: "/shards/0000/"}
			c.Etcd.Watcher, members = m, append(members, m)
		}})
		time.Sleep(lease)
		old, epoch := primary(t, s, 0)
		for _, m := range members {
			m.armed.Store(true)
		}
		old.Kill()
		killed := time.Now()
		if primary(t, s, epoch); time.Since(killed) > 2*lease {
			t.Errorf("the failover took %v", time.Since(killed))
		}
	})
}

func TestRelayLearnsOfAFailoverDespiteASilentEtcdMember(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := Start(t, Options{Nodes: 2})
		relay := s.Process("relay", Cluster)
		m := &silentMember{Watcher: relay.Etcd.Watcher, suffix: "/leader", created: true}
		m.armed.Store(true)
		relay.Etcd.Watcher = m
		var known atomic.Pointer[etcdfence.Leader]
		go etcdfence.Open(relay.Etcd, Cluster, 0, etcdfence.Options{}).WatchLeader(t.Context(), known.Store)
		time.Sleep(lease)

		old, epoch := primary(t, s, 0)
		old.Kill()
		next, _ := primary(t, s, epoch)
		time.Sleep(settle)
		if l := known.Load(); l == nil || l.NodeID != next.ID {
			t.Errorf("%s is the primary, but the relay knows %+v", next.ID, l)
		}
	})
}

// fadingMember stops the events of the watches that are open at a call of lose. Later watches go to another member.
type fadingMember struct {
	clientv3.Watcher
	suffix string // of the keys that are watched at this member
	losses atomic.Int32
}

func (m *fadingMember) lose() { m.losses.Add(1) }

func (m *fadingMember) Watch(ctx context.Context, key string, opts ...clientv3.OpOption) clientv3.WatchChan {
	in, out, before := m.Watcher.Watch(ctx, key, opts...), make(chan clientv3.WatchResponse), m.losses.Load()
	go func() {
		defer close(out)
		for resp := range in {
			if m.losses.Load() == before || !strings.HasSuffix(key, m.suffix) {
				select {
				case out <- resp:
				case <-ctx.Done():
				}
			}
		}
	}()
	return out
}

// An agent signs for a dead primary, so the renewals do not pause for long enough to reveal a silent member.
func TestRelayLearnsOfAQuickFailoverDespiteASilentEtcdMember(t *testing.T) {
	for name, c := range map[string]struct {
		suffix string
		nodes  int
		vacant bool // the member is lost between the two terms
		within time.Duration
	}{
		"the leader's watch":          {"/leader", 2, false, lease / 4},
		"both watches":                {"", 2, false, lease},
		"both watches, between terms": {"", 1, true, lease},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				s := Start(t, Options{Nodes: c.nodes})
				old, epoch := primary(t, s, 0)
				relay := s.Process("relay", Cluster)
				m := &fadingMember{Watcher: relay.Etcd.Watcher, suffix: c.suffix}
				relay.Etcd.Watcher = m
				var known atomic.Pointer[etcdfence.Leader]
				go etcdfence.Open(relay.Etcd, Cluster, 0, etcdfence.Options{}).WatchLeader(t.Context(), known.Store)
				time.Sleep(lease)

				if !c.vacant {
					m.lose()
				}
				old.Kill()
				if err := s.Fence.RevokeLeader(t.Context(), old.ID); err != nil {
					t.Fatal(err)
				}
				if c.vacant {
					time.Sleep(lease / 20)
					m.lose()
					old.Start()
				}
				_, epoch = primary(t, s, epoch)
				elected := time.Now()
				for l := known.Load(); (l == nil || l.Epoch != epoch) && time.Since(elected) < time.Minute; l = known.Load() {
					time.Sleep(10 * time.Millisecond)
				}
				lag := time.Since(elected)
				if t.Logf("the relay lags by %v", lag); lag > c.within {
					t.Errorf("want at most %v", c.within)
				}
			})
		})
	}
}
