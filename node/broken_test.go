//go:build broken

package node

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"go.etcd.io/etcd/server/v3/etcdserver/api/v3client"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/base/broken"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
)

// A write that etcd never sees is acknowledged.
func TestBrokenEarlyReply(t *testing.T) {
	t.Cleanup(broken.Use(broken.EarlyReply))
	n, kv := heldNode(t, nil)
	c := talk(t, n)
	kv.close()
	if got := c.Ask("SET k new"); got != "+OK" {
		t.Fatalf("write: %q", got)
	}
	n.engine.Lock()
	defer n.engine.Unlock()
	if p := n.leading.Load(); p.Committed() >= n.engine.Executed() {
		t.Fatal("it is committed")
	}
}

// A value is read that is then lost with its term.
func TestBrokenDirtyRead(t *testing.T) {
	t.Cleanup(broken.Use(broken.DirtyRead))
	n, kv := heldNode(t, nil)
	writer, reader := talk(t, n), talk(t, n)
	writer.Ask("SET k old")
	kv.close()
	writer.Send("SET k new")
	writer.Waits(1)
	if got := reader.Ask("GET k") + reader.Line(); got != "$3new" {
		t.Fatalf("read: %q", got)
	}
}

// What was executed and not committed is served in the node's next term.
func TestBrokenKeptDirty(t *testing.T) {
	t.Cleanup(broken.Use(broken.KeptDirty))
	n, kv := heldNode(t, nil)
	writer := talk(t, n)
	writer.Ask("SET k old")
	before := n.engine.Position().Epoch
	kv.close()
	writer.Send("SET k new")
	writer.Waits(1)
	if err := n.shard.RevokeLeader(t.Context(), n.cfg.NodeID); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, 20*time.Second, "the term to end", func(context.Context) error {
		n.engine.Lock()
		defer n.engine.Unlock()
		if p := n.leading.Load(); p != nil && p.term.Epoch() == before {
			return errors.New("not yet")
		}
		return nil
	})
	kv.release()
	waitRole(t, n, RolePrimary)
	again := talk(t, n)
	if got := again.Ask("GET k") + again.Line(); got != "$3new" {
		t.Fatalf("in the next term k is %q", got)
	}
}

// twoNodes are a primary of a shard and a replica, which the primary knows of.
func twoNodes(t *testing.T) (first, second *Node) {
	t.Helper()
	store := testStore(t)
	first = startNode(t, func(c *Config) { c.Store = store })
	cfg := first.cfg
	cfg.NodeID, cfg.AZ, cfg.Metrics = "n2", "b", nil
	second = runNode(t, cfg)
	waitRole(t, second, RoleReplica)
	testenv.Eventually(t, 10*time.Second, "the replica to be known", func(context.Context) error {
		if len(first.replicas()) == 0 {
			return errors.New("no replica")
		}
		return nil
	})
	return first, second
}

// An acknowledged write is gone after a hand-over.
func TestBrokenUnreadTail(t *testing.T) {
	t.Cleanup(broken.Use(broken.UnreadTail))
	first, second := twoNodes(t)
	c := talk(t, first)
	c.Ask("SET k old")
	if got := c.Ask("SET k new"); got != "+OK" {
		t.Fatalf("write: %q", got)
	}
	if err := first.shard.RequestHandover(t.Context(), etcdfence.Handover{}); err != nil {
		t.Fatal(err)
	}
	waitRole(t, second, RolePrimary)
	d := talk(t, second)
	if got := d.Ask("GET k") + d.Line(); got != "$3old" {
		t.Fatalf("the new primary has k = %q", got)
	}
}

// The appends of a deposed primary go through once its link is back, one after the
// other over its successor's; its clients are told that they are committed.
func TestBrokenPlainAppend(t *testing.T) {
	t.Cleanup(broken.Use(broken.PlainAppend))
	cli := v3client.New(member.Server)
	t.Cleanup(func() { cli.Close() })
	kv := &heldKV{KV: cli.KV}
	cli.KV = kv
	cfg := Config{
		Cluster: fmt.Sprintf("c%d", clusters.Add(1)), NodeID: "n1", AZ: "a", Listen: "127.0.0.1:0",
		Etcd: cli, Store: testStore(t), LeaseTTL: 2 * time.Second,
	}
	first := runDoomed(t, cfg)
	waitRole(t, first, RolePrimary)
	cfg.NodeID, cfg.AZ, cfg.Metrics, cfg.Etcd = "n2", "b", nil, etcd
	second := runDoomed(t, cfg)
	waitRole(t, second, RoleReplica)

	inFlight, queued := talk(t, first), talk(t, first)
	kv.close()
	inFlight.Send("SET k late")
	inFlight.Waits(1)
	queued.Send("SET l later")
	queued.Waits(1)
	if err := first.shard.RevokeLeader(t.Context(), "n1"); err != nil {
		t.Fatal(err)
	}
	waitRole(t, second, RolePrimary)
	d := talk(t, second)
	for i := range 3 {
		d.Ask(fmt.Sprintf("SET successor %d", i))
	}
	kv.release()
	if a, b := inFlight.Line(), queued.Line(); a != "+OK" || b != "+OK" {
		t.Fatalf("the late writes: %q, %q", a, b)
	}
	st, err := second.shard.State(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	err = second.shard.ReadHead(t.Context(), 1, st.Tail, func(*wal.Entry, int) error { return nil })
	if !errors.Is(err, wal.ErrChain) && !errors.Is(err, wal.ErrEpoch) {
		t.Fatalf("the log is whole (%v)", err)
	}
}

// runDoomed is runNode for a node that may find its log damaged.
func runDoomed(t *testing.T, cfg Config) *Node {
	t.Helper()
	n, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		t.Logf("node %s ended with %v", cfg.NodeID, <-ended)
		n.Close()
	})
	return n
}
