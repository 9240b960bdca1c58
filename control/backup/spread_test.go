package backup_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/backup"
	"github.com/redoubtdb/redoubt/control/internal/spread"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/internal/test/keytest"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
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
	c.Program = "false" // so an attempt fails if a slow helper leaves it to the leader
	c.Pool = backup.NewPoolWith("leader", c, func() spread.Room { return spread.Room{} })
	leader := backup.New(c).Encrypted(reconcile.Encryption{Keys: []string{key}}).(*backup.Worker)

	testenv.Eventually(t, time.Minute, "a snapshot of all shards", func(context.Context) error {
		st, err := leader.Create(t.Context(), "shop", "all", noProgress)
		if err == nil && (st.Keys != 2 || len(st.URIs) != 2) {
			t.Errorf("got %+v", st)
		}
		return err
	})
}
