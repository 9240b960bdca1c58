package servers

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/test/runbooks"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// etcd is recovered while the machine of one shard is down. The other shard then has to wait for it.
func TestDrillNoPrimaryAndSlotsUnserved(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	r, join := newNetworkRig(t)
	if r == nil {
		return
	}
	b := join("b")
	r.withShop("--num-shards", "2", "--node-memory", "3GiB") // a machine has room for only one node
	for shard := range 2 {
		r.a.AwaitOutput(fmt.Sprint("status --cluster shop --json --shard ", shard), `"head_entries": 0`)
	}
	b.PowerOff()
	r.a.destroyEtcd()
	r.a.AwaitOutput("status", condition.EtcdDataLost)
	r.a.Run(0, "recover", "--all", "--yes")

	slots := runbooks.Await(t, r.a.Command, condition.SlotsUnserved)
	contains(t, slots.Run("redoubt status --cluster"), "0-8191", "8192-16383", "has no primary")
	slots.Do("(#noprimary)", func() {
		d := runbooks.Await(t, r.a.Command, condition.NoPrimary)
		contains(t, d.Run("redoubt status"), "b does not answer")
		contains(t, d.Run("redoubt cluster show"), "shop-0001-", "shard 1: no host") // the recovery has removed the node of b
		d.Do("`systemctl start redoubt-server`", func() { b.Start() })
		d.Finish()
	})
	slots.Finish()
	r.healthy()
}

func TestDrillScriptBlocksNode(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	r := newRig(t)
	db, aborted := r.client(), make(chan error, 1)
	go func() {
		aborted <- db.Eval(t.Context(), "redis.call('DEL', KEYS[1]) while true do end", []string{"orders"}).Err()
	}()

	d := runbooks.Await(t, r.a.Command, condition.ScriptBlocksNode)
	options := *r.app.options
	options.Addr = regexp.MustCompile(`127\.0\.0\.1:\d+`).FindString(d.Seen.Advice)
	contains(t, d.Run("redoubt status --cluster"), "script", options.Addr)
	d.Do("Send `SCRIPT KILL` to that node", func() {
		node := redis.NewClient(&options)
		defer node.Close()
		must(t, node.ScriptKill(t.Context()).Err())
	})
	contains(t, fmt.Sprint(<-aborted), "killed")
	d.Finish()
	r.healthy()
}

func TestDrillMemoryDiffers(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	r := newRig(t)
	r.a.publishWrongSnapshot(r.s3)
	r.a.Run(3, "verify", "--cluster", "shop") // instead of waiting for the daily round

	d := runbooks.Await(t, r.a.Command, condition.MemoryDiffers)
	contains(t, d.Expect(3, "redoubt verify"), "orders")
	contains(t, d.Run("redoubt repair --cluster shop --keep primary"), "aside/repair/")
	d.Finish()
	r.survivesPowerFailure()
}

// A move copies its slots from the newest snapshot, which has a key that the primary does not have.
func TestDrillMoveMismatch(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	r := startRig(newMachine(t, "a", testenv.Redoubt(t)), stores.StartVersityGW(t)).withShop("--cluster-mode", "enabled")
	r.a.publishSnapshotWith(r.s3, orderKeys[1])
	source := r.a.shop().Shards[0].Nodes[0]
	r.a.says(0, "cluster update shop --num-shards 2")

	d := runbooks.Await(t, r.a.Command, condition.MoveMismatch)
	contains(t, d.Seen.Message, source.Name)
	d.Do("save a replica's memory", func() { r.a.says(0, "snapshot create saved --cluster shop --from-node "+source.Name) })
	d.Finish()
	r.a.AwaitOutput("cluster ls", "shop available")
}
