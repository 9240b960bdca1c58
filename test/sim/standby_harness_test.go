package sim

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/wal/level"
)

// side is a standalone shard in a world of its own. The test is its mirror, and takes the steps of its mode.
type side struct {
	shardedTest
	shard *Shard
	modes etcdfence.Modes
	ctx   context.Context
	loads atomic.Int32
}

// withStandby runs a test on a primary region with the key "k", and a standby that has caught up.
func withStandby(t *testing.T, masterKeys []string, test func(a, b *side)) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		a, b := newSide(t, masterKeys), newSide(t, masterKeys)
		a.start()
		a.awaitInfo(fmt.Sprint("level:", level.Newest))
		a.run("SET k 1", "OK")
		b.ok(b.modes.Create(b.ctx, 1))
		b.start()
		a.syncTo(b)
		test(a, b)
	})
}

func newSide(t *testing.T, masterKeys []string) *side {
	s := &side{ctx: t.Context()}
	s.shardedTest = shardedTest{newSharded(t, ShardedOptions{Log: s}), t}
	s.shard = s.NewShard(0, func(cfg *node.Config) {
		cfg.ClusterEnabled, cfg.SegmentAge, cfg.EncryptionKeys = false, time.Second, masterKeys
	})
	for i, n := range s.shard.Nodes {
		n.PrimaryAddr = fmt.Sprint("127.0.0.1:", 7101+i)
	}
	s.modes = etcdfence.Modes{Shard: s.shard.Fence}
	return s
}

// Write takes the nodes' log lines.
func (s *side) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "msg=loaded") {
		s.loads.Add(1)
	}
	return s.t.Output().Write(line)
}

func (s *side) start() {
	s.t.Helper()
	s.shard.StartAll()
	s.ok(s.shard.AwaitHealthy(s.ctx))
}

func (s *side) kill() {
	for _, n := range s.shard.Nodes {
		n.Kill()
	}
}

func (s *side) leader() *Node {
	s.t.Helper()
	n, _ := s.roles(0)
	return n
}

// run sends a command to the leader, and expects a reply that contains a text.
func (s *side) run(command, text string) {
	s.t.Helper()
	s.want(s.dial(s.leader()), command, text)
}

func (s *side) awaitState(what string, reached func(etcdfence.State) bool) (st etcdfence.State) {
	s.t.Helper()
	s.ok(await(s.ctx, what, func(ctx context.Context) (err error) {
		if st, err = s.shard.Fence.State(ctx); err == nil && !reached(st) {
			err = fmt.Errorf("the shard is at %+v", st)
		}
		return err
	}))
	return st
}

func (s *side) awaitSealed() etcdfence.Sealed {
	s.t.Helper()
	return s.awaitState("the log is sealed", func(st etcdfence.State) bool { return st.HeadEntries == 0 }).Sealed
}

// awaitPhase waits for a phase, and for a leader of its kind.
func (s *side) awaitPhase(p etcdfence.Phase) etcdfence.Sealed {
	s.t.Helper()
	st := s.awaitState("the shard is "+p.String(), func(st etcdfence.State) bool {
		return st.Sealed.Mode.Phase == p && st.Leader != nil && st.Leader.Standby == st.Sealed.Mode.Standby()
	})
	s.leader()
	return st.Sealed
}

// awaitInfo waits until the leader's INFO matches a pattern.
func (s *side) awaitInfo(pattern string) {
	s.t.Helper()
	s.ok(await(s.ctx, "INFO has "+pattern, func(ctx context.Context) error {
		info, err := s.leader().Do(ctx, "INFO", "redoubt")
		if err == nil && !regexp.MustCompile(pattern).MatchString(fmt.Sprint(info)) {
			err = fmt.Errorf("it is %s", info)
		}
		return err
	}))
}

const segmentsFolder, keysFolder, snapshotsFolder = "shards/0000/segments/", "shards/0000/keys/", "snapshots/"

// copyTo copies folders to the other bucket, a snapshot's manifest last.
func (s *side) copyTo(to *side, folders ...string) {
	s.t.Helper()
	for _, manifests := range []bool{false, true} {
		for _, folder := range folders {
			s.ok(s.Admin.Store.List(s.ctx, folder, func(o s3segments.ObjectInfo) error {
				if _, err := to.Admin.Store.Head(s.ctx, o.Key); err == nil || strings.Contains(o.Key, "manifest") != manifests {
					return nil
				}
				body, err := s.Admin.Store.Get(s.ctx, o.Key)
				s.ok(err)
				return to.Admin.Store.Put(s.ctx, o.Key, body, s3segments.PutOptions{})
			}))
		}
	}
}

// syncTo copies the log, and requires that the other side's nodes arrive at the same data.
func (s *side) syncTo(to *side) {
	s.t.Helper()
	end := s.awaitSealed()
	s.copyTo(to, keysFolder, segmentsFolder)
	to.awaitState("the pointer has followed", func(st etcdfence.State) bool { return st.Sealed.Seq >= end.Seq })
	s.ok(to.shard.AwaitHealthy(s.ctx))
	want, err := s.leader().Do(s.ctx, "DEBUG", "DIGEST")
	s.ok(err)
	for _, n := range to.shard.Nodes {
		if got, err := n.Do(s.ctx, "DEBUG", "DIGEST"); got != want {
			s.t.Fatalf("%s has the digest %v, want %v: %v", n.ID, got, want, err)
		}
	}
}

func (s *side) repo() *snapshot.Repo {
	return snapshot.Open(s.Admin.Store, Cluster, snapshot.Options{})
}

func (s *side) snapshot(name string) {
	s.t.Helper()
	_, err := s.repo().Create(s.ctx, snapshot.CreateOptions{Name: name, Shards: []snapshot.Source{{Head: s.shard.Fence}}})
	s.ok(err)
}

// switchTo completes a switchover.
func (s *side) switchTo(to *side, generation uint64) {
	s.t.Helper()
	s.ok(s.modes.End(s.ctx, generation, "other"))
	end := s.awaitPhase(etcdfence.Ended)
	s.syncTo(to)
	s.ok(to.modes.Write(s.ctx, generation, end.Position(), 0))
	s.ok(s.modes.Follow(s.ctx, generation))
	to.awaitPhase(etcdfence.Writing)
}

// wantNoReload requires that each node has loaded its data once.
func (s *side) wantNoReload() {
	s.t.Helper()
	if n := int(s.loads.Load()); n != len(s.shard.Nodes) {
		s.t.Fatalf("%d nodes have loaded their data %d times", len(s.shard.Nodes), n)
	}
}
