package servers

import (
	"context"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestStandbyIsDeletedAndCreatedAgain(t *testing.T) {
	testenv.Exhaustive(t)
	step := steps(t)
	eastS3, westS3, program := stores.StartVersityGW(t), stores.StartVersityGW(t), testenv.Redoubt(t)
	east, west := newMachine(t, "east", program), newMachine(t, "west", program)
	east.Start(east.InitArgs(eastS3, cluster.MirrorArgs(t, westS3)...)...).AwaitReady()
	west.Start(west.InitArgs(westS3, append(cluster.MirrorArgs(t, eastS3), "--encryption-key", "file:"+east.Dir.Path(home.MasterKey))...)...)
	key := "file:" + tempFile(t, strings.Repeat("0123456789abcdef", 4))
	app := east.createShop("--num-replicas-per-shard", "0", "--mirror-store", "other", "--kms-key-arn", key)
	app.write(east)
	west.AwaitReady()
	create := "standby create --cluster shop --mirror-store other --kms-key-arn " + key + smallCluster
	west.says(0, create, "was created")

	step("a deleted standby is not promoted, and can be created again")
	west.says(0, "cluster delete shop --wait")
	west.says(3, "promote --cluster shop --allow-data-loss --yes", "standby create")
	west.says(3, "failover --cluster shpo", "check its name")
	west.says(0, create, "was created")
	west.AwaitOutput("history orders --cluster shop", "SADD orders 1")

	step("commands on a server find the cluster's own key")
	west.says(0, "promote shop --dry-run", "data reaches")
	for _, m := range []*machine{east, west} {
		m.says(0, "wal verify --cluster shop")
		for _, args := range [][]string{{"doctor"}, {"doctor", "--cluster", "shop"}} {
			out, _ := cluster.Run(t, m.Command(args...)) // it also reports that one machine is not redundant
			if strings.Contains(out, "is required, but --encryption-key") {
				t.Errorf("%v in %s cannot decrypt the log:\n%s", args, m.Name, out)
			}
		}
	}

	step("the standby's timeout cancels a switchover")
	west.says(1, "switchover --cluster shop --allow-client-changes --timeout 1ns", "roles are unchanged")

	step("a copy of the promoted cluster accepts the first region's login")
	east.PowerOff()
	west.says(0, "promote --cluster shop --allow-data-loss --yes", "primary")
	west.AwaitOutput("cluster show shop", "primary, generation")
	west.says(0, "cluster create copy --restore-from shop --acl-name shop --wait"+smallCluster)
	file := t.TempDir() + "/ca.pem"
	west.says(0, "cluster connection copy --ca-file "+file)
	login := app.at(west, "copy")
	login.TLSConfig.RootCAs, login.TLSConfig.ServerName = west.certPool(file), "copy"
	c := redis.NewClient(login)
	defer c.Close()
	testenv.Eventually(t, patience, "a write to the copy", func(ctx context.Context) error { return c.SAdd(ctx, "orders", "copy").Err() })
}
