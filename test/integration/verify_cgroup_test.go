package integration

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/mem/memlimit"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// startInFakeCgroup starts a node in a private mount namespace, where a temporary directory stands for its cgroup.
// The usage there follows the node's real memory. The test fails if that exceeds the limit.
func startInFakeCgroup(t *testing.T, n *cluster.Node, limit int64) {
	dir := t.TempDir()
	write := func(name string, value int64) {
		next := filepath.Join(dir, "next")
		if err := errors.Join(os.WriteFile(next, fmt.Append(nil, value), 0o644), os.Rename(next, filepath.Join(dir, name))); err != nil {
			t.Error(err)
		}
	}
	write("memory.max", limit)
	n.Command.Args = append([]string{
		"--map-root-user", "--mount", "--propagation", "private", "sh", "-ec", `mount --bind "$0" /sys/fs/cgroup; exec "$@"`, dir, n.Command.Path,
	}, n.Command.Args...)
	n.StartAs("unshare")
	var accounting sync.WaitGroup
	t.Cleanup(accounting.Wait)
	accounting.Go(func() {
		var peak int64
		for backoff.Sleep(t.Context(), 5*time.Millisecond) == nil {
			used := memlimit.Private(n.PID())
			write("memory.current", used)
			peak = max(peak, used)
		}
		if t.Logf("the node took up to %d of %d MiB", peak>>20, limit>>20); peak < limit/4 || peak > limit {
			t.Error("that is over the limit, or was not measured")
		}
	})
}

// The key is too large for a second copy to fit.
func TestNodeThatOneKeyFillsIsVerifiedWithinItsCgroup(t *testing.T) {
	testenv.Measurement(t)
	const maxmemory = 160 << 20
	const limit = maxmemory*10/7 + 100<<20
	c := cluster.Start(t, "full", 1)
	n := c.NewNode(t, cluster.NodeOptions{Flags: []string{
		"--maxmemory", strconv.Itoa(maxmemory), "--auto-aof-rewrite-percentage", "0",
	}})
	startInFakeCgroup(t, n, limit)
	client := c.Dial(n.AwaitListening().Addr)
	defer client.Close()
	testenv.Eventually(t, cluster.Patience, "the node accepts writes", func(ctx context.Context) error { return client.Del(ctx, "board").Err() })
	if info := client.Info(t.Context(), "memory").Val(); !strings.Contains(info, fmt.Sprintf("total_system_memory:%d\r", limit)) {
		t.Fatalf("the node does not see its limit:\n%s", info)
	}
	for batch := 0; ; batch++ {
		if batch == 200 {
			c.Run("snapshot", "create")
		}
		add := []any{"ZADD", "board"}
		for i := range 200 {
			add = append(add, i, fmt.Sprintf("%01900d", 200*batch+i))
		}
		err := errors.Join(client.Do(t.Context(), add...).Err(), client.ZRemRangeByRank(t.Context(), "board", 0, 1).Err())
		if err != nil && batch > 200 && strings.HasPrefix(err.Error(), "OOM") {
			break
		} else if err != nil {
			t.Fatal(err)
		}
	}
	if out := c.Run("verify", "--only", "memory"); !strings.Contains(out, "memory and storage are equal") {
		t.Error(out)
	}
}
