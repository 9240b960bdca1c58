package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/ops/snapshotter"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// A primary, a replica that takes over and a restarted node each know that a short log is slow to replay.
func TestSnapshotByReplayTime(t *testing.T) {
	testenv.Extended(t)
	const limit = 10 * time.Millisecond
	cfg := Config{
		Cluster: fmt.Sprintf("c%d", clusters.Add(1)), NodeID: "n1", AZ: "a", Listen: "127.0.0.1:0", Etcd: etcd, Store: testStore(t),
		LeaseTTL: longLease, SegmentAge: 100 * time.Millisecond,
		Snapshots: SnapshotConfig{Program: "unused", MinLog: DefaultMinLog, ReplayTime: limit, Keep: 2}, // none is taken yet
	}
	eventually := func(what string, ok func(context.Context) bool) {
		t.Helper()
		testenv.Eventually(t, testenv.Patience, what, func(ctx context.Context) error {
			if !ok(ctx) {
				return errors.New("not yet")
			}
			return nil
		})
	}
	registers := func(n *Node, from uint64) {
		t.Helper()
		eventually(fmt.Sprintf("%s registers a slow replay from %d", n.cfg.NodeID, from), func(ctx context.Context) bool {
			all, _ := n.shard.Nodes(ctx)
			return slices.ContainsFunc(all, func(i etcdfence.NodeInfo) bool { return i.ID == n.cfg.NodeID && i.SlowReplayFrom == from })
		})
	}
	first, stopFirst := beginNode(t, cfg)
	waitRole(t, first, RolePrimary)
	cfg.NodeID = "n2"
	second, stopSecond := beginNode(t, cfg)
	waitRole(t, second, RoleReplica)
	c := talk(t, first)
	var members strings.Builder
	for i := range 2000 {
		fmt.Fprint(&members, " ", i, " m", i)
	}
	c.Expect([2]string{"ZADD z" + members.String(), ":2000"})
	// With the race detector, all 20 would take a node too long to load.
	for i := 0; i < 20 && first.snapshotter.ReplayTime() < 100*limit; i++ {
		c.Expect([2]string{"ZUNIONSTORE u 50" + strings.Repeat(" z", 50), ":2000"})
	}
	registers(first, 1)
	written := first.committedSeq()
	stopFirst()
	waitRole(t, second, RolePrimary)
	registers(second, 1)
	eventually("the log is sealed", func(context.Context) bool { return second.sealedUpTo() >= written })
	stopSecond()

	cfg.NodeID = "n3"
	n, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	repo := snapshot.Open(n.store, cfg.Cluster, snapshot.Options{Logger: n.log})
	n.snapshotter.FreeMemory = func() int64 { return 1 << 30 }
	n.snapshotter.RunChild = func(ctx context.Context, _ *etcdfence.Snapshotter, _ int64, _ snapshotter.Dump) error {
		_, err := repo.Create(ctx, snapshot.CreateOptions{
			Name: snapshot.AutomaticName(0, time.Now()), TempDir: dir, Shards: []snapshot.Source{{Slots: "0-16383", Head: n.shard}},
		})
		return err
	}
	stop := runUntilStop(t, n)
	waitRole(t, n, RolePrimary)
	registers(n, 1)
	talk(t, n).Expect([2]string{"CONFIG SET auto-aof-rewrite-percentage 100", "+OK"})
	registers(n, 0)
	if info := infoOf(t, n); !strings.Contains(info, "replay_estimate_ms:0\r\n") {
		t.Errorf("after the snapshot:\n%s", info)
	}
	stop()
	if why, err := n.snapshotter.Check(t.Context()); why != "" || err != nil {
		t.Errorf("another snapshot is due: %q, %v", why, err)
	}
}
