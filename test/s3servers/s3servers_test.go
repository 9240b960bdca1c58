//go:build stores

// Package s3servers tests Redoubt with the S3 servers that the manual lists. `make stores` runs it.
package s3servers

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/storetest"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const storeURL = "s3://" + bucket + "/prod"

func TestSupportedServers(t *testing.T) {
	for name, c := range map[string]struct {
		start func(*testing.T) stores.S3Access
		syncs bool
	}{"MinIO": {startMinIO, true}, "SeaweedFS": {startSeaweedFS, false}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			access := c.start(t)
			checkStore(t, access)
			storetest.Run(t, s3segments.Config{
				URL: storeURL, Endpoint: access.Endpoint, PathStyle: true, AccessKey: access.AccessKey, SecretKey: access.SecretKey,
			})
			t.Run("RecoveryAndDoctor", func(t *testing.T) {
				report := run(t, recoverFromBucket(t, access).Command("doctor"), 0)
				if strings.Contains(report, "does not fsync") == c.syncs {
					t.Errorf("want a warning about fsync: %v\n%s", !c.syncs, report)
				}
			})
		})
	}
}

func TestGarageIsRefused(t *testing.T) {
	c := newCluster(t, startGarage(t))
	// The second node finds the objects that the first has left.
	node := c.NewNode(t, cluster.NodeOptions{}).Command
	for _, output := range []string{run(t, node, 1), run(t, node, 1), run(t, c.Command("doctor"), 3)} {
		if !strings.Contains(output, "does not support conditional writes") {
			t.Errorf("the output does not name the cause:\n%s", output)
		}
	}
}

// recoverFromBucket writes before and after a snapshot, and reads both values from a cluster with a new etcd.
func recoverFromBucket(t *testing.T, access stores.S3Access) testCluster {
	large := make([]byte, 2<<20) // too large for etcd
	rand.Read(large)
	lost := newCluster(t, access)
	node, client := lost.startPrimary()
	must(t, client.Set(t.Context(), "before", large, 0).Err())
	run(t, lost.Command("snapshot", "create"), 0)
	must(t, client.Set(t.Context(), "after", large, 0).Err())
	awaitSeal(t, client)
	node.Kill()
	lost.etcd.Kill(0)

	recovered := newCluster(t, access)
	run(t, recovered.Command("recover"), 0)
	_, client = recovered.startPrimary()
	for _, key := range []string{"before", "after"} {
		if got, err := client.Get(t.Context(), key).Result(); got != string(large) {
			t.Errorf("the value written %s the snapshot differs: %d bytes, %v", key, len(got), err)
		}
	}
	return recovered
}

func awaitSeal(t *testing.T, client *redis.Client) {
	t.Helper()
	testenv.Eventually(t, timeout, "the log is in the bucket", func(ctx context.Context) error {
		info := client.InfoMap(ctx, "redoubt")
		if sealed, committed := info.Item("Redoubt", "seq_sealed"), info.Item("Redoubt", "seq_committed"); sealed == "" || sealed != committed {
			return fmt.Errorf("sealed %q of %q: %v", sealed, committed, info.Err())
		}
		return nil
	})
}

type testCluster struct {
	cluster.Target
	t    *testing.T
	etcd *stores.Etcd
}

func newCluster(t *testing.T, access stores.S3Access) testCluster {
	etcd := stores.StartEtcd(t, 1, stores.EtcdOptions{})
	return testCluster{cluster.Target{Program: testenv.Redoubt(t), Name: "shop", EtcdURLs: etcd.Endpoints(), StoreURL: storeURL, Access: access}, t, etcd}
}

func (c testCluster) startPrimary() (*cluster.Node, *redis.Client) {
	node := c.NewNode(c.t, cluster.NodeOptions{Flags: []string{"--segment-age=1s"}}).Start()
	client := redis.NewClient(&redis.Options{Addr: node.Addr, ReadTimeout: timeout})
	c.t.Cleanup(func() { client.Close() })
	must(c.t, node.Ready(timeout, func(ctx context.Context) error { return client.Incr(ctx, "starts").Err() }))
	return node, client
}
