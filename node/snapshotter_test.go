package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/internal/config/autosnap"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// snapshotProgram stands for the program that makes snapshots: it notes that it ran in a folder, and
// whether another one did at the same time.
func snapshotProgram(t *testing.T, then string) (c SnapshotConfig, dir string) {
	t.Helper()
	testenv.NeedsPrograms(t)
	dir = t.TempDir()
	script := fmt.Sprintf("#!/bin/sh\ncd %s\nmkdir busy || echo \"$@\" >> twice\necho \"$REDOUBT_LEADER $REDOUBT_SHARD $@\" >> ran\n%s\nrmdir busy\n", dir, then)
	program := filepath.Join(dir, "program")
	if err := os.WriteFile(program, []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	return SnapshotConfig{Program: program, Args: []string{"--more"}, LogPercentage: 100, MinLog: 100_000, Keep: 3}, dir
}

// writeNoise writes a megabyte that cannot be compressed.
func writeNoise(t *testing.T, n *Node) {
	t.Helper()
	db := redis.NewClient(&redis.Options{Addr: n.Addr(), MaxRetries: -1, DisableIdentity: true})
	defer db.Close()
	b, noise := make([]byte, 100_000), rand.NewChaCha8([32]byte{})
	for i := range 10 {
		_, _ = noise.Read(b)
		if err := db.Set(t.Context(), fmt.Sprint(i), b, 0).Err(); err != nil {
			t.Fatal(err)
		}
	}
}

func eventuallyRan(t *testing.T, dir string, times int) string {
	t.Helper()
	var ran []byte
	testenv.Eventually(t, testenv.Patience, "snapshots are made", func(context.Context) error {
		ran, _ = os.ReadFile(filepath.Join(dir, "ran"))
		if n := strings.Count(string(ran), "\n"); n < times {
			return fmt.Errorf("%d, want %d", n, times)
		}
		return nil
	})
	return string(ran)
}

// However many nodes see that a snapshot is due, one makes it at a time, and a replica rather than the
// primary.
func TestOneSnapshotAtATime(t *testing.T) {
	c, dir := snapshotProgram(t, "sleep 1.5")
	t.Setenv("REDOUBT_SHARD", "7") // this node's own flag, and none of the program's
	first := startNode(t, func(cfg *Config) { cfg.Snapshots, cfg.SegmentAge = c, 100*time.Millisecond })
	more := []*Node{first}
	for i := range 2 {
		cfg := first.cfg
		cfg.NodeID, cfg.Listen, cfg.Metrics = fmt.Sprint("r", i), "127.0.0.1:0", nil
		n := runNode(t, cfg)
		waitRole(t, n, RoleReplica)
		more = append(more, n)
	}
	testenv.Eventually(t, testenv.Patience, "the primary knows its replicas", func(context.Context) error {
		if first.readyReplica() == nil {
			return errors.New("it knows none")
		}
		return nil
	})
	writeNoise(t, first)
	ran := eventuallyRan(t, dir, 2)
	if b, err := os.ReadFile(filepath.Join(dir, "twice")); err == nil {
		t.Errorf("two at a time: %s", b)
	}
	if want := "snapshot automatic --shard 0 --keep-snapshots 3 --min-log 100000 --more"; !strings.Contains(ran, want) || !strings.HasPrefix(ran, "/redoubt/"+first.cfg.Cluster+"/shards/0000/snapshotter@") {
		t.Errorf("%q, want %q", ran, want)
	}
	if first.snapshotter.Completed() != 0 {
		t.Error("the primary makes snapshots though it has replicas")
	}
	info := infoOf(t, more[1]) + infoOf(t, more[2])
	if strings.Count(info, "rdb_saves:0\r\n") == 2 || !strings.Contains(info, "snapshots_by:nodes") {
		t.Errorf("INFO of the replicas:\n%s", info)
	}
}

func TestBGSAVEStartsASnapshot(t *testing.T) {
	c, dir := snapshotProgram(t, "")
	client := talk(t, startNode(t, func(cfg *Config) { cfg.Snapshots = c }))
	client.Expect([2]string{"SET k v", "+OK"}, [2]string{"BGSAVE NOW", "-ERR syntax error"})
	if got := client.Ask("BGSAVE"); !strings.HasPrefix(got, "+Background saving s") {
		t.Fatal(got)
	}
	eventuallyRan(t, dir, 1)
}

func infoOf(t *testing.T, n *Node) string {
	t.Helper()
	db := redis.NewClient(&redis.Options{Addr: n.Addr(), MaxRetries: -1, DisableIdentity: true})
	defer db.Close()
	s, err := db.Info(t.Context()).Result()
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// What a control plane looks after has its snapshots from there; others are switched off by CONFIG SET.
func TestWhoMakesSnapshots(t *testing.T) {
	c, dir := snapshotProgram(t, "")
	managed := startNode(t, func(cfg *Config) {
		cfg.Snapshots, cfg.SegmentAge, cfg.ManagedParameters = c, 100*time.Millisecond, true
	})
	c2, dir2 := snapshotProgram(t, "echo redoubt: no such luck >&2; rmdir busy; exit 1")
	failing := startNode(t, func(cfg *Config) { cfg.Snapshots, cfg.SegmentAge = c2, 100*time.Millisecond })
	writeNoise(t, managed)
	writeNoise(t, failing)
	eventuallyRan(t, dir2, 1)
	if _, err := os.Stat(filepath.Join(dir, "ran")); err == nil {
		t.Error("a node under a control plane makes snapshots")
	}
	if got := managed.snapshotter.TakenBy(); got != "control plane" {
		t.Errorf("by %q", got)
	}
	testenv.Eventually(t, testenv.Patience, "the failure is told", func(context.Context) error {
		info := infoOf(t, failing)
		if !strings.Contains(info, "snapshot_error:no such luck\r\n") || !strings.Contains(info, "rdb_last_bgsave_status:err") {
			return errors.New(info)
		}
		if said := failing.describe().SnapshotError; said != "no such luck" {
			return fmt.Errorf("others are told %q", said)
		}
		return nil
	})
	db := redis.NewClient(&redis.Options{Addr: failing.Addr(), DisableIdentity: true})
	defer db.Close()
	if err := db.ConfigSet(t.Context(), "auto-aof-rewrite-percentage", "0").Err(); err != nil || failing.snapshotter.TakenBy() != "nobody" {
		t.Errorf("%v, by %q", err, failing.snapshotter.TakenBy())
	}
}

// Without memory for the data once more it is said what to do.
func TestSnapshotWithoutMemory(t *testing.T) {
	c, dir := snapshotProgram(t, "")
	cfg := Config{Cluster: fmt.Sprintf("c%d", clusters.Add(1)), NodeID: "n1", AZ: "a", Listen: "127.0.0.1:0", Etcd: etcd, Store: testStore(t), LeaseTTL: longLease, Snapshots: c, SegmentAge: 100 * time.Millisecond}
	n, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	n.snapshotter.FreeMemory = func() int64 { return 1 << 20 }
	runUntilStop(t, n)
	waitRole(t, n, RolePrimary)
	writeNoise(t, n)
	testenv.Eventually(t, testenv.Patience, "it is said", func(context.Context) error {
		if trouble := n.snapshotter.LastError(); !strings.Contains(trouble, "redoubt snapshot create") {
			return fmt.Errorf("%q", trouble)
		}
		return nil
	})
	if _, err := os.Stat(filepath.Join(dir, "ran")); err == nil {
		t.Error("it was tried all the same")
	}
}

// A replica without memory for that hands its own data to the program.
func TestSnapshotOfOwnData(t *testing.T) {
	c, dir := snapshotProgram(t, "cat > data")
	primary := startNode(t, func(cfg *Config) { cfg.SegmentAge = 100 * time.Millisecond })
	cfg := primary.cfg
	cfg.NodeID, cfg.Listen, cfg.Metrics, cfg.Snapshots = "r", "127.0.0.1:0", nil, c
	n, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	n.snapshotter.FreeMemory = func() int64 { return autosnap.Reserve }
	runUntilStop(t, n)
	waitRole(t, n, RoleReplica)
	writeNoise(t, primary)
	if ran := eventuallyRan(t, dir, 1); !strings.Contains(ran, "--from-stdin") {
		t.Errorf("%q", ran)
	}
	testenv.Eventually(t, testenv.Patience, "the data is handed on", func(ctx context.Context) error {
		f, err := os.Open(filepath.Join(dir, "data"))
		if err != nil {
			return err
		}
		defer f.Close()
		var file bytes.Buffer
		found, err := snapshot.ReceiveMemory(f)(ctx, &file)
		if err == nil && (found.Keys != 10 || file.Len() < 1_000_000) {
			err = fmt.Errorf("%d keys in %d bytes", found.Keys, file.Len())
		}
		return err
	})
	writeNoise(t, primary) // it applies entries again
	testenv.Eventually(t, testenv.Patience, "the replica follows", func(context.Context) error {
		if at, want := n.engine.AppliedSeq(), primary.leading.Load().appender.Committed(); at < want {
			return fmt.Errorf("at %d of %d", at, want)
		}
		return nil
	})
}
