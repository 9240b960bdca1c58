package sim

import (
	"context"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/restore"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
)

// storedReplies returns the records of forwarded connections that a shard's next primary would have.
func storedReplies(s *Shard, number int) (records []string) {
	s.t.Helper()
	st, err := s.Fence.State(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	l, err := snapshot.Open(s.Admin.Store, Cluster, snapshot.Options{}).LoadTo(s.t.Context(), snapshot.Source{Shard: number, Head: s.Fence}, st.Tail)
	if err != nil {
		s.t.Fatal(err)
	}
	defer l.Keyspace.Close()
	for r := range l.Keyspace.Replies().Encoded() {
		records = append(records, string(r))
	}
	return records
}

// If a restore took a connection's record back with the keys, its last write would be executed again.
func TestLiveRestoreLeavesStoredReplies(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := startForwarding(t, nil)
		c := f.connect("INCR n")
		time.Sleep(settle)
		at := time.Now()
		time.Sleep(settle)
		f.Fabric.Add(fabric.Rule{From: f.primary.ID, To: f.via.ID, Effect: fabric.Drop})
		c.Send("INCR n")
		time.Sleep(settle)
		before := storedReplies(f.Shard, 0)

		dial := func(ctx context.Context, _ int) (net.Conn, error) {
			return f.Admin.Network.DialContext(ctx, "tcp", f.primary.Addr)
		}
		r := restore.Open(clusterlog.Open(f.Admin.Etcd, f.Admin.Store, nil, Cluster, nil), 0, restore.Primary{Dial: dial})
		plan, err := r.Plan(t.Context(), restore.Request{At: at, Mode: restore.Exact}, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer plan.Close()
		if _, err := plan.Apply(t.Context(), nil); err != nil {
			t.Fatal(err)
		}
		if after := storedReplies(f.Shard, 0); len(before) != 1 || !slices.Equal(after, before) {
			t.Errorf("the stored replies were %q, and are %q after the restore", before, after)
		}

		f.crashFor(f.other, f.via)
		if reply, value := c.Reply(), c.Get("GET n"); reply != ":2" || value != "1" {
			t.Errorf("INCR returned %s and left %s, want its stored reply :2 and the restored 1", reply, value)
		}
	})
}

// A shard that had a primary port before it was sharded has stored replies in its snapshot and in its log.
func TestMovesLeaveStoredReplies(t *testing.T) {
	ports := map[string]string{"s0n1": "127.0.0.1:7101", "s0n2": "127.0.0.1:7102"}
	withMoves(t, ShardedOptions{Configure: func(cfg *node.Config) { cfg.PrimaryListen = ports[cfg.NodeID] }}, func(c *moveTest) {
		write := func() {
			for _, addr := range ports { // one of them forwards
				client := commandtest.Dialer{Dial: c.Admin.Network.DialContext}.Talk(c.t, addr)
				client.Get("INCR {b}n")
			}
		}
		write()
		c.saveShard(0)
		write()
		clear(ports)
		for _, n := range c.Shards[0].Nodes {
			n.Stop()
			n.Start()
			c.ok(c.AwaitHealthy(c.ctx))
		}
		c.setShardState(0, etcdfence.Active)
		c.joinShard(1)
		before := storedReplies(c.Shards[0], 0)

		c.finish(c.request(0, 1, 0), etcdfence.MoveDone)
		c.want(1, "GET {b}n", "4")
		c.finish(c.request(1, 0, 0), etcdfence.MoveDone) // now to a shard with slots
		c.want(0, "GET {b}n", "4")

		if got := storedReplies(c.Shards[1], 1); len(got) > 0 {
			c.t.Errorf("the new shard has the stored replies %q", got)
		}
		if after := storedReplies(c.Shards[0], 0); len(before) != 2 || !slices.Equal(after, before) {
			c.t.Errorf("the stored replies were %q, and are %q after the moves", before, after)
		}
	})
}
