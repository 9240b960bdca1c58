package servers

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestStandbyThatBecomesTooSmall(t *testing.T) {
	testenv.Exhaustive(t)
	step := steps(t)
	eastS3, westS3, program := stores.StartVersityGW(t), stores.StartVersityGW(t), testenv.Redoubt(t)
	east, west := newMachine(t, "east", program), newMachine(t, "west", program)
	east.Start(east.InitArgs(eastS3, cluster.MirrorArgs(t, westS3)...)...).AwaitReady()
	west.Start(west.InitArgs(westS3, append(cluster.MirrorArgs(t, eastS3), "--encryption-key", "file:"+east.Dir.Path(home.MasterKey))...)...)
	east.says(0, "parameter-group create cache --parameters maxmemory-policy=allkeys-lru")
	app := east.createShop("--num-replicas-per-shard", "0", "--mirror-store", "other",
		"--node-memory", "320MiB", "--cluster-mode", "enabled", "--parameter-group-name", "cache")
	db := redis.NewClient(app.options)
	defer db.Close()
	for i := range 64 {
		testenv.Eventually(t, patience, "a write", func(ctx context.Context) error { return db.SetRange(ctx, fmt.Sprint(i), 1<<20, "v").Err() })
	}

	step("a new standby has its source's memory and mode")
	west.AwaitReady()
	west.says(0, "standby create --cluster shop --num-replicas-per-shard 0 --mirror-store other", "was created")
	var standby wire.Resource[spec.Cluster]
	must(t, json.Unmarshal([]byte(west.Run(0, "cluster", "show", "shop", "--json")), &standby))
	if got := standby.Spec; got.NodeMemory != 320<<20 || got.ClusterMode != spec.ModeEnabled {
		t.Fatalf("the standby has %v of memory, and cluster mode %s", got.NodeMemory, got.ClusterMode)
	}

	step("both regions report too little memory, and refuse to switch over")
	west.says(0, "cluster update shop --node-memory 160MiB --wait")
	for _, m := range []*machine{west, east} {
		m.AwaitOutput("cluster ls --json", "StandbyUnfit.*would evict keys")
		for _, via := range []string{"", m.withToken()} {
			m.says(0, "standby status --cluster shop"+via, "unfit")
			m.says(1, "switchover --cluster shop"+via, "would evict keys")
		}
	}

	step("a promotion needs consent to the evictions")
	east.PowerOff()
	eastS3.Kill()
	const promote = "promote --cluster shop --allow-data-loss"
	west.says(1, promote, "--allow-key-loss")
	west.says(1, promote+west.withToken(), "--allow-key-loss")
	west.says(0, promote+" --allow-key-loss"+west.withToken(), "Warning", "primary")
}
