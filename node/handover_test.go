package node

import (
	"bufio"
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/world"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// simulated starts nodes on an in-memory etcd, S3 and network, under virtual time.
type simulated struct {
	t     *testing.T
	world *world.World
}

func simulate(t *testing.T, test func(*testing.T, simulated)) {
	bubble.Parallel(t)
	bubble.Test(t, func(t *testing.T) { test(t, simulated{t, world.New(t, 1)}) })
}

// config is that of a new process.
func (s simulated) config(id string) Config {
	p := s.world.Process(id, "c")
	return Config{Cluster: "c", NodeID: id, Listen: "127.0.0.1:0", Network: p.Network, Etcd: p.Etcd, Store: p.Store, LeaseTTL: longLease}
}

// start runs n1 and waits until it leads.
func (s simulated) start(change func(*Config)) *Node {
	s.t.Helper()
	cfg := s.config("n1")
	if change != nil {
		change(&cfg)
	}
	n := runNode(s.t, cfg)
	waitRole(s.t, n, RolePrimary)
	return n
}

// ask returns the first line of the reply to a request; "" if the node closes the connection instead.
func (s simulated) ask(n *Node, request string) string {
	s.t.Helper()
	c, err := n.cfg.Network.DialContext(s.t.Context(), "tcp", n.Addr())
	if err != nil {
		s.t.Fatal(err)
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(testenv.Patience))
	io.WriteString(c, request+"\r\n")
	line, err := bufio.NewReader(c).ReadString('\n')
	if err != nil && err != io.EOF {
		s.t.Fatalf("%s: %v", request, err)
	}
	return strings.TrimSpace(line)
}

// heldReply is told whether it may leave.
type heldReply chan bool

func (r heldReply) Release(uint64) { r <- true }
func (r heldReply) Wake()          {}
func (r heldReply) Cut()           { r <- false }

// TestHandoverAnswersWhatWasExecuted: a batch that has been executed when a planned
// hand-over ends the term, and whose goroutine gets to its replies only then, gets
// them out: its writes are committed, and the lease is not let go before.
// It runs in real time, because the node holds the engine's lock while it waits for the batch.
func TestHandoverAnswersWhatWasExecuted(t *testing.T) {
	n1 := startNode(t, func(c *Config) { c.LeaseTTL = 10 * time.Second })
	cfg := n1.cfg
	cfg.NodeID = "n2"
	n2 := runNode(t, cfg)
	waitRole(t, n2, RoleReplica)
	if got := talk(t, n1).Ask("SET k v"); got != "+OK" {
		t.Fatal(got)
	}

	e, p := n1.engine, n1.leading.Load()
	e.Lock()
	b, executed := e.Begin(time.Now()), e.Executed()
	e.Unlock()
	testenv.Eventually(t, beforeExpiry, "the primary to hand over", func(ctx context.Context) error {
		if e.Role() == engine.Replica { // and still with the lease, until the batch is answered
			return nil
		}
		if err := n1.shard.RequestHandover(ctx, etcdfence.Handover{To: "n2"}); err != nil {
			return err
		}
		return errors.New("it does not")
	})
	if !p.term.Valid() {
		t.Error("the lease was let go before the batch's replies were judged")
	}
	if err := b.Judge(); err != nil {
		t.Error(err)
	}
	reply := make(heldReply, 1)
	e.Commits.Hold(b.Generation(), executed, reply)
	b.Answered()
	if !<-reply {
		t.Error("what was executed and committed is not answered")
	}
	waitRole(t, n2, RolePrimary)
}

// TestHandoverWaitsForReplica: a primary that is asked to hand over to a node which it does
// not know of yet does so when that has come.
func TestHandoverWaitsForReplica(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		n1 := s.start(nil)
		if err := n1.shard.RequestHandover(t.Context(), etcdfence.Handover{To: "n2"}); err != nil {
			t.Fatal(err)
		}
		testenv.Eventually(t, testenv.Patience, "the primary to hear of it", func(context.Context) error {
			if n1.request.Load() == nil {
				return errors.New("it has not")
			}
			return nil
		})
		n2 := runNode(t, s.config("n2"))
		waitRole(t, n2, RolePrimary)
		waitRole(t, n1, RoleReplica)
	})
}
