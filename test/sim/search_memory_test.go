package sim

import (
	"io"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal/level"
)

// fillWithoutRoomForTexts leaves one shard without room for an index of the texts of fillIndexed.
func (c *moveTest) fillWithoutRoomForTexts(shard int) {
	c.t.Helper()
	c.fillIndexed()
	c.run(0, 0, "FT.DROPINDEX texts")
	c.run(1-shard, 0, "CONFIG SET maxmemory 1gb")
	c.run(shard, 0, "CONFIG SET maxmemory 2mb maxmemory-policy allkeys-lru")
}

func (c *moveTest) wantOOMInInfo(index string) {
	c.t.Helper()
	if info := c.on(0, 0, "FT.INFO", index); !strings.Contains(info, "OOM failure") || !strings.Contains(info, " indexing 0 ") {
		c.t.Errorf("FT.INFO: %s", info)
	}
}

func TestIndexThatFailsOnOneShardFailsEverywhere(t *testing.T) {
	const search, failure = "FT.SEARCH texts * LIMIT 0 0", "OOM The index was not built"
	withMoves(t, ShardedOptions{Shards: 2}, func(c *moveTest) {
		c.fillWithoutRoomForTexts(1)
		c.run(0, 0, "FT.CREATE texts SCHEMA t TEXT")
		c.want(0, search, "error "+failure)
		c.wantOOMInInfo("texts")
		c.want(1, "DBSIZE", "2000")

		// The next primary has no limit, and refreshes its definitions.
		c.primary(1).Kill()
		c.primary(1)
		c.run(0, 0, "FT.ALIASADD alias texts")
		c.want(1, search, "error "+failure)

		m, err := c.repo().CreateCut(c.ctx, c.logs(), snapshot.CreateOptions{Name: "cut"})
		if c.ok(err); m.Engine != level.NewestEngine {
			c.t.Errorf("the snapshot needs engine %d", m.Engine)
		}
		merged := newSharded(c.t, ShardedOptions{Nodes: 1, Log: io.Discard})
		defer newModelClient(c.t, merged).shutDown()
		merged.NewShard(0, nil)
		_, err = recoveryOf(merged.Admin, snapshot.Open(merged.Admin.Store, Cluster, snapshot.Options{})).Import(c.ctx,
			snapshot.ImportOptions{From: &snapshot.Origin{Repo: c.repo(), Snapshot: "cut"}, Shards: 1})
		c.ok(err)
		merged.Shards[0].StartAll()
		c.ok(merged.AwaitHealthy(c.ctx))

		c.joinShard(2)
		c.finish(c.moveRange(1, 2, 12000, 16383), etcdfence.MoveDone)
		for _, n := range []*Node{merged.Shards[0].Nodes[0], c.primary(2)} {
			n.inMemory(func(ks *keyspace.Keyspace) {
				if state := ks.Indexes().Get("texts").Build.State; state != keyspace.IndexFailed || ks.IndexMemory() != 0 || ks.Len() == 0 {
					c.t.Errorf("on %s, the index of %d keys is %v and takes %d bytes", n.ID, ks.Len(), state, ks.IndexMemory())
				}
			})
		}
		c.run(0, 0, "FT.DROPINDEX texts\nFT.CREATE texts SCHEMA t TEXT")
		c.want(0, search, "[4000]")
	})
}

func TestAlterThatFailsOnOneShardIsUndoneEverywhere(t *testing.T) {
	for shard, name := range []string{"owner", "copy"} {
		t.Run(name, func(t *testing.T) {
			withMoves(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c *moveTest) {
				c.fillWithoutRoomForTexts(shard)
				c.run(0, 0, "FT.CREATE few SCHEMA n NUMERIC\nFT.SEARCH few *\nFT.ALTER few SCHEMA ADD t TEXT")
				c.wantEverywhere("[4000]", anyWords("FT.SEARCH few * LIMIT 0 0")...)
				c.wantEverywhere("[0]", anyWords("FT.SEARCH few a1x1|b1x1")...)
				c.want(1-shard, "FT.SEARCH few @t:a1x1", "error OOM The index lacks a field")
				c.wantOOMInInfo("few")
			})
		})
	}
}
