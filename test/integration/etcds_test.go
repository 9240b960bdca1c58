package integration

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// An operator without a control plane adds an etcd, loses each of the two in turn, and retires the second.
func TestSecondEtcdFromRegistrationToRetirement(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	ca, ctx := testenv.NewTLS(t), t.Context()
	secure := stores.EtcdOptions{TLS: ca, Mutual: true}
	c, second := cluster.StartTLS(t, clusterName, 1, ca), stores.StartEtcd(t, 1, secure)
	cert, key := ca.Issue("operator")
	etcd := func(args ...string) (string, int) {
		args = append(args, "--etcd", c.Etcd.Endpoints()[0], "--etcd-ca", ca.CAFile, "--etcd-cert", cert, "--etcd-key", key)
		return runRedoubt(t, nil, append([]string{"etcd"}, args...)...)
	}
	soon := func(command func(...string) (string, int), args ...string) {
		t.Helper()
		testenv.Eventually(t, testenv.Patience, strings.Join(args, " "), func(context.Context) error {
			if out, code := command(args...); code != 0 {
				return errors.New(out)
			}
			return nil
		})
	}
	start := func(shard int) *redis.Client {
		addr := c.NewNode(t, cluster.NodeOptions{
			ID: fmt.Sprint("node-", shard), Sharded: true, Shard: shard, Lease: 30 * time.Second,
			Flags: []string{"--segment-age", "200ms", "--auto-aof-rewrite-min-size", "1"},
		}).Start().Addr
		return dialPatiently(t, c.Setup, addr)
	}

	soon(etcd, "add", "second", second.Endpoints()[0])
	inMain, inSecond := start(0), start(1) // will have the keys b and a
	soon(c.Try, "reshard", "--shards", "2", "--dry-run")
	c.Run("reshard", "--shards", "2", "--yes")
	must(t, inSecond.Set(ctx, "a", "first", 0).Err())
	testenv.Eventually(t, testenv.Patience, "the shard's own snapshot", func(ctx context.Context) error {
		i, err := infoOf(ctx, inSecond)
		if err == nil && i.number("snapshot_age_seconds") < 0 {
			err = errors.New("there is none")
		}
		return err
	})
	moment := time.Now().UTC().Format(time.RFC3339Nano)

	second.Kill(0)
	must(t, inMain.Set(ctx, "b", "kept", 0).Err())
	second.Restart(0)
	second.WaitReady(0)
	c.Etcd.Kill(0)
	must(t, inSecond.Set(ctx, "a", "later", 0).Err())
	c.Etcd.Restart(0)
	c.Etcd.WaitReady(0)

	soon(etcd, "drain", "second")
	replacement := start(2)
	soon(c.Try, "reshard", "--drain", "--dry-run")
	c.Run("reshard", "--drain", "--yes")
	soon(etcd, "rm", "second")
	second.Kill(0)
	wantContains(t, "the keys", replacement.Get(ctx, "a").Val()+" "+inMain.Get(ctx, "b").Val(), "later kept")
	wantContains(t, "the history", c.Run("history", "a"), "first", "later")
	c.Run("snapshot", "create", "--name", "then", "--at", moment)
	c.Run("snapshot", "verify", "then")
	c.Run("snapshot", "gc")
}
