package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/test/stores"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

func TestConsoleThroughFailovers(t *testing.T) { play(t, "console.js", chromiumEnv(t)) }

func TestConsoleThroughResharding(t *testing.T) {
	testenv.Extended(t)
	etcd := stores.StartEtcd(t, 1, stores.EtcdOptions{})
	play(t, "shards.js", chromiumEnv(t), "ETCD_URL="+etcd.Endpoints()[0], fmt.Sprint("ETCD_PID=", etcd.Process(0).PID()))
}

func TestConsoleThroughSwitchover(t *testing.T) {
	testenv.Extended(t)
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
	const nodePorts = 18
	program, dir, first := testenv.Redoubt(t), t.TempDir(), testenv.FreePorts(t, nodePorts)
	dev := testenv.Start(t, testenv.Command{Name: "dev", Path: program, Forbid: testenv.RedoubtForbid, Args: append([]string{
		"dev", "--dir", dir, "--replicas", "1", "--segment-age", "4s", "--lease-ttl", "20s",
		"--port", strconv.Itoa(testenv.FreePorts(t, 2)), "--primary-port", strconv.Itoa(testenv.FreePort(t)),
		"--s3-port", strconv.Itoa(testenv.FreePort(t)), "--api-port", strconv.Itoa(testenv.FreePort(t)),
		"--node-ports", fmt.Sprintf("%d-%d", first, first+nodePorts-1),
	}, flags...)})
	defer func() { // killed, it would leave its clusters' nodes running
		if code := dev.Interrupt(2 * time.Minute); code != 0 {
			t.Errorf("dev ends with %d", code)
		}
	}()
	var endpoints struct {
		API struct {
			CA string `json:"ca_file"`
		}
	}
	testenv.Eventually(t, 2*time.Minute, "dev is ready", func(context.Context) error {
		b, err := os.ReadFile(filepath.Join(dir, "redoubt.json"))
		if err != nil {
			return err
		}
		return json.Unmarshal(b, &endpoints)
	})
	use(dir, endpoints.API.CA)
}

func runScript(t *testing.T, script, dir, ca string, env ...string) {
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	root := testenv.Root(t)
	out, code, err := testenv.Run(ctx, testenv.Command{
		Name: script, Path: "node", Args: []string{filepath.Join(root, "internal", "test", "browser", script), testenv.Redoubt(t), dir},
		Env: append(env, "NODE_PATH="+filepath.Join(root, ".tools", "clients", "node_modules"), "NODE_EXTRA_CA_CERTS="+ca),
	})
	if t.Log(out); err != nil || code != 0 {
		t.Fatalf("%s ends with %d: %v", script, code, err)
	}
}
