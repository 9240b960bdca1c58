package backup_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/backup"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spread"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestAnotherControlPlaneTakesTheSnapshots(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	b, key := newBench(t), keytest.File(t)
	must(t, b.InitializeCluster(t.Context(), "shop", 2, nil, noProgress))
	b.shardNode(0, "b", key)
	b.shardNode(1, "a", key)
	var helping sync.WaitGroup
	t.Cleanup(helping.Wait)
	helping.Go(func() {
		backup.NewPoolWith("helper", b.config, func() spread.Room { return spread.Room{Memory: 1 << 40, Disk: 1 << 40} }).Help(t.Context())
	})
	c := b.config
	unable := c
	unable.Program = "false" // so an attempt fails if a slow helper leaves it to the leader
	c.Pool = backup.NewPoolWith("leader", unable, func() spread.Room { return spread.Room{} })
	leader := backup.New(c).Encrypted(reconcile.Encryption{Keys: []string{key}}).(*backup.Worker)

	testenv.Eventually(t, testenv.Patience, "a snapshot of all shards", func(context.Context) error {
		st, err := leader.Create(t.Context(), "shop", "all", noProgress)
		if err == nil && (st.Keys != 2 || len(st.URIs) != 2) {
			t.Errorf("got %+v", st)
		}
		return err
	})

	const unfinished = "snapshots/automatic-0001-killed/"
	b.objects("shop", unfinished+"0001.rdb")
	for _, cleanUp := range []bool{false, true} {
		guarded := leader.Guarded(func(context.Context) bool { return cleanUp })
		testenv.Eventually(t, testenv.Patience, "a snapshot of each shard", func(context.Context) error {
			return guarded.Maintain(t.Context(), "shop", func(reconcile.Log, time.Duration) bool { return true }, noProgress)
		})
		b.wantObjects("snapshots/automatic-0000-2", true)
		b.wantObjects("snapshots/automatic-0001-2", true)
		b.wantObjects(unfinished, !cleanUp)
	}
	for _, args := range [][]string{{"snapshot", "automatic", "--shard", "0"}, {"snapshot", "rm", "all"}} {
		if _, err := c.Pool.Run(t.Context(), c.Fence, spread.Task{Cluster: "shop", Args: args}); err == nil || !strings.Contains(err.Error(), "does more than") {
			t.Errorf("%q: %v", args, err)
		}
	}
}
