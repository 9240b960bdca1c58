package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/walcmd"
	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// redisDump is a file that a real redis-server wrote.
func redisDump(t *testing.T) string {
	t.Helper()
	server := testenv.StartRedis(t, "--dbfilename", "dump.rdb")
	c := client(t, server.Addr)
	ctx := t.Context()
	c.Set(ctx, "greeting", "from redis", 0)
	c.HSet(ctx, "user:1", "name", "Ada", "born", "1815")
	if err := c.Save(ctx).Err(); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(server.Dir(), "dump.rdb")
}

func TestImportIntoNewCluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	file := redisDump(t)
	with := func(args ...string) []string { return append(args, "--config", c.config) }
	out := mustCLI(t, with("snapshot", "import", file, "--name", "seed")...)
	clitest.WantContains(t, "snapshot import", out, "Imported 2 keys as snapshot seed (took ", "Shard 2 will start from this snapshot: start its nodes.", "2, 0 of them with an expiry")
	if _, stderr, code := cli(t, with("snapshot", "import", file)...); code != exit.Failed || !strings.Contains(stderr, "etcd knows the shard") || !strings.Contains(stderr, "name a new cluster") {
		t.Errorf("import twice: exit code %d, %s", code, stderr)
	}

	_, _, stop := c.run(t)
	c.set(t, "later", "w")
	if got, err := client(t, c.listen).HGet(t.Context(), "user:1", "name").Result(); got != "Ada" {
		t.Errorf("imported hash: %q, %v", got, err)
	}
	testenv.Eventually(t, testenv.Patience, "everything is sealed", func(context.Context) error {
		if l := readJSON[walcmd.Listing](t, with("wal", "ls")...); l.Head.Entries > 0 {
			return fmt.Errorf("%+v", l.Head)
		}
		return nil
	})
	if wr := readJSON[admin.LogReport](t, with("wal", "verify")...); !wr.OK || wr.First != 2 || wr.Last != 3 {
		t.Errorf("wal verify: %+v", wr)
	}
	mustCLI(t, with("snapshot", "create", "--name", "next")...)
	mustCLI(t, with("snapshot", "verify")...)
	if _, stderr, code := cli(t, with("snapshot", "rm", "seed")...); code != exit.OK {
		t.Errorf("rm of the import once there is another: exit code %d, %s", code, stderr)
	}
	if code := stop(); code != exit.OK {
		t.Errorf("exit code %d", code)
	}

	// etcd forgets the shard: the objects are no reason to begin with a file.
	c.newEtcd(t)
	if _, stderr, code := cli(t, with("snapshot", "import", file)...); code != exit.Failed || !strings.Contains(stderr, "holds data of a shard that etcd does not know") || !strings.Contains(stderr, "redoubt recover") {
		t.Errorf("import over data: exit code %d, %s", code, stderr)
	}
	if r := readJSON[snapshot.Recovered](t, with("recover")...); r.Keys != 3 || r.Snapshot != "next" {
		t.Errorf("recovered %+v", r)
	}
}

func TestImportUsage(t *testing.T) {
	t.Parallel()
	if _, stderr, code := cli(t, "snapshot", "import"); code != exit.Usage || !strings.Contains(stderr, "needs at least one RDB or append-only file") {
		t.Errorf("exit code %d, %s", code, stderr)
	}
	if _, stderr, code := cli(t, "dev", "--dir", t.TempDir(), "--recover", "--import", "x.rdb"); code == exit.OK || !strings.Contains(stderr, "data comes from one or the other") {
		t.Errorf("exit code %d, %s", code, stderr)
	}
}

func TestDevImport(t *testing.T) {
	t.Parallel()
	dir, file := t.TempDir(), redisDump(t)
	d := startDev(t, dev.Config{Dir: dir, Import: []string{file}})
	if in := d.Imported(); in == nil || in.Manifest.Shards[0].Keys != 2 {
		t.Errorf("imported %+v", in)
	}
	if got, err := client(t, d.Endpoints().Nodes[0].Address).Get(t.Context(), "greeting").Result(); got != "from redis" {
		t.Errorf("%q, %v", got, err)
	}
	if err := client(t, d.Endpoints().Nodes[0].Address).HExpire(t.Context(), "user:1", time.Hour, "name").Err(); err != nil {
		t.Errorf("a cluster that begins with a file lacks the newest commands: %v", err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	if _, stderr, code := cli(t, "dev", "--dir", dir, "--port", "0", "--s3-port", "0", "--api-port", "0", "--import", file); code != exit.Failed || !strings.Contains(stderr, "has data: start without --import") {
		t.Errorf("over data: exit code %d, %s", code, stderr)
	}
}

func TestImportStatusShowsAnAbandonedImport(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	l := startLaptop(t)
	l.cli("cluster", "create", "shop", "--node-memory", "64MiB", "--acl-name", "open-access", "--tls-enabled=false", "--wait")
	l.cli("import", "--cluster", "shop", "--background", "--from", "redis://"+testenv.StartRedis(t).Addr)
	l.cli("import", "--cluster", "shop", "--cancel")
	awaitStatus := func(want string) {
		t.Helper()
		testenv.Eventually(t, testenv.Patience, want, func(context.Context) error {
			if got := l.cli("import", "--cluster", "shop", "--status"); !strings.Contains(got, want) {
				return errors.New(got)
			}
			return nil
		})
	}
	awaitStatus("canceled")

	importer := client(t, l.primary("shop").Options().Addr)
	if err := importer.Do(t.Context(), "IMPORT", "BEGIN").Err(); err != nil {
		t.Fatal(err)
	}
	awaitStatus("is running")
	importer.Close()
	awaitStatus("has no importer")
}
