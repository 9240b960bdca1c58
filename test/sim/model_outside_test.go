package sim

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/jobs/reshard"
	"github.com/redoubtdb/redoubt/jobs/restore"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
)

// stateOutsideKeys lists all that a shard stores besides keys, by its field in keyspace.Keyspace. node/README.md says
// what each operation does with it.
//
// A new item that clients define needs code in data/rdb/shardstate.go, snapshot/import_split.go,
// node/coord/movedriver/shared.go and jobs/restore/definitions.go, and in the model's defineAll, dropAll and read.
var stateOutsideKeys = map[string]struct {
	readBy string // the entry of a clusterState that shows it
	ofLog  bool   // it describes work on one shard's log, and is never copied to another
}{
	"libraries":           {readBy: "[FUNCTION LIST"},
	"indexes.definitions": {readBy: "FT._LIST"},
	"indexes.aliases":     {readBy: "FT.INFO " + modelAlias},
	"shard.scripts":       {readBy: "[SCRIPT EXISTS"},
	"shard.notify":        {readBy: "[CONFIG GET notify-keyspace-events"},
	"shard.ownership":     {ofLog: true},
	"shard.restore":       {ofLog: true},
	"shard.replies":       {ofLog: true},
	"importing":           {ofLog: true},
}

// otherKeyspaceFields hold keys, or what each node derives for itself.
var otherKeyspaceFields = strings.Fields("cfg dbs detached bySlot exempt pool seconds minutes indexes.version indexMemory readers Added Defragmented BeforeChange " +
	"handles walks recording undo indexes.onUndo")

func TestStateOutsideKeysIsListed(t *testing.T) {
	var check func(prefix string, of reflect.Type)
	check = func(prefix string, of reflect.Type) {
		for _, f := range reflect.VisibleFields(of) {
			name := prefix + f.Name
			if _, listed := stateOutsideKeys[name]; name == "shard" || name == "indexes" {
				check(name+".", f.Type)
			} else if !listed && !slices.Contains(otherKeyspaceFields, name) {
				t.Errorf("add Keyspace.%s to stateOutsideKeys, or to otherKeyspaceFields if it is not stored", name)
			}
		}
	}
	check("", reflect.TypeFor[keyspace.Keyspace]())

	withModel(t, 1, 0, func(m *model) {
		defined := m.client.read()
		m.dropAll()
		dropped := m.client.read()
		for name, item := range stateOutsideKeys {
			seen := item.ofLog
			for read := range defined {
				seen = seen || item.readBy != "" && strings.HasPrefix(read, item.readBy) && defined[read] != dropped[read]
			}
			if !seen {
				t.Errorf("the model does not define, read and drop %s", name)
			}
		}
	})
}

// dropAll undoes defineAll.
func (m *model) dropAll() {
	m.define("FT.DROPINDEX hashes")
	m.define("FT.DROPINDEX documents")
	m.everywhere("FUNCTION", "FLUSH")
	m.everywhere("SCRIPT", "FLUSH")
	m.configureNodes("")
	m.everywhere("CONFIG", "SET", "notify-keyspace-events", "")
}

// Each path begins with two shards that have every item of stateOutsideKeys, and is compared with the oracle after each step.
func TestStateOutsideKeysSurvives(t *testing.T) {
	type steps []func(*model)
	begin := func(shards int) func(*model) { return func(m *model) { m.reshardTo(shards, slowRate) } }
	finish, cancel, drop := (*model).finishResharding, (*model).cancelResharding, (*model).dropAll
	flush := func(m *model) { m.flushShards(0, "FLUSHALL"); m.populate() }
	restartCopy := func(m *model) {
		m.takeOver(func(co *reshard.Coordinator) error { return co.Resume(m.ctx, new(int64(0))) })
	}
	// Until its next search, shard 1 keeps its copies of the definitions.
	flushOwner := func(m *model) {
		m.flushShards(0, "FLUSHALL")
		m.defineAll()
		m.broadcast(slotOfTag(modelTags[0]), 0, "FLUSHALL")
		m.takeCheckpoint()
	}
	for name, path := range map[string]steps{
		"adding a shard":       {begin(3), finish},
		"removing a shard":     {begin(1), finish},
		"changes during moves": {begin(3), drop, finish, begin(2), (*model).defineAll},
		"a restarted move":     {begin(3), drop, restartCopy},
		"cancelled moves":      {begin(1), cancel, begin(3), cancel, drop, begin(1)},
		"a flush during moves": {begin(1), flush, finish, begin(2)},
		"snapshots":            {(*model).cleanUp, (*model).crashShard, begin(1), (*model).restoreSnapshot},
		"a point in time":      {drop, begin(1), finish, (*model).recoverPointInTime},
		"stale index copies":   {func(m *model) { flushOwner(m); m.restoreSnapshot() }, (*model).recoverPointInTime},
		"undoing a flush":      {(*model).snapshotShards, (*model).undoFlush},
		"a resumed restore":    {drop, flush, begin(1), func(m *model) { m.restoreLive(restore.Request{At: m.checkpoint.at, Mode: restore.Exact}, true) }},
		"losing etcd":          {begin(1), (*model).loseEtcd},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withModel(t, 1, 2, func(m *model) {
				for _, step := range path {
					step(m)
					m.compare()
				}
			})
		})
	}
}

