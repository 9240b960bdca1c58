package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/cmd/cli/devcmd"
	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/snapshot"
)

// writeKeys sets n keys, and waits until they are sealed if that is asked for.
func writeKeys(t *testing.T, d *dev.Dev, dir, prefix string, n int, sealed bool) {
	t.Helper()
	c := client(t, d.Endpoints().Nodes[0].Address)
	for i := range n {
		if err := c.Set(t.Context(), fmt.Sprint(prefix, i), i, 0).Err(); err != nil {
			t.Fatal(err)
		}
	}
	if sealed {
		awaitSealed(t, dir)
	}
}

// countKeys is how many keys there are that begin with a prefix.
func countKeys(t *testing.T, d *dev.Dev, prefix string) int {
	t.Helper()
	keys, err := client(t, d.Endpoints().Nodes[0].Address).Keys(t.Context(), prefix+"*").Result()
	if err != nil {
		t.Fatal(err)
	}
	return len(keys)
}

func copyDir(t *testing.T, from, to string) {
	t.Helper()
	if err := errors.Join(os.RemoveAll(to), os.CopyFS(to, os.DirFS(from)), os.Chmod(to, 0o700)); err != nil {
		t.Fatal(err)
	}
}

// A copy of etcd's folder from before is put in its place: dev does not go on without
// what was written since, and brings it back when it is asked to.
func TestEtcdFolderPutBack(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	etcd, saved := filepath.Join(dir, "etcd"), filepath.Join(t.TempDir(), "etcd")
	cfg := dev.Config{Dir: dir, SegmentAge: 50 * time.Millisecond}
	stop := func(d *dev.Dev) {
		t.Helper()
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
	}
	d := startDev(t, cfg)
	writeKeys(t, d, dir, "before", 20, true)
	stop(d)
	copyDir(t, etcd, saved)
	d = startDev(t, cfg)
	writeKeys(t, d, dir, "after", 200, true)
	stop(d)

	copyDir(t, saved, etcd)
	d, err := dev.Start(t.Context(), cfg)
	if d != nil {
		d.Close()
	}
	if !errors.Is(err, snapshot.ErrEtcdBehind) || !strings.Contains(devcmd.ExplainStartError(t.Context(), err, dir).Error(), "--recover") {
		t.Fatalf("started on an old etcd: %v", err)
	}
	cfg.Recover = true
	d = startDev(t, cfg)
	if got := countKeys(t, d, "after"); got != 200 || d.Recovered().Shards[0].Aside != nil {
		t.Errorf("%d of 200 keys, recovered %+v", got, d.Recovered())
	}
	writeKeys(t, d, dir, "then", 5, true)
	mustCLI(t, "wal", "verify", "--dir", dir)
	stop(d)
	if _, err := dev.Start(t.Context(), cfg); !errors.Is(err, recovery.ErrKnown) {
		t.Errorf("recovered once more: %v", err)
	}
}
