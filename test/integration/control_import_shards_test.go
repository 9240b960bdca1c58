package integration

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// An import into two shards is canceled and started again. A resharding that is requested meanwhile follows the switch.
func TestControlPlaneImportsIntoShards(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	h := startHosts(t, 1, map[string]string{"segment-age": "1s"})
	c := h.startControl()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	server := testenv.StartRedis(t, "--repl-diskless-sync-delay", "0")
	old := redis.NewClient(&redis.Options{Addr: server.Addr, ReadTimeout: time.Minute})
	defer old.Close()
	must(t, old.Do(ctx, "DEBUG", "POPULATE", 1000).Err())

	want := spec.NewCluster("main")
	want.NodeMemory, want.ACLName, want.TLSEnabled, want.NumShards, want.NumReplicasPerShard = 256<<20, spec.OpenAccess, false, 2, 0
	_, err := c.Clusters.Create(ctx, want)
	must(t, err)
	reaches := func(phase wire.ImportPhase) func(*wire.Import, error) {
		return func(_ *wire.Import, err error) {
			t.Helper()
			must(t, err)
			_, err = c.Clusters.WaitImport(ctx, "main", phase, func(*wire.Import) {})
			must(t, err)
		}
	}
	has := func(keys int64, b string) {
		t.Helper()
		e := clusterStatus(t, c, "main").ClusterEndpoint
		db := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{fmt.Sprint(e.Address, ":", e.Port)}, ReadTimeout: time.Minute})
		defer db.Close()
		must(t, db.Del(ctx, "{a}none").Err())
		must(t, db.Del(ctx, "{b}none").Err())
		if size, got := db.DBSize(ctx), db.Get(ctx, "b"); size.Err() != nil || size.Val() != keys || got.Val() != b {
			t.Fatalf("%v and %v, want %d and %q", size, got, keys, b)
		}
	}
	from := wire.NewImport{Sources: []string{"redis://" + server.Addr}}
	reaches(wire.ImportFollowing)(c.Clusters.StartImport(ctx, "main", from))
	reaches(wire.ImportCanceled)(c.Clusters.CancelImport(ctx, "main"))
	has(0, "")

	reaches(wire.ImportFollowing)(c.Clusters.StartImport(ctx, "main", from))
	grow := reshardedCluster{t: t, api: c, name: "main"}.setShards(3)
	testenv.Eventually(t, testenv.Patience, "the resharding to wait for the import", func(context.Context) error {
		if text := fmt.Sprintf("%+v", clusterStatus(t, c, "main")); !strings.Contains(text, "an import") {
			return errors.New(text)
		}
		return nil
	})
	must(t, old.Set(ctx, "a", "moved", 0).Err())
	must(t, old.Rename(ctx, "a", "b").Err())
	reaches(wire.ImportSwitched)(c.Clusters.SwitchImport(ctx, "main", wire.SwitchImport{}))
	await(t, c, grow, nil)
	has(1001, "moved")
}
