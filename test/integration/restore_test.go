package integration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// The drill of docs/operating/backup-and-restore.md#point-in-time-recovery. Every write makes a key, so a snapshot's count says how many are in it.
func TestRestoreDrill(t *testing.T) {
	t.Parallel()
	c := newCluster(t, stores.StartEtcd(t, 1, stores.EtcdOptions{}), stores.StartVersityGW(t))
	oldKey, newKey := c.Key, keytest.File(t)
	c.AddNodes(2, cluster.NodeOptions{Flags: []string{"--segment-age", "100ms", "--encrypt-snapshots"}})
	var sent, acknowledged []time.Time
	write := func(n int) {
		for range n {
			sent = append(sent, time.Now())
			must(t, dialPatiently(t, c.Setup, c.Primary().Addr).Set(t.Context(), fmt.Sprint("key:", len(sent)), "v", 0).Err())
			acknowledged = append(acknowledged, time.Now())
		}
	}
	write(50)
	c.Run("snapshot", "create")
	killed := c.Primary()
	c.Crash(killed)
	primary := c.Dial(c.PrimaryOtherThan(killed).Addr)
	defer primary.Close()
	write(50)
	c.Run("snapshot", "create")

	must(t, primary.ConfigSet(t.Context(), "log-retention", "7d").Err())
	testenv.Eventually(t, testenv.Patience, "status to show the retention", func(context.Context) error {
		if out := c.Run("status"); !strings.Contains(out, "(entry 1)") || !strings.Contains(out, "--log-retention 7d") {
			return fmt.Errorf("%s", out)
		}
		return nil
	})
	wantContains(t, "gc", c.Run("snapshot", "gc", "--keep-snapshots", "1"), "--log-retention 7d", "nothing to delete")
	wantContains(t, "ls", c.Run("snapshot", "ls"), "can be restored to any moment since")
	c.wantFailure(3, []string{"snapshot", "create", "--at", "-2d"}, "Choose from", "(entry 1)")
	c.wantFailure(2, []string{"snapshot", "create", "--at", ""}, "is not a time")
	c.wantFailure(2, []string{"snapshot", "create", "--at-seq", "0"}, "from 1 on")
	c.wantFailure(2, []string{"snapshot", "create", "--at", "-1s", "--at-seq", "3"}, "one of")

	var m snapshot.Manifest
	rng := seeded(t, 0)
	for range testenv.Rounds(t, 5) {
		at := acknowledged[1+rng.IntN(len(sent)-1)].Truncate(time.Millisecond)
		c.runJSON(&m, "snapshot", "create", "--at", moment.Format(at))
		least, _ := slices.BinarySearchFunc(acknowledged, at, time.Time.Compare)
		most, _ := slices.BinarySearchFunc(sent, at, time.Time.Compare)
		if n := m.Shards[0].Keys; n < least || n > most {
			t.Errorf("%d keys at %v, when %d were sent and %d acknowledged", n, at, most, least)
		}
	}

	drill := c.Named("drill")
	drill.Key = ""
	out, code := cluster.Run(t, drill.Command("snapshot", "import", "--from-cluster", clusterName, "--from-snapshot", m.Name, "--encryption-key", newKey+","+oldKey))
	if code != 0 || !strings.Contains(out, "encrypted, as the file is") {
		t.Fatalf("exit %d: %s", code, out)
	}
	second := drill.NewNode(t, cluster.NodeOptions{ID: "drill", Flags: []string{"--encryption-key", newKey}}).Start()
	for addr, want := range map[string]int{second.Addr: m.Shards[0].Keys, primary.Options().Addr: len(sent)} {
		testenv.Eventually(t, testenv.Patience, "each cluster to have its keys", func(ctx context.Context) error {
			db := c.Dial(addr)
			defer db.Close()
			if n, err := db.DBSize(ctx).Result(); err != nil || int(n) != want {
				return fmt.Errorf("%s has %d of %d: %v", addr, n, want, err)
			}
			return nil
		})
	}
	c.Run("snapshot", "rm", m.Name)
}
