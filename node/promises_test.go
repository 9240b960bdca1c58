package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3client"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
)

// heldKV is etcd as seen through a link that can be held: transactions that put
// log entries then wait, in the order of arrival, until release.
type heldKV struct {
	clientv3.KV
	mu   sync.Mutex
	hold chan struct{} // nil: open
}

func (k *heldKV) close() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.hold = make(chan struct{})
}

func (k *heldKV) release() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.hold != nil {
		close(k.hold)
		k.hold = nil
	}
}

func (k *heldKV) Do(ctx context.Context, op clientv3.Op) (clientv3.OpResponse, error) {
	if err := k.wait(ctx, op); err != nil {
		return clientv3.OpResponse{}, err
	}
	return k.KV.Do(ctx, op)
}

func (k *heldKV) wait(ctx context.Context, op clientv3.Op) error {
	_, then, _ := op.Txn()
	for _, o := range then {
		if !o.IsPut() || !strings.Contains(string(o.KeyBytes()), "/log/") {
			continue
		}
		k.mu.Lock()
		hold := k.hold
		k.mu.Unlock()
		if hold == nil {
			return nil
		}
		select {
		case <-hold:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// heldNode is a primary whose appends can be held.
func heldNode(t *testing.T, change func(*Config)) (*Node, *heldKV) {
	t.Helper()
	cli := v3client.New(member.Server)
	t.Cleanup(func() { cli.Close() })
	kv := &heldKV{KV: cli.KV}
	cli.KV = kv
	n := startNode(t, func(c *Config) {
		c.Etcd = cli
		c.LeaseTTL = 10 * time.Second
		if change != nil {
			change(c)
		}
	})
	t.Cleanup(kv.release)
	return n, kv
}

// Invariant 10: when the term ends before the commit, waiting clients are closed, and the write is not served
// until the next term has committed it.
func TestUncommittedWritesAreHiddenAfterTheTerm(t *testing.T) {
	t.Parallel()
	n, kv := heldNode(t, nil)
	writer, reader := talk(t, n), talk(t, n)
	writer.Ask("SET k old")
	before, data := n.engine.Position().Epoch, n.engine.DataID.Load()
	kv.close()
	writer.Send("SET k new")
	writer.Waits(1)
	reader.Send("GET k")
	reader.Waits(1)
	if err := n.shard.RevokeLeader(t.Context(), n.cfg.NodeID); err != nil {
		t.Fatal(err)
	}
	// Appends stay held, the next epoch's opening entry too: it is the end of
	// the term that cuts them, not the beginning of another.
	for name, c := range map[string]*commandtest.Talker{"writer": writer, "reader": reader} {
		if got, err := c.R.ReadString('\n'); !errors.Is(err, io.EOF) {
			t.Fatalf("the %s of an uncommitted value got %q, %v", name, got, err)
		}
	}
	late := talk(t, n)
	if got := late.Ask("READONLY") + late.Ask("GET k"); !strings.HasPrefix(got, "+OK-LOADING") {
		t.Fatalf("between the terms, a read got %q", got)
	}
	kv.release()
	testenv.Eventually(t, beforeExpiry, "a new term", func(context.Context) error {
		n.engine.Lock()
		defer n.engine.Unlock()
		if p := n.leading.Load(); p == nil || p.term.Epoch() <= before {
			return errors.New("not yet")
		}
		return nil
	})
	again := talk(t, n)
	if got := again.Ask("GET k") + again.Line(); got != "$3new" {
		t.Fatalf("after the new epoch k is %q", got)
	}
	if n.engine.DataID.Load() != data {
		t.Fatal("the node has reloaded")
	}
}

// Invariants 4 and 5: after a planned hand-over the other node has everything,
// its epoch's opening entry is in the log, and both hold the same data.
func TestHandover(t *testing.T) {
	t.Parallel()
	store := testStore(t)
	first := startNode(t, func(c *Config) { c.Store = store })
	cfg := first.cfg
	cfg.NodeID, cfg.AZ, cfg.Metrics = "n2", "b", nil
	second := runNode(t, cfg)
	waitRole(t, second, RoleReplica)
	c := talk(t, first)
	for i := range 100 {
		c.Ask(fmt.Sprintf("SET k%d %d", i, i))
	}
	testenv.Eventually(t, testenv.Patience, "the replica to be known", func(context.Context) error {
		if len(first.replicas()) == 0 {
			return errors.New("no replica")
		}
		return nil
	})
	// A replica that has everything has no lag, however long ago it said so.
	testenv.Eventually(t, testenv.Patience, "the replica to have everything", func(context.Context) error {
		peer := talk(t, first)
		peer.Send("INFO replication\r\nQUIT")
		text, err := io.ReadAll(peer.R)
		if err != nil || !strings.Contains(string(text), ",lag=0,") || !strings.Contains(string(text), "behind_entries=0") {
			return fmt.Errorf("%s, %v", text, err)
		}
		return nil
	})
	if err := first.shard.RequestHandover(t.Context(), etcdfence.Handover{}); err != nil {
		t.Fatal(err)
	}
	waitRole(t, second, RolePrimary)
	waitRole(t, first, RoleReplica)
	if got := c.Ask("SET k0 x"); got != "-"+string(engine.ErrReadOnly) {
		t.Fatalf("the old primary answers a write with %q", got)
	}
	d := talk(t, second)
	if got := d.Ask("GET k99") + d.Line(); got != "$299" {
		t.Fatalf("the new primary has k99 = %q", got)
	}
	d.Ask("SET after 1")
	seq := second.engine.Position().Seq
	opened := false
	err := second.shard.ReadHead(t.Context(), seq, seq, func(e *wal.Entry, _ int) error {
		opened = e.Kind == wal.KindEpochOpened && string(e.Payload) == "n2"
		return nil
	})
	if err != nil || !opened {
		t.Fatalf("entry %d does not open n2's epoch (%v)", seq, err)
	}
	testenv.Eventually(t, testenv.Patience, "both to hold the same", func(context.Context) error {
		first.engine.Lock()
		a := first.engine.Keyspace().Digest()
		first.engine.Unlock()
		second.engine.Lock()
		b := second.engine.Keyspace().Digest()
		second.engine.Unlock()
		if a != b {
			return fmt.Errorf("%v and %v", a, b)
		}
		return nil
	})
}

// The data comes back from object storage and etcd alone, and the expiry of keys
// is in the log.
func TestRestartAndExpiry(t *testing.T) {
	t.Parallel()
	store := testStore(t)
	sealEarly := func(c *Config) { c.Store, c.SegmentSize, c.SegmentAge = store, 4096, 50*time.Millisecond }
	first := startNode(t, sealEarly)
	c := talk(t, first)
	c.Ask("SET gone 1 PX 1")
	for i := range 200 {
		c.Ask(fmt.Sprintf("SET k%d %s", i, strings.Repeat("x", 100)))
	}
	testenv.Eventually(t, testenv.Patience, "sealing and active expiry", func(context.Context) error {
		first.engine.Lock()
		defer first.engine.Unlock()
		if n := first.engine.Keyspace().Len(); n != 200 {
			return fmt.Errorf("%d keys", n)
		}
		if s := first.leading.Load().sealedSeq(); s < 200 {
			return fmt.Errorf("sealed up to %d", s)
		}
		return nil
	})
	cfg := first.cfg
	cfg.NodeID, cfg.Metrics = "n2", nil
	second := runNode(t, cfg)
	waitRole(t, second, RoleReplica)
	first.engine.Lock()
	want := first.engine.Keyspace().Digest()
	first.engine.Unlock()
	second.engine.Lock()
	got := second.engine.Keyspace().Digest()
	second.engine.Unlock()
	if got != want {
		t.Fatalf("from segments and head: digest %v, the primary's is %v", got, want)
	}
}

// A shard that etcd has forgotten is not begun anew over its own data.
func TestForgottenShardIsRefused(t *testing.T) {
	t.Parallel()
	store := testStore(t)
	n := startNode(t, func(c *Config) { c.Store, c.SegmentSize, c.SegmentAge = store, 4096, 50*time.Millisecond })
	c := talk(t, n)
	c.Ask("SET k v")
	testenv.Eventually(t, testenv.Patience, "a segment", func(context.Context) error {
		infos, err := n.segments.List(t.Context())
		if err == nil && len(infos) == 0 {
			err = errors.New("none")
		}
		return err
	})
	cfg := n.cfg
	cfg.Cluster, cfg.Metrics = "another", nil
	cfg.Listen = "127.0.0.1:0"
	forgotten, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer forgotten.Close()
	if err := forgotten.Run(t.Context()); !errors.Is(err, snapshot.ErrDataLeft) {
		t.Fatalf("got %v", err)
	}
}

func TestRequirePass(t *testing.T) {
	t.Parallel()
	n := startNode(t, func(c *Config) { c.RequirePass = "secret" })
	c := dial(t, n)
	for _, step := range [][2]string{
		{"GET k", "-NOAUTH Authentication required."},
		{"AUTH wrong", "-WRONGPASS invalid username-password pair or user is disabled."},
		{"AUTH other secret", "-WRONGPASS invalid username-password pair or user is disabled."},
		{"AUTH secret", "+OK"},
		{"GET k", "$-1"},
		{"RESET", "+RESET"},
		{"GET k", "-NOAUTH Authentication required."},
		{"AUTH default secret", "+OK"},
		{"GET k", "$-1"},
	} {
		if got := c.Ask(step[0]); got != step[1] {
			t.Fatalf("%s: %q, want %q", step[0], got, step[1])
		}
	}
}
