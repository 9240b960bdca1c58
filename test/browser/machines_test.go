package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestConsoleShowsMachines(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	chromium, program := chromiumEnv(t), testenv.Redoubt(t)
	s3 := stores.StartVersityGW(t)
	a, b, c := cluster.NewMachine(t, "a", program), cluster.NewMachine(t, "b", program), cluster.NewMachine(t, "c", program)
	a.Start(a.InitArgs(s3)...).AwaitReady()
	a.Run(0, "cluster", "create", "shop", "--num-replicas-per-shard", "0", "--node-memory", "256MiB", "--wait") // on a, so it stays healthy
	join := a.JoinArgs()
	b.Start(join...)
	c.Start(join...)
	a.AwaitServers("Redundant", "c voter ready")
	pids := func(m *cluster.Machine) string {
		etcd, err := os.ReadFile(m.Dir.Path(home.Run, "etcd.pid"))
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprintf("%d %s", m.PID(), etcd)
	}
	dir := t.TempDir() // scripts find the API as that of a dev
	endpoints := fmt.Appendf(nil, `{"api": {"url": %q, "token_file": %q}}`, a.State().APIURL(), a.Dir.Path(home.Token))
	if err := os.WriteFile(filepath.Join(dir, "redoubt.json"), endpoints, 0o600); err != nil {
		t.Fatal(err)
	}
	runScript(t, "machines.js", dir, a.Dir.Path(home.CA), chromium, "PIDS_b="+pids(b), "PIDS_c="+pids(c))
}
