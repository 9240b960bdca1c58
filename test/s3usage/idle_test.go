package s3usage

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	// period is that of the ownership check.
	period = 30 * time.Second
	// relay is how long the news of one node's check may take to reach the others.
	relay = 3 * time.Second
	// untilIdle is ample time for a shard to become idle.
	untilIdle = 4 * time.Minute
)

// startThree returns a primary and two replicas.
func (s *shard) startThree(keys ...string) []*process {
	var nodes []*process
	for i, role := range []node.Role{node.RolePrimary, node.RoleReplica, node.RoleReplica} {
		nodes = append(nodes, s.start(fmt.Sprint("n", i+1), latency{}, keys...))
		nodes[i].awaitRole(role)
	}
	return nodes
}

// sealWrite writes, and waits until that is in a segment.
func sealWrite(primary *process) {
	primary.do("INCR", "k")
	time.Sleep(s3segments.DefaultSegmentAge + time.Second)
}

// within fails unless cond becomes true of all nodes in time.
func (s *shard) within(limit time.Duration, what string, nodes []*process, cond func(*process) bool) {
	s.t.Helper()
	began := time.Now()
	for slices.ContainsFunc(nodes, func(p *process) bool { return !cond(p) }) {
		if time.Since(began) > limit {
			s.t.Fatalf("%s: not within %v", what, limit)
		}
		time.Sleep(time.Second)
	}
	s.t.Logf("%s: after %v", what, time.Since(began).Round(time.Second))
}

// awaitPeriod returns just after the next check, when the one after it is furthest away.
func awaitPeriod() {
	time.Sleep(time.Until(time.Now().Truncate(period).Add(period + 1500*time.Millisecond)))
}

func inOutage(p *process) bool { _, away := p.store.Outage(); return away }

func available(p *process) bool { return !inOutage(p) }

func exited(p *process) bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

// One check every 30 s makes 120 requests an hour. Everything else must fit into a few more.
const idleRequestsPerHour = 138

func (s *shard) countIdleHours() {
	s.t.Helper()
	s.count()
	time.Sleep(time.Hour)
	s.t.Logf("first idle hour: %+v", s.count())
	time.Sleep(time.Hour)
	r := s.count()
	s.t.Logf("second idle hour: %+v", r)
	if r.list+r.get > idleRequestsPerHour {
		s.t.Errorf("that is more than %d requests", idleRequestsPerHour)
	}
}

func TestIdleRequests(t *testing.T) {
	testenv.Exhaustive(t)
	simulate(t, func(t *testing.T, s *shard) {
		nodes := s.startThree()
		for i := range 3 {
			sealWrite(nodes[0])
			s.createSnapshot(fmt.Sprint("s", i), 0, snapshot.Options{})
		}
		sealWrite(nodes[0])
		s.countIdleHours()

		// The rare checks still find what has changed, and follow up on a loss at their usual pace.
		segments, err := s3segments.NewShard(s.store, 0).List(t.Context())
		s.must(err)
		key := segments[len(segments)-1].Key
		body, err := s.store.Get(t.Context(), key)
		s.must(errors.Join(err, s.store.Delete(t.Context(), key)))
		s.within(32*time.Minute, "a lost segment is noticed", nodes[:1], func(p *process) bool { return p.reports("sealed_log:incomplete") })
		s.must(s.store.Put(t.Context(), key, body, s3segments.PutOptions{}))
		s.within(2*time.Minute, "its return is noticed", nodes[:1], func(p *process) bool { return p.reports("sealed_log:ok") })

		// A write ends the idle state.
		before := nodes[0].do("LASTSAVE")
		nodes[0].do("INCR", "k")
		s.createSnapshot("new", 0, snapshot.Options{})
		s.within(period+time.Second, "a snapshot after a write is noticed", nodes, func(p *process) bool { return p.do("LASTSAVE") != before })
	})
}

func TestIdleRequestsWithEncryption(t *testing.T) {
	testenv.Exhaustive(t)
	key := keytest.File(t)
	simulate(t, func(t *testing.T, s *shard) {
		sealWrite(s.startThree(key)[0])
		s.countIdleHours()
	})
}

func TestIdleShardNoticesOutages(t *testing.T) {
	simulate(t, func(t *testing.T, s *shard) {
		nodes := s.startThree()
		outage := func(of string, limit time.Duration, affected []*process) {
			time.Sleep(untilIdle)
			awaitPeriod()
			restore := s.Fabric.Add(fabric.Rule{From: of, To: mems3.Host, Effect: fabric.Refuse})
			s.within(limit, fmt.Sprintf("an outage for %d of the nodes is noticed", len(affected)), affected, inOutage)
			awaitPeriod()
			time.Sleep(10 * time.Second) // the check's retries are over
			restore()
			s.within(period, "its end is noticed", affected, available)
		}
		for i, p := range nodes {
			outage("", period+relay, nodes)
			outage(p.id, time.Duration(len(nodes))*period, nodes[i:i+1])
		}
	})
}

func TestIdleShardNoticesANewOwner(t *testing.T) {
	for name, etcd := range map[string]fabric.Effect{"with etcd": fabric.Pass, "without etcd": fabric.Refuse} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *shard) {
				nodes := s.startThree()
				time.Sleep(untilIdle)
				defer s.Fabric.Add(fabric.Between("", memetcd.Host, etcd)...)()
				awaitPeriod()
				objects := s3segments.NewShard(s.store, 0)
				s.must(objects.PutOwner(t.Context(), objects.NewOwner("other", 2)))
				const shutdown = 15 * time.Second // without etcd
				s.within(period+relay+shutdown, "the replicas exit", nodes[1:], exited)
				s.within(relay, "the primary steps down", nodes[:1], func(p *process) bool { return p.Role() != node.RolePrimary })
				s.within(2*leaseTTL, "it exits, having tried to end its term in etcd", nodes[:1], exited)
				for _, p := range nodes {
					if !errors.Is(p.err, s3segments.ErrNotOwner) {
						t.Errorf("%s exits with %v", p.id, p.err)
					}
				}
			})
		})
	}
}
