package servers

import (
	"context"
	"fmt"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal/level"
)

// The log of a cluster that nobody has written to does not show its level.
func TestRecoveryKeepsTheLevelOfAnEmptyCluster(t *testing.T) {
	testenv.Exhaustive(t)
	step := steps(t)
	a := newMachine(t, "a", testenv.Redoubt(t))
	a.Start(a.InitArgs(stores.StartVersityGW(t))...).AwaitReady()
	a.Run(0, "cluster", "create", "shop", "--num-replicas-per-shard", "0", "--node-memory", "256MiB", "--wait")
	testenv.Eventually(t, patience, "the status has the level", func(context.Context) error {
		if at := a.shop().Upgrade.FinalizedLevel; at != level.Newest {
			return fmt.Errorf("it has %d", at)
		}
		return nil
	})
	a.Run(0, "token", "create", "--role", "read") // any change waits until the bucket has the state

	step("etcd is lost")
	a.destroyEtcd()
	a.AwaitServers("No quorum", "a voter waiting .* a: etcd's data is lost")
	a.Run(0, "recover", "--all", "--yes")
	etcd, err := member.Dial(a.Dir, a.State().Self.ClientURL())
	must(t, err)
	defer etcd.Close()
	if at, err := etcdfence.Open(etcd, "shop", 0, etcdfence.Options{}).Level(t.Context()); at != level.Newest {
		t.Errorf("the shard is at level %d, want %d: %v", at, level.Newest, err)
	}
}
