package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/jobs/restore"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// The model test's snapshots, restores and recoveries.

// checkpoint is the oracle at a moment to which the cluster can be restored.
type checkpoint struct {
	at      time.Time
	state   clusterState
	keys    []savedKey
	indexes []string // commands that create the indexes and the alias
}

type savedKey struct {
	tag     string
	db      int
	restore []string
}

// takeCheckpoint chooses the moment for the next restores.
func (m *model) takeCheckpoint() {
	time.Sleep(2 * time.Millisecond) // log entries are stamped in milliseconds
	defer time.Sleep(2 * time.Millisecond)
	cp := checkpoint{at: time.Now(), state: m.oracle.read()}
	for _, tag := range modelTags {
		for _, db := range modelDBs {
			for _, key := range m.oracle.keys(tag, db) {
				r := m.oracle.do(tag, db, []string{"PEXPIRETIME", key}, []string{"DUMP", key})
				cp.keys = append(cp.keys, savedKey{tag, db, []string{"RESTORE", key, fmt.Sprint(max(r.At(0).Int(), 0)), r.At(1).String(), "ABSTTL"}})
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(modelIndexes)) {
		info, create := m.oracle.search("FT.INFO "+name), "FT.CREATE "+name+" "+modelIndexes[name].create
		if strings.Contains(replyText(info.Field("attributes")), "extra") {
			create += " " + modelIndexes[name].extra
		}
		if info.Err == nil {
			cp.indexes = append(cp.indexes, create)
		}
	}
	if info := m.oracle.search("FT.INFO " + modelAlias); info.Err == nil {
		cp.indexes = append(cp.indexes, "FT.ALIASADD "+modelAlias+" "+info.Field("index_name").String())
	}
	m.checkpoint = cp
}

// restoreOracle does with a client's commands what a live restore to the checkpoint promises.
func (m *model) restoreOracle(mode restore.Mode) {
	for _, tag := range modelTags {
		for _, db := range modelDBs {
			if mode == restore.Exact {
				m.ok(m.oracle.do(tag, db, append([]string{"DEL", tag}, m.oracle.keys(tag, db)...)).Err)
			}
		}
	}
	// These commands fail for what exists, and leave it as it is.
	for _, key := range m.checkpoint.keys {
		if mode == restore.Overwrite {
			key.restore = append(slices.Clip(key.restore), "REPLACE")
		}
		m.oracle.do(key.tag, key.db, key.restore)
	}
	for _, command := range m.checkpoint.indexes {
		m.oracle.search(command)
	}
}

// restoreLive runs a request for the checkpoint. If interrupted, it is resumed after a crash.
func (m *model) restoreLive(req restore.Request, interrupted bool) {
	m.note("  %+v, interrupted: %v", req, interrupted)
	m.finishResharding() // the two exclude each other
	r := restore.Open(clusterlog.Open(m.Admin.Etcd, m.Admin.Store, nil, Cluster, nil), 0, restore.Primary{Dial: m.client.dialPrimary})
	plan, err := r.Plan(m.ctx, req, nil)
	m.ok(err)
	defer plan.Close()
	ctx, stop := context.WithCancel(m.ctx)
	defer stop()
	_, err = plan.Apply(ctx, func(doing string, _, _ int64) {
		if interrupted && strings.HasPrefix(doing, "restoring") && plan.Summary.Steps() > 0 {
			stop()
		}
	})
	if errors.Is(err, context.Canceled) {
		m.snapshotShards()
		m.crashShard()
		plan, err = r.Resume(m.ctx, nil)
		m.ok(err)
		defer plan.Close()
		_, err = plan.Apply(m.ctx, nil)
	}
	m.ok(err)
	m.restoreOracle(req.Mode)
}

func (m *model) restoreCheckpoint() {
	m.restoreLive(restore.Request{At: m.checkpoint.at, Mode: oneOf(m, restore.Missing, restore.Overwrite, restore.Exact)}, m.rand.IntN(3) == 0)
}

func (m *model) undoFlush() {
	const flushGap = 10 * time.Second // flushes of different shards that are closer count as one
	req := restore.Request{BeforeFlush: true}
	m.populate()
	m.takeCheckpoint()
	if recent := time.Since(m.flushed) <= flushGap; m.flushShards(0, "FLUSHALL") > 1 || recent {
		req = restore.Request{At: m.checkpoint.at}
	}
	m.write()
	m.restoreLive(req, m.rand.IntN(3) == 0)
}

func (m *model) snapshotShards() {
	for _, n := range m.members() {
		m.saveShard(n)
	}
}

// cleanUp deletes all snapshots and segments that neither the present nor the checkpoint needs.
func (m *model) cleanUp() {
	if m.snapshotShards(); m.rand.IntN(2) == 0 {
		m.takeCheckpoint()
	}
	t := m.client.topology()
	o := snapshot.GCOptions{
		Keep: 1, Retention: snapshot.Retention{For: time.Since(m.checkpoint.at) + time.Second}, Grace: time.Second,
		Heads: map[int]snapshot.Head{}, Removed: snapshot.RemovedShards(t, m.logs().Head),
	}
	for _, n := range t.Members() {
		o.Heads[n] = m.Shards[n].Fence
	}
	plan, err := m.repo().PlanGC(m.ctx, o)
	m.ok(err)
	if m.note("  %d objects", plan.Objects()); plan.Objects() > 0 {
		_, err = m.repo().RunGC(m.ctx, plan, nil)
		m.ok(err)
	}
}

// restoreSnapshot takes a snapshot of the whole cluster, and restores it into a new one.
func (m *model) restoreSnapshot() {
	o := snapshot.CreateOptions{Name: fmt.Sprint("manual", time.Now().UnixMilli())}
	var err error
	if m.client.topology() != nil {
		_, err = m.repo().CreateCut(m.ctx, m.logs(), o)
	} else {
		o.Shards = []snapshot.Source{{Head: m.Shards[0].Fence, Slots: slot.All().String()}}
		_, err = m.repo().Create(m.ctx, o)
	}
	m.ok(err)
	m.compareNewCluster(snapshot.ImportOptions{From: &snapshot.Origin{Repo: m.repo(), Snapshot: o.Name}}, m.oracle.read())
}

// recoverPointInTime restores the checkpoint into a new cluster.
func (m *model) recoverPointInTime() {
	o := snapshot.ImportOptions{From: &snapshot.Origin{Repo: m.repo(), At: m.checkpoint.at, Head: m.Shards[0].Fence}}
	if m.client.topology() != nil {
		o.FromShards = new(m.logs())
	}
	m.compareNewCluster(o, m.checkpoint.state)
}

func (m *model) compareNewCluster(o snapshot.ImportOptions, want clusterState) {
	c := newSharded(m.t, ShardedOptions{Nodes: 1, Log: io.Discard})
	client, repo := newModelClient(m.t, c), snapshot.Open(c.Admin.Store, Cluster, snapshot.Options{})
	defer client.shutDown()
	o.Shards = 1 + m.rand.IntN(2)
	for n := range o.Shards {
		c.NewShard(n, nil)
	}
	_, err := recoveryOf(c.Admin, repo).Import(m.ctx, o)
	m.ok(err)
	for _, s := range c.Shards {
		s.StartAll()
	}
	m.ok(c.AwaitHealthy(m.ctx))
	if diff := client.read().diff(want); diff != "" {
		m.t.Fatalf("the new cluster of %d shards differs from the oracle:\n%s", o.Shards, diff)
	}
}

// loseEtcd runs `redoubt recover` on an empty etcd. The logs are sealed first, so that no write may be lost.
func (m *model) loseEtcd() {
	m.finishResharding()
	m.awaitSealed(m.members()...)
	m.client.shutDown()
	wipe(m.World.Etcd)
	for n := range len(m.Shards) {
		m.Shards[n].running.Wait()
		m.NewShard(n, nil)
	}
	_, err := m.tryRecovery(m.ctx, recovery.Options{})
	m.ok(err)
	for _, n := range m.members() {
		m.Shards[n].StartAll()
	}
	if m.ok(m.AwaitHealthy(m.ctx)); m.client.topology() != nil {
		m.restartMembers()
	}
}
