package clients

import (
	"context"
	"fmt"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// runStore runs a program of the folder stores.
func (d *shardedDev) runStore(program string, args ...string) {
	t := d.t
	script, err := filepath.Abs(filepath.Join("stores", program))
	must(t, err)
	tools, interpreter := filepath.Join(testenv.Root(t), ".tools"), testenv.Tool(t, "node")
	if filepath.Ext(program) == ".py" {
		interpreter = filepath.Join(tools, "vector-stores", "bin", "python")
	}
	at := url.URL{Scheme: "redis", User: url.UserPassword("default", password), Host: local(d.Port)}
	wantOK(t, testenv.Start(t, testenv.Command{Name: program, Path: interpreter, Args: append([]string{script}, args...), Env: []string{
		"REDIS_URL=" + at.String(), "NODE_PATH=" + filepath.Join(tools, "clients", "node_modules"), "MEM0_TELEMETRY=False", "MEM0_DIR=" + t.TempDir(),
	}}))
}

func TestLibrariesForValkey(t *testing.T) {
	testenv.Exhaustive(t)
	t.Run("standalone", func(t *testing.T) {
		d := startShardedDev(t, "--module-dialect", "valkey")
		d.runStore("glide.js")
		d.runStore("mem0_store.py")
	})
	t.Run("cluster", func(t *testing.T) {
		startShardedDev(t, "--module-dialect", "valkey", "--shards", "2").runStore("glide.js", "cluster")
	})
}

func TestLlamaIndex(t *testing.T) {
	testenv.Exhaustive(t)
	d := startShardedDev(t)
	d.runStore("llamaindex_store.py")
	testenv.Eventually(t, testenv.Patience, "one snapshot for all calls of persist()", func(context.Context) error {
		info := d.run("", d.tool("redis-cli", "INFO", "persistence"))
		if !strings.Contains(info, "rdb_saves:1\r") || !strings.Contains(info, "rdb_bgsave_in_progress:0") {
			return fmt.Errorf("INFO has\n%s", info)
		}
		return nil
	})
}
