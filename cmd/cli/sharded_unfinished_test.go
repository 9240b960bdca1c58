package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// A resharding checks for imports and restores before it writes the topology, so one can begin in between.
func TestUnfinishedImportOrRestoreCanEndInAShardedCluster(t *testing.T) {
	t.Parallel()
	for end, begin := range map[string][]any{
		"restore --cancel": {"LIVERESTORE", "BEGIN", "r", 1, "plan"},
		"import --cancel":  {"IMPORT", "BEGIN", "REPLACE"},
	} {
		t.Run(end, func(t *testing.T) {
			t.Parallel()
			c, etcdURL := newClusterWithoutEtcd(t), stores.StartEtcd(t, 1, stores.EtcdOptions{}).Endpoints()[0]
			c.yaml = strings.Replace(c.yaml, "shard: 2", "shard: 0\ncluster-enabled: true", 1)
			c.writeConfig(t, "etcd: "+etcdURL+"\n")
			line := func(text string) []string { return append(strings.Fields(text), "--config", c.config) }
			runInBackground(t, line("node")...)
			conn := client(t, c.listen)
			c.set(t, "k", "v")
			if err := conn.Do(t.Context(), begin...).Err(); err != nil {
				t.Fatal(err)
			}

			etcd, err := clientv3.New(clientv3.Config{Endpoints: []string{etcdURL}})
			if err != nil {
				t.Fatal(err)
			}
			defer etcd.Close()
			fence := etcdfence.OpenCluster(etcd, "shop", etcdfence.Options{})
			testenv.Eventually(t, testenv.Patience, "the shard has published its slots", func(ctx context.Context) error {
				_, err := fence.UpdateTopology(ctx, func(top *etcdfence.Topology) error {
					if !top.Has(1) {
						top.Shards = append(top.Shards, etcdfence.ShardEntry{Number: 1, State: etcdfence.Joining})
					}
					return nil
				})
				if slots, unread := fence.Slots(ctx); slots[0] == nil {
					return errors.Join(errors.New("it has not"), err, unread)
				}
				return nil
			})

			mustCLI(t, line(end)...)
			if err := conn.Set(t.Context(), "k", "w", 0).Err(); err != nil {
				t.Error(err)
			}
			if begin[0] == "LIVERESTORE" {
				clitest.WantContains(t, "the status", mustCLI(t, line("restore --status")...), "cancelled")
				begin[2] = "another"
				clitest.WantContains(t, "the next one", fmt.Sprint(conn.Do(t.Context(), begin...).Err()), "the cluster is sharded")
			}
		})
	}
}
