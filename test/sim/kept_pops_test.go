package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

// These tests are about kept writes whose reply is the only copy of what they have removed.

const (
	longOutage    = 10 * time.Second
	clientTimeout = 5 * time.Second
)

// abandon sends requests, separated by "|", during an outage of etcd. Their client gives up, and etcd stays down.
func (s *scene) abandon(requests string) {
	c := commandtest.Dialer{Dial: s.Admin.Network.DialContext, Lifetime: time.Hour}.Talk(s.t, s.primary.Addr)
	s.Etcd.LoseQuorum()
	c.Send(strings.ReplaceAll(requests, "|", "\r\n"))
	time.Sleep(clientTimeout)
	c.Conn.Close()
	time.Sleep(longOutage - clientTimeout)
}

// slowPrimary lets a replica win every election in which the primary has no head start.
func (s *scene) slowPrimary() {
	s.t.Cleanup(s.Fabric.Add(fabric.Rule{From: s.primary.ID, To: memetcd.Host, Delay: 10 * time.Millisecond}))
}

func (s *scene) digest() any {
	s.t.Helper()
	digest, err := s.primary.Do(s.ctx, "DEBUG", "DIGEST")
	s.ok(err)
	return digest
}

func TestAbandonedWriteIsDiscardedIfItsReplyHasData(t *testing.T) {
	for requests, discarded := range map[string]bool{
		"BRPOP list 1":           true,
		"INCR n|LPOP list":       true,
		"SET k new GET":          true,
		"MULTI|GET k|DEL k|EXEC": true,
		`EVAL "return tonumber(redis.call('RPOP', 'list'))" 0`: true,

		"SET k new|RPUSH list 2|GET k":            false,
		"INCR n|LPOP none":                        false,
		"MULTI|INCR n|PING|EXPIRE n 60|EXEC":      false,
		`EVAL "return redis.call('INCR', 'n')" 0`: false,
	} {
		t.Run(requests, func(t *testing.T) {
			inScene(t, func(s *scene) error {
				s.addReplica()
				s.slowPrimary()
				s.must("RPUSH", "list", "1")
				s.must("SET", "k", "old")
				deposed, before := s.primary, s.digest()
				s.abandon(requests)
				s.Etcd.Start()
				returned := time.Now()
				s.awaitNextTerm()
				if took := time.Since(returned); took > 3*time.Second {
					return fmt.Errorf("the shard has a primary only %v after etcd is back", took)
				}
				if unchanged, moved := s.digest() == before, s.primary != deposed; unchanged != discarded || moved != discarded {
					return fmt.Errorf("the data is unchanged: %v, the replica has taken over: %v", unchanged, moved)
				}
				return s.AwaitHealthy(s.ctx)
			})
		})
	}
}

// When a hung etcd continues, it expires the registrations, and the replica may be the last to register again.
func TestAbandonedPopIsDiscardedIfTheReplicaRegistersLate(t *testing.T) {
	inScene(t, func(s *scene) error {
		replica := s.addReplica()
		s.must("RPUSH", "list", "1")
		registration, err := s.Admin.Etcd.Get(s.ctx, "/redoubt/"+Cluster+"/nodes/"+replica.ID)
		s.ok(err)
		s.abandon("LPOP list")

		heal := s.Fabric.Add(fabric.Rule{From: replica.ID, To: memetcd.Host, Effect: fabric.Hold})
		defer time.AfterFunc(4*time.Second, heal).Stop()
		s.Etcd.Start()
		_, err = s.Admin.Etcd.Revoke(s.ctx, clientv3.LeaseID(registration.Kvs[0].Lease))
		s.ok(err)

		s.awaitNextTerm()
		if got, err := s.primary.Do(s.ctx, "LLEN", "list"); got != int64(1) {
			return fmt.Errorf("LLEN on %s: %v, %v", s.primary.ID, got, err)
		}
		return s.AwaitHealthy(s.ctx)
	})
}

