package servers

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// setOtherStore is the command that names a location on an S3 server as the mirror store "other".
func setOtherStore(s3 *stores.S3, url string) string {
	return fmt.Sprintf("server set --mirror-store other=%s?endpoint=%s&path-style", url, s3.Endpoint)
}

// runsNodesWith waits until the machine has nodes, and the file of each has all the lines.
func (m *machine) runsNodesWith(lines ...string) {
	m.t.Helper()
	testenv.Eventually(m.t, patience, "the nodes' settings", func(context.Context) error {
		files, _ := filepath.Glob(m.Dir.Path(home.Agent, "nodes", "shop-0*", "node.yaml"))
		if len(files) == 0 {
			return fmt.Errorf("%s has no node", m.Name)
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			for _, line := range lines {
				if !strings.Contains(string(text), line+"\n") {
					return fmt.Errorf("no %q in %s (%v)", line, text, err)
				}
			}
		}
		return nil
	})
}

func TestSettingsOfThreeMachines(t *testing.T) {
	testenv.Exhaustive(t)
	step := steps(t)
	s3, program := stores.StartVersityGW(t), testenv.Redoubt(t)
	a, b, c := newMachine(t, "a", program), newMachine(t, "b", program), newMachine(t, "c", program)
	a.Start(a.InitArgs(s3, longLease(t)...)...).AwaitReady()
	b.Start(append(a.JoinArgs(), longLease(t)...)...).AwaitReady()
	c.Start(append(a.JoinArgs(), longLease(t)...)...).AwaitReady()
	app := a.createShop("--num-replicas-per-shard", "2", "--set", "head-limit=40MiB")

	step("wrong values change nothing")
	for line, reason := range map[string]string{
		"server set --segment-age 1":                  "a duration",
		"server set --segment-size 16mb":              "cluster shop could not start",
		"server set --changes-memory lots":            "not a size",
		"server set --host-grace 1ms":                 "at least 1s",
		"server set --oidc-file /missing/oidc.yaml":   "no such file",
		"server set --audit-log /missing/audit.log":   "no such file",
		"server set --audit-store s3://missing/audit": "--audit-store",
		"server set --audit-lock-days 3":              "needs --audit-store",
		setOtherStore(s3, "s3://missing/prod"):        "cannot use mirror store",
		setOtherStore(s3, s3.URL("prod")):             "own --store",
		"cluster update shop --set segment-size=16mb": "could not start",
	} {
		out, code := cluster.Run(t, b.Command(strings.Fields(line)...))
		if t.Logf("%s: %s", line, out); code == 0 || !strings.Contains(out, reason) {
			t.Errorf("%s: exit code %d, want a refusal with %q", line, code, reason)
		}
	}
	if secrets, err := b.Dir.Secrets(); err != nil || secrets.Revision != 0 {
		t.Fatalf("revision %d, %v", secrets.Revision, err)
	}

	step("one command changes every machine")
	b.says(0, "server set --segment-age 2s --scrub-interval 7d --changes-memory 2GiB --audit-store "+s3.URL("audit"), "restarting cluster shop")
	for _, m := range []*machine{a, b, c} {
		m.runsNodesWith("segment-age: 2s", "head-limit: 40mb", "audit-store: "+s3.URL("audit"))
	}
	c.AwaitOutput("settings", `changes-memory +2GiB +installation \(server set\)`, `lease-ttl .* machine .* on a`)

	step("a cluster overrides that, and goes back")
	a.says(0, "cluster update shop --set segment-age=1s,timeout=600 --wait")
	c.runsNodesWith("segment-age: 1s")
	t.Log("\n", c.Run(0, "settings", "shop"), c.Run(0, "settings", "--all"))
	a.says(0, "cluster update shop --unset segment-age --wait")
	c.runsNodesWith("segment-age: 2s")
	c.AwaitOutput("settings shop", "segment-age +2s +installation", "timeout +600 +cluster")

	step("an empty value undoes it")
	a.says(0, "server set --segment-age=")
	c.AwaitOutput("settings shop --all", "segment-age +10s +default")
	app.write(a)
	c.PowerOff()
	a.AwaitOutput("settings", "c does not answer", "changes-memory")
}
