package servers

import (
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/test/runbooks"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// rig is the installation of a drill: the server a, and the cluster shop without replicas.
type rig struct {
	t   *testing.T
	a   *machine
	s3  *stores.S3
	app *application
}

func newRig(t *testing.T) *rig {
	return startRig(newMachine(t, "a", testenv.Redoubt(t)), stores.StartVersityGW(t)).withShop()
}

// startRig starts a rig that has no cluster yet. Its nodes have a long lease, because a primary that loses it on a
// busy machine would reload, which many of the faults prevent.
func startRig(a *machine, s3 *stores.S3, flags ...string) *rig {
	agent := tempFile(a.t, "node-config: "+tempFile(a.t, "lease-ttl: 10s"))
	a.Start(append(a.InitArgs(s3, "--agent-config", agent), flags...)...).AwaitReady()
	return &rig{t: a.t, a: a, s3: s3}
}

// withShop creates the cluster, and checks that all is well before the fault.
func (r *rig) withShop(flags ...string) *rig {
	r.t.Helper()
	r.app = r.a.createShop(append(strings.Fields(oneNode), flags...)...)
	r.healthy()
	return r
}

// healthy requires that the cluster accepts a write and has all earlier ones, and that health is ok.
func (r *rig) healthy() {
	r.t.Helper()
	r.app.write(r.a)
	r.a.awaitHealthy()
}

// awaitHealthy tolerates the warnings that follow from a small installation on a shared disk.
func (m *machine) awaitHealthy(tolerated ...string) {
	m.t.Helper()
	runbooks.AwaitHealthy(m.t, m.Command, append(tolerated, condition.NotRedundant, condition.DiskSlow)...)
}

// client returns a client of the cluster's endpoint that never retries.
func (r *rig) client() *redis.Client {
	options := *r.app.options
	options.MaxRetries, options.ReadTimeout, options.WriteTimeout = -1, patience, patience
	c := redis.NewClient(&options)
	r.t.Cleanup(func() { c.Close() })
	return c
}

// dialEtcd returns a client with all rights.
func (m *machine) dialEtcd() *clientv3.Client {
	etcd, err := member.Dial(m.Dir, m.State().Self.ClientURL())
	must(m.t, err)
	m.t.Cleanup(func() { etcd.Close() })
	return etcd
}

// restart does what `systemctl restart` does.
func (m *machine) restart(flags ...string) {
	m.Terminate(patience)
	m.Start(flags...)
}

// awaitSealed waits until the bucket has the cluster's whole log.
func (m *machine) awaitSealed() {
	m.t.Helper()
	m.AwaitOutput("status --cluster shop", "head 0 entries")
}
