package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

// scene is a primary with several appends in flight, which seals after 20 ms.
type scene struct {
	*Shard
	t       *testing.T
	ctx     context.Context
	primary *Node
	epoch   int64
}

func stage(t *testing.T, scenario func(*scene) error) (damage error) {
	bubble.Test(t, func(t *testing.T) {
		s := &scene{t: t, ctx: t.Context(), Shard: Start(t, Options{Nodes: 1, Log: io.Discard, Configure: func(c *node.Config) {
			c.AppendsInFlight, c.HeadLimit, c.SegmentSize, c.SegmentAge = 4, headLimit, segmentSize, 20*time.Millisecond
		}})}
		s.primary, s.epoch = primary(t, s.Shard, 0)
		s.must("SET", "first", "1")
		time.Sleep(time.Second) // all is sealed
		damage = scenario(s)
	})
	return damage
}

func (s *scene) ok(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *scene) must(command ...any) {
	s.t.Helper()
	_, err := s.primary.Do(s.ctx, command...)
	s.ok(err)
}

// stopSealing keeps later entries in etcd.
func (s *scene) stopSealing() (resume func()) {
	resume = s.Fabric.Add(fabric.Rule{To: mems3.Host, Effect: fabric.Refuse})
	s.t.Cleanup(resume)
	return resume
}

// addReplica returns a second node that has caught up.
func (s *scene) addReplica() *Node {
	n := &Node{ID: "n2", Addr: "127.0.0.1:7002", PrimaryAddr: "127.0.0.1:7102", shard: s.Shard}
	s.Nodes = append(s.Nodes, n)
	n.Start()
	s.ok(s.AwaitHealthy(s.ctx))
	time.Sleep(time.Second) // the nodes learn of each other
	return n
}

// cutFromEtcd applies an effect to the primary's requests.
func (s *scene) cutFromEtcd(e fabric.Effect) (heal func()) {
	return s.Fabric.Add(fabric.Rule{From: s.primary.ID, To: memetcd.Host, Effect: e})
}

func (s *scene) awaitNextTerm() { s.primary, s.epoch = primary(s.t, s.Shard, s.epoch) }

// unanswered sends a command whose reply must not arrive in time.
func (s *scene) unanswered(command ...any) {
	s.t.Helper()
	if got, err := s.primary.Do(s.ctx, command...); !errors.Is(err, os.ErrDeadlineExceeded) {
		s.t.Fatalf("%v: got %v, %v, want a timeout", command, got, err)
	}
}

// reads returns a wrong value as damage. A read that fails is a fault of the scene.
func (s *scene) reads(n *Node, key, want string) error {
	s.t.Helper()
	got, err := n.Do(s.ctx, "GET", key)
	s.ok(err)
	if got != want {
		return fmt.Errorf("%s has %s = %v, want %s", n.ID, key, got, want)
	}
	return nil
}
