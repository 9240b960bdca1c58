package sim

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/redoubtdb/redoubt/test/sim/fabric"
)

func TestCoordinatorDecidesTheDialect(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c *moveTest) {
		c.ok(c.Client().Do(c.ctx, "JSON.SET", "k", "$", `{"t":"x,y","ok":true}`).Err())
		for valkey := range 2 {
			redis := 1 - valkey
			c.run(valkey, 0, "CONFIG SET module-dialect valkey\nFT.CREATE split ON JSON SCHEMA $.t AS t TAG")
			c.run(redis, 0, "CONFIG SET module-dialect redis\nFT.CREATE whole ON JSON SCHEMA $.t AS t TAG")
			c.want(valkey, "FT.SEARCH split @t:{y} RETURN 1 $.ok", "[1 k [$.ok true]]")
			c.want(redis, "FT.SEARCH split @t:{y} RETURN 1 $.ok", "[1 k [$.ok 1]]")
			c.want(valkey, "FT.SEARCH whole @t:{y}", "[0]")
			c.want(valkey, "FT.DROPINDEX none", "error Index with name 'none' not found")
			c.want(redis, "FT.DROPINDEX none", "error Unknown Index name")
			c.run(valkey, 0, "FT.DROPINDEX split\nFT.DROPINDEX whole")
		}
	})
}

func TestSkipInitialScanLooksAtAllShards(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c *moveTest) {
		const create = "FT.CREATE fresh SKIPINITIALSCAN SCHEMA t TAG"
		c.run(1, 0, "HSET {a}k t x")
		c.want(0, create, "error ERR SKIPINITIALSCAN cannot leave out existing keys")
		c.run(1, 0, "DEL {a}k\n"+create+"\nHSET {a}k t x")
		c.want(0, create, "error Index already exists")
		c.want(0, "FT.SEARCH fresh * NOCONTENT", "[1 {a}k]")
	})
}

func TestPartialResultsOnRequest(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 3, Nodes: 1}, func(c *moveTest) {
		const items, search = 30, "FT.SEARCH items running NOCONTENT "
		c.addItems(c.Client(), items)
		c.run(2, 0, createItems+"\nCONFIG SET cluster-hold-timeout 2000")
		without := func(shard int) int {
			n, err := strconv.Atoi(c.on(shard, 0, "DBSIZE"))
			c.ok(err)
			return items - n
		}
		c.want(2, search+"SOMESHARDS", "[30 ")
		for shard := range 2 {
			heal := c.isolate(shard)
			c.want(2, search+"SOMESHARDS TIMEOUT 1000", fmt.Sprint("[", without(shard), " "))
			c.want(2, "FT.INFO items PRIMARY SOMESHARDS", fmt.Sprint("[mode primary index_name items num_docs ", without(shard), " "))
			c.want(2, "FT.INFO items LOCAL", "[index_name items")
			c.want(2, search+"INCONSISTENT", "error CLUSTERDOWN")
			heal()
		}

		// Shard 1 responds, but cannot copy a new definition.
		defer c.Fabric.Add(fabric.Rule{From: c.Shards[1].Nodes[0].ID, To: c.Shards[0].Nodes[0].ID, Effect: fabric.Drop})()
		c.run(2, 0, "FT.ALTER items SCHEMA ADD other TAG")
		c.want(2, search+"SOMESHARDS", "error CLUSTERDOWN")
		c.want(2, search+"INCONSISTENT TIMEOUT 1000", fmt.Sprint("[", without(1), " "))
	})
}
