package servers

import (
	"os"
	"testing"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestDeferredRestarts(t *testing.T) {
	testenv.Exhaustive(t)
	step := steps(t)
	s3, program := stores.StartVersityGW(t), testenv.Redoubt(t)
	a, b, c := newMachine(t, "a", program), newMachine(t, "b", program), newMachine(t, "c", program)
	const lease = "lease-ttl: 20s\n"
	nodeConfig := tempFile(t, lease)
	a.Start(a.InitArgs(s3, "--agent-config", tempFile(t, "node-config: "+nodeConfig))...).AwaitReady()
	b.Start(append(a.JoinArgs(), longLease(t)...)...).AwaitReady()
	c.Start(append(a.JoinArgs(), longLease(t)...)...).AwaitReady()
	a.AwaitServers("Redundant")
	app := a.createShop("--num-replicas-per-shard", "0", "--availability-zones", a.State().Self.AZ)

	step("with a voter down, a change is stored, and can be undone")
	c.PowerOff()
	a.AwaitOutput("server set --segment-age 2s --dry-run", "All restarts are deferred")
	a.says(0, "server set --segment-age 3s", "The change is stored")
	a.says(0, "server set --segment-age=", "Nothing restarts")
	t.Log("\n", a.Run(0, "server", "set", "--segment-age", "2s"))
	b.AwaitOutput("status", "redoubt server apply")
	b.AwaitOutput("settings", `segment-age +10s +earlier \(2s after server apply\)`)
	b.says(1, "server apply", "would break etcd's quorum")
	app.write(b)

	step("it returns, but the cluster has no room for its restart")
	must(t, os.WriteFile(nodeConfig, []byte(lease+"scrub-rate: 2mb\n"), 0o600))
	c.Start().AwaitReady()
	a.AwaitServers("Redundant")
	a.says(0, "server drain a", "stays until")
	a.says(0, "cluster update shop --set segment-age=1s --dry-run", "waits for room")
	a.says(0, "server set --segment-age 2s --dry-run", "restart of cluster shop is deferred")
	b.says(1, "server apply", "restarting server c", "restart of cluster shop is deferred")
	b.AwaitOutput("settings shop", `scrub-rate .* earlier \(2mb after cluster restart\)`)

	step("with room, the change finishes, but not through one that restarts nothing")
	a.says(0, "server undrain a")
	a.says(0, "server set --automatic-moves on", "Nothing restarts.", "An earlier one still needs restarts")
	b.says(0, "server apply", "restarting cluster shop", "All servers use the current settings")
	a.runsNodesWith("segment-age: 2s")
	b.AwaitOutput("settings shop", "scrub-rate +2mb +machine")
	app.write(b)
}
