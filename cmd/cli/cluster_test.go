package cli

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/walcmd"
	"github.com/redoubtdb/redoubt/dev/objectserver"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// cluster is a real etcd and an S3 endpoint, and the configuration file for
// them that node and the other commands share.
type cluster struct {
	config string
	yaml   string // the file's settings other than etcd
	listen string
	health string
	s3     *objectserver.Server
	etcd   *stores.Etcd // set by newEtcd
}

func newCluster(t *testing.T) *cluster {
	t.Helper()
	c := newClusterWithoutEtcd(t)
	c.newEtcd(t)
	return c
}

func newClusterWithoutEtcd(t *testing.T) *cluster {
	t.Helper()
	s3, err := objectserver.Start(t.Context(), objectserver.Config{
		Dir: t.TempDir(), Addr: "127.0.0.1:0", Bucket: "shop-redoubt", AccessKey: testAccessKey, SecretKey: testSecretKey,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s3.Close() })
	c := &cluster{config: filepath.Join(t.TempDir(), "node.yaml"), listen: testenv.FreeAddr(t), health: testenv.FreeAddr(t), s3: s3}
	c.yaml = fmt.Sprintf(`cluster: shop
shard: 2
node-id: n1
az: here
store: s3://shop-redoubt/prod
store-endpoint: %s
store-path-style: true
listen: %s
metrics-listen: %s
segment-age: 10ms
head-limit: 64MiB
lease-ttl: %v
`, s3.URL(), c.listen, c.health, longLease)
	c.writeConfig(t, "")
	return c
}

// newEtcd gives the cluster an etcd that knows nothing.
func (c *cluster) newEtcd(t *testing.T) {
	t.Helper()
	c.etcd = stores.StartEtcd(t, 1, stores.EtcdOptions{})
	c.writeConfig(t, "etcd: "+c.etcd.Endpoints()[0]+"\n")
}

func (c *cluster) writeConfig(t *testing.T, more string) {
	t.Helper()
	if err := os.WriteFile(c.config, []byte(c.yaml+more), 0o600); err != nil {
		t.Fatal(err)
	}
}

// run starts the node; the returned function stops it and returns the exit code.
func (c *cluster) run(t *testing.T) (output *syncBuffer, done <-chan int, stop func() int) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	output, ended := &syncBuffer{}, make(chan int, 1)
	go func() { ended <- Run(ctx, []string{"node", "--config", c.config}, output, output) }()
	t.Cleanup(cancel)
	return output, ended, func() int { cancel(); return <-ended }
}

// set writes a key once there is a primary.
func (c *cluster) set(t *testing.T, key, value string) {
	t.Helper()
	conn := client(t, c.listen)
	testenv.Eventually(t, testenv.Patience, "the node takes writes", func(ctx context.Context) error {
		return conn.Set(ctx, key, value, 0).Err()
	})
}