// Giving way would leave the shard without a primary, or the deposed one without data.
func TestAbandonedPopIsCommittedIfTheNodeMustLead(t *testing.T) {
	for name, fault := range map[string]func(s *scene, replica *Node){
		"the replica is gone": func(_ *scene, replica *Node) { replica.Kill() },
		"the bucket refuses":  func(s *scene, _ *Node) { s.stopSealing() },
		"the bucket hangs": func(s *scene, _ *Node) {
			s.t.Cleanup(s.Fabric.Add(fabric.Rule{To: mems3.Host, Effect: fabric.Drop}))
		},
		"only the primary has lost the bucket": func(s *scene, _ *Node) {
			s.t.Cleanup(s.Fabric.Add(fabric.Rule{From: s.primary.ID, To: mems3.Host, Effect: fabric.Drop}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			inScene(t, func(s *scene) error {
				replica := s.addReplica()
				s.slowPrimary()
				s.must("RPUSH", "list", "1", "2")
				for i := range 2 {
					s.abandon("LPOP list")
					if i == 0 {
						fault(s, replica)
					}
					s.Etcd.Start()
					returned := time.Now()
					s.awaitSamePrimary()
					if took := time.Since(returned); took > 7*time.Second {
						return fmt.Errorf("the shard has a primary only %v after etcd is back", took)
					}
				}
				if got, err := s.primary.Do(s.ctx, "LLEN", "list"); got != int64(0) {
					return fmt.Errorf("LLEN: %v, %v", got, err)
				}
				return nil
			})
		})
	}
}

// Each worker behind a relay has a pop in flight when etcd stops.
func TestOutageOfEtcdLosesNoJob(t *testing.T) {
	const workers = 20
	for name, c := range map[string]struct {
		outage, timeout time.Duration
		samePrimary     bool
	}{
		"short outage":    {lease + 200*time.Millisecond, clientTimeout, true},
		"workers give up": {longOutage, clientTimeout, false},
		"workers wait":    {25 * time.Second, time.Minute, false},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				f := startForwarding(t, nil)
				f.connect("RPUSH jobs" + strings.Repeat(" job", workers))
				var clients []*commandtest.Talker
				for range workers {
					clients = append(clients, f.connect())
				}

				f.Etcd.LoseQuorum()
				for _, w := range clients {
					w.Send("BRPOP jobs 1")
				}
				time.Sleep(min(c.outage, c.timeout))
				if c.timeout < c.outage {
					for _, w := range clients {
						w.Conn.Close()
					}
					clients = nil
					time.Sleep(c.outage - c.timeout)
				}
				f.Etcd.Start()

				for _, w := range clients {
					if got := w.Reply(); got != "[jobs job]" {
						t.Errorf("a worker got %s", got)
					}
				}
				if err := f.AwaitHealthy(t.Context()); err != nil {
					t.Fatal(err)
				}
				f.connect().Expect([2]string{"LLEN jobs", fmt.Sprint(":", workers-len(clients))})
				if got := f.primary.Is(node.RolePrimary); got != c.samePrimary {
					t.Errorf("the same node leads: %v", got)
				}
			})
		})
	}
}

// The lease outlasts the outage, so every pop that runs is committed.
func TestPopsDoNotRunWhileCommitsAreStalled(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := startForwarding(t, func(c *node.Config) { c.LeaseTTL = time.Minute })
		producer, impatient, patient := f.connect("RPUSH jobs a b"), f.connect(), f.connect()
		heal := f.Fabric.Add(fabric.Rule{From: f.primary.ID, To: memetcd.Host, Effect: fabric.Hold})
		producer.Send("RPUSH jobs c")
		time.Sleep(time.Second)
		impatient.Send("LPOP jobs")
		patient.Send("LPOP jobs")
		time.Sleep(clientTimeout)
		impatient.Conn.Close()
		time.Sleep(time.Second)
		heal()
		if got := fmt.Sprint(producer.Reply(), " ", patient.Reply(), " ", patient.Get("LLEN jobs")); got != ":3 a :2" {
			t.Error(got)
		}
	})
}
