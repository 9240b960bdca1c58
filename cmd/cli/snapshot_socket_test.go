package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestMemoryIsSavedWithOnlyTheNodesDirectory(t *testing.T) {
	t.Parallel()
	c, etcd := newClusterWithoutEtcd(t), stores.StartEtcd(t, 1, stores.EtcdOptions{})
	dir := filepath.Join(t.TempDir(), strings.Repeat("d", 120)) // too long for a socket's address
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	c.config = filepath.Join(dir, "node.yaml")
	c.yaml = strings.Replace(c.yaml, "segment-age: 10ms", "segment-age: 1h\nsnapshot-socket: "+dir+"/snapshot.sock", 1)
	c.writeConfig(t, "etcd: "+etcd.Endpoints()[0]+"\n")
	says(t, exit.Failed, "no node answers", "snapshot create --from-node", dir)
	node := testenv.Start(t, testenv.Command{
		Name: "node", Path: testenv.Redoubt(t), Args: []string{"node", "--config", c.config},
		Env: []string{"AWS_ACCESS_KEY_ID=" + testAccessKey, "AWS_SECRET_ACCESS_KEY=" + testSecretKey, "AWS_EC2_METADATA_DISABLED=true"},
	})
	c.set(t, "k", "first")
	conn := client(t, c.listen)
	if err := conn.ConfigSet(t.Context(), "requirepass", "unknown to the command").Err(); err != nil {
		t.Fatal(err)
	}
	says(t, exit.Failed, "NOAUTH", "snapshot create --snapshot-socket= --from-node n1 --config", c.config)
	says(t, exit.OK, "(?s)keys +1,.*Writes resumed", "snapshot create early --from-node n1 --config", c.config)
	says(t, exit.Usage, "belongs to shard 2 of cluster shop", "snapshot create --cluster other --from-node", dir)

	if err := conn.Set(t.Context(), "k", "only in memory", 0).Err(); err != nil {
		t.Fatal(err)
	}
	etcd.Kill(0)
	stranger := newCluster(t)
	runInBackground(t, "node", "--config", stranger.config)
	stranger.set(t, "k", "another cluster of that name")
	says(t, exit.Failed, "belong to another etcd", "snapshot create --etcd= --store-endpoint "+stranger.s3.URL()+" --from-node", dir)
	says(t, exit.OK, "(?s)Snapshot saved is verified.*continuing without etcd", "snapshot create saved --from-node", dir)

	node.Kill()
	c.newEtcd(t)
	mustCLI(t, "recover", "--config", c.config)
	runInBackground(t, "node", "--config", c.config)
	testenv.Eventually(t, testenv.Patience, "the saved write", func(ctx context.Context) error {
		if got, err := conn.Get(ctx, "k").Result(); got != "only in memory" {
			return fmt.Errorf("%q, %v", got, err)
		}
		return nil
	})
	says(t, exit.OK, `"deleted": "early"`, "snapshot delete early --json --config", c.config)
}