func TestLastSlotsStayWithAConflictingLibrary(t *testing.T) {
	for name, code := range map[string]string{
		"lib":   libraryCode("lib", 2),
		"other": "#!lua name=other\nredis.register_function('lib', function() return {2} end)",
	} {
		t.Run(name, func(t *testing.T) {
			withMoves(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c *moveTest) {
				c.on(0, 0, "FUNCTION", "LOAD", libraryCode("lib", 1))
				c.on(1, 0, "FUNCTION", "LOAD", code)
				c.finish(c.request(0, 1, 0), etcdfence.MoveDone)
				c.want(1, "FCALL lib 0 PING", "[2")

				rest := slot.SetOf(slot.Split(2)[0]).Minus(slotOfTag("b"))
				c.ok(c.Etcd.RequestMove(c.ctx, etcdfence.MoveRequest{ID: "refused", Slots: rest, Target: 1}))
				if m := c.finish("refused", etcdfence.MoveAborted); !strings.Contains(m.Reason, `library "lib" would be lost`) {
					c.t.Errorf("the reason is %q", m.Reason)
				}
				c.run(1, 0, "FUNCTION DELETE "+name)
				c.ok(c.Etcd.RequestMove(c.ctx, etcdfence.MoveRequest{ID: "rest", Slots: rest, Target: 1}))
				c.finish("rest", etcdfence.MoveDone)
				c.want(1, "FCALL lib 0 PING", "[1")
			})
		})
	}
}

// The libraries take several batches, and the target's next primary has to read them again.
func TestLibrariesFollowSlotsThroughACrashOfTheTarget(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2}, func(c *moveTest) {
		names := []string{"a", "b", "c", "d"}
		for _, name := range names {
			c.on(0, 0, "FUNCTION", "LOAD", libraryCode(name, 1)+" --"+strings.Repeat("x", 200<<10))
		}
		target, caughtUp := c.primary(1), c.when(1, migration.CaughtUp)
		heal := c.Fabric.Add(fabric.Rule{From: c.primary(0).ID, To: memetcd.Host, Delay: 150 * time.Millisecond})
		id := c.request(0, 1, 0)
		c.wait(caughtUp)
		time.Sleep(20 * time.Millisecond) // that phase is committed, and the source has not fenced
		target.Kill()
		heal()
		c.finish(id, etcdfence.MoveDone)
		for _, name := range names {
			c.want(1, "FCALL "+name+" 0 PING", "[1")
		}
	})
}

// The files may be imported without their manifest, so each needs the current definitions.
func TestEveryFileOfACutHasTheOwnersIndexes(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c *moveTest) {
		c.run(0, 0, "FT.CREATE idx SCHEMA f TAG")
		c.ok(c.Etcd.RequestMove(c.ctx, etcdfence.MoveRequest{ID: "first", Slots: slot.SetOf(slot.Range{}), Target: 1}))
		c.finish("first", etcdfence.MoveDone)
		for flushed, want := range []int{1, 0} {
			c.run(0, 0, "FT.SEARCH idx *")
			c.run(flushed, 0, "FLUSHALL")
			m, err := c.repo().CreateCut(c.ctx, c.logs(), snapshot.CreateOptions{Name: fmt.Sprint("cut", flushed)})
			c.ok(err)
			for i, part := range m.Shards {
				file, err := c.Admin.Store.Get(c.ctx, part.RDB.Key)
				c.ok(err)
				ks := keyspace.New(keyspace.Config{})
				_, err = rdb.Load(bytes.NewReader(file), ks, rdb.LoadOptions{Size: part.RDB.Size})
				if c.ok(err); ks.Indexes().Len() != want || part.Shard != i {
					c.t.Errorf("after a flush of shard %d, file %d is of shard %d and has %d indexes", flushed, i, part.Shard, ks.Indexes().Len())
				}
				ks.Close()
			}
		}
	})
}

// Clients send nothing to a shard without slots, so it must not keep what a cancelled move has brought.
func TestCancelledMoveRevivesNothingOnANewShard(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 1, Nodes: 1}, func(c *moveTest) {
		c.joinShard(1)
		c.fill(0, 100)
		c.on(0, 0, "FUNCTION", "LOAD", libraryCode("lib", 1))
		sha, id := c.on(0, 0, "SCRIPT", "LOAD", commonScript), c.request(0, 1, slowRate)
		c.awaitLoaded(id)
		c.want(1, "FCALL lib 0 PING", "[1")
		c.ok(c.Etcd.CancelMove(c.ctx, id))
		c.finish(id, etcdfence.MoveAborted)
		c.run(0, 0, "FUNCTION DELETE lib\nSCRIPT FLUSH")
		c.finish(c.request(0, 1, 0), etcdfence.MoveDone)
		c.want(1, "FUNCTION LIST", "[]")
		c.want(1, "SCRIPT EXISTS "+sha, "[0]")
	})
}

// The source has only the hidden keys of an earlier move, so its flush logs nothing but the dropped indexes.
func TestFlushDuringAFenceDropsIndexesForGood(t *testing.T) {
	sealLate := func(cfg *node.Config) { cfg.SegmentAge = 10 * time.Second }
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1, Configure: sealLate}, func(c *moveTest) {
		c.run(0, 0, "FT.CREATE idx SCHEMA f TAG\nSET {b}k v")
		c.awaitMove(c.request(0, 1, 0), "is released", func(m *etcdfence.Move) bool { return m.Phase == etcdfence.MoveMoved })
		c.Fabric.Add(fabric.Rule{From: c.primary(1).ID, To: memetcd.Host, Delay: 50 * time.Millisecond})
		fenced := c.when(0, migration.Fenced)
		c.ok(c.Etcd.RequestMove(c.ctx, etcdfence.MoveRequest{ID: "first", Slots: slot.SetOf(slot.Range{}), Target: 1}))
		c.wait(fenced)
		c.run(0, 0, "FLUSHALL")
		c.finish("first", etcdfence.MoveDone)
		c.want(1, "FT._LIST", "[]")
	})
}