func TestNodeAndRecover(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	output, _, stop := c.run(t)
	c.set(t, "k", "v")
	if resp, err := http.Get("http://" + c.health + "/healthz"); err != nil || resp.Body.Close() != nil || resp.StatusCode != 200 {
		t.Errorf("healthz: %+v, %v", resp, err)
	}
	target := []string{"--config", c.config}
	with := func(args ...string) []string { return append(args, target...) }
	st := readJSON[admin.Status](t, with("status")...)
	if st.Cluster != "shop" || len(st.Shards) != 1 || st.Shards[0].Shard != 2 || st.Shards[0].Leader.ID != "n1" || st.Shards[0].Leader.Address != c.listen {
		t.Errorf("status: %+v", st)
	}
	testenv.Eventually(t, testenv.Patience, "everything is sealed", func(context.Context) error {
		if l := readJSON[walcmd.Listing](t, with("wal", "ls")...); l.Head.Entries > 0 {
			return fmt.Errorf("%+v", l.Head)
		}
		return nil
	})
	if _, stderr, code := cli(t, with("recover")...); code != exit.Failed || !strings.Contains(stderr, "etcd knows the shard") || !strings.Contains(stderr, "nothing to recover") {
		t.Errorf("recover of what is not lost: exit code %d, %s", code, stderr)
	}
	if code := stop(); code != exit.OK || output.String() != "" {
		t.Errorf("stopped with exit code %d and output %s", code, output)
	}

	c.newEtcd(t)
	output, done, _ := c.run(t)
	if code := <-done; code != exit.Failed || !strings.Contains(output.String(), "redoubt recover --help") {
		t.Errorf("a node in an etcd that has lost its data: exit code %d, %s", code, output)
	}
	if got := mustCLI(t, with("recover", "--dry-run")...); !strings.Contains(got, "Nothing was changed") || !strings.Contains(got, "last entry    2, written 2") {
		t.Errorf("recover --dry-run:\n%s", got)
	}
	r := readJSON[snapshot.Recovered](t, with("recover")...)
	if r.Shard != 2 || r.Position.Seq != 2 || r.Keys != 1 || r.EntryTime.IsZero() || len(r.Segments) == 0 || r.EpochBase < r.Position.Epoch {
		t.Errorf("recovered %+v", r)
	}
	if _, stderr, code := cli(t, with("recover")...); code != exit.Failed || !strings.Contains(stderr, "etcd knows the shard") {
		t.Errorf("recover twice: exit code %d, %s", code, stderr)
	}

	_, _, stop = c.run(t)
	c.set(t, "later", "w")
	if v, err := client(t, c.listen).Get(t.Context(), "k").Result(); v != "v" {
		t.Errorf("after the recovery: %q, %v", v, err)
	}
	wr := readJSON[admin.LogReport](t, with("wal", "verify")...)
	if !wr.OK || wr.First != 1 || wr.Last != 4 {
		t.Errorf("the log goes on behind what was recovered: %+v", wr)
	}
	if code := stop(); code != exit.OK {
		t.Errorf("exit code %d", code)
	}
}

// Status is looked at when something is wrong: without object storage it shows
// what etcd knows, and exits with 1.
func TestStatusWithoutObjectStorage(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.run(t)
	c.set(t, "k", "v")
	if err := c.s3.Close(); err != nil {
		t.Fatal(err)
	}
	out, stderr, code := cli(t, "status", "--config", c.config)
	if code != exit.Failed || !strings.Contains(stderr, "list snapshots") {
		t.Errorf("exit code %d, %s", code, stderr)
	}
	clitest.WantContains(t, "status", out, "primary   n1 at ", "snapshot  unknown, object storage is unavailable")
}

func TestRecoverNothing(t *testing.T) {
	c := newClusterWithoutEtcd(t)
	t.Setenv("REDOUBT_ETCD", stores.StartEtcd(t, 1, stores.EtcdOptions{}).Endpoints()[0]) // completes the file
	_, stderr, code := cli(t, "recover", "--config", c.config)
	if code != exit.NotFound || !strings.Contains(stderr, "neither segments nor snapshots") {
		t.Errorf("exit code %d, %s", code, stderr)
	}
	if _, stderr, code := cli(t, "status", "--config", c.config); code != exit.NotFound || !strings.Contains(stderr, "cluster shop has no shard 2") {
		t.Errorf("status of a shard that was never made: exit code %d, %s", code, stderr)
	}
}

// A config file that is wrong must not start a node.
func TestNodeConfigFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "node.yaml")
	if err := os.WriteFile(path, []byte("cluster: shop\nhead_limit: 1GiB\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"node", "--config", path}, {"status", "--config", path}} {
		_, stderr, code := cli(t, args...)
		if code != exit.Usage || !strings.Contains(stderr, path) || !strings.Contains(stderr, `unknown key "head_limit"`) {
			t.Errorf("%q: exit code %d, %s", args, code, stderr)
		}
	}
}
