package browser

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestConsoleThroughFailovers(t *testing.T) { play(t, "console.js", chromiumEnv(t)) }

func TestConsoleThroughResharding(t *testing.T) {
	testenv.Exhaustive(t)
	etcd := stores.StartEtcd(t, 1, stores.EtcdOptions{})
	play(t, "shards.js", chromiumEnv(t), "ETCD_URL="+etcd.Endpoints()[0], fmt.Sprint("ETCD_PID=", etcd.Process(0).PID()))
}

func TestConsoleThroughSwitchover(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	chromium := chromiumEnv(t)
	withDev(t, func(dir, ca string) {
		withDev(t, func(_, _ string) { runScript(t, "regions.js", dir, ca, chromium) }, "--standby-of", dir)
	})
}

func chromiumEnv(t *testing.T) string {
	testenv.NeedsPrograms(t)
	chromium, err := exec.LookPath("chromium")
	if err != nil {
		t.Fatalf("chromium is missing, run scripts/bootstrap: %v", err)
	}
	return "CHROMIUM=" + chromium
}

func TestKeysFollowTheRole(t *testing.T) { play(t, "roles.js") }

// play runs a script of this folder against a dev of its own.
func play(t *testing.T, script string, env ...string) {
	t.Parallel()
	withDev(t, func(dir, ca string) { runScript(t, script, dir, ca, env...) })
}

// withDev calls use with the directory and the CA file of a running dev.
func withDev(t *testing.T, use func(dir, ca string), flags ...string) {
	dev := cluster.NewDev(t, testenv.Redoubt(t), "--replicas", "1", "--segment-age", "4s", "--primary-port", strconv.Itoa(testenv.FreePort(t)))
	dev.WithControlPlane().Start(flags...)
	defer dev.Shutdown()
	use(dev.Dir, dev.API().CAFile)
}

func runScript(t *testing.T, script, dir, ca string, env ...string) {
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	root := testenv.Root(t)
	out, code, err := testenv.Run(ctx, testenv.Command{
		Name: script, Path: "node", Args: []string{filepath.Join(root, "test", "browser", script), testenv.Redoubt(t), dir},
		Env: append(env, "NODE_PATH="+filepath.Join(root, ".tools", "clients", "node_modules"), "NODE_EXTRA_CA_CERTS="+ca),
	})
	if t.Log(out); err != nil || code != 0 {
		t.Fatalf("%s ends with %d: %v", script, code, err)
	}
}
