package servers

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/runbooks"
	"github.com/redoubtdb/redoubt/test/snapshottest"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestRepairOnAServer(t *testing.T) {
	step := steps(t)
	s3, program := stores.StartVersityGW(t), testenv.Redoubt(t)
	a, b := newMachine(t, "a", program), newMachine(t, "b", program)
	a.Start(a.InitArgs(s3, longLease(t)...)...).AwaitReady()
	app := a.createShop("--num-replicas-per-shard", "0")
	app.write(a)
	b.Start(append(a.JoinArgs(), longLease(t)...)...).AwaitReady()
	contains(t, a.Run(2, "repair", "--cluster", "shop"), "--keep primary or --keep log")

	step("a new replica cannot apply the log")
	a.publishWrongSnapshot(s3)
	app.write(a)
	a.Run(0, "cluster", "update", "shop", "--num-replicas-per-shard", "1")
	for _, command := range []string{"status --cluster shop", "doctor --cluster shop", "cluster show shop"} {
		a.AwaitOutput(command, "redoubt repair ")
	}
	app.write(a)

	a.Run(0, "server", "restart", "a")
	contains(t, a.Log(), "it stays the primary")
	app.write(a) // the only voter was down, so the primary may have to be elected again

	step("one command repairs the shard")
	d := runbooks.Await(t, b.Command, condition.NodeQuarantined)
	contains(t, d.Run("redoubt status --cluster"), "redoubt repair ")
	out := d.Run("redoubt repair --cluster shop --keep primary")
	d.Finish()
	t.Log(out)
	saved, plain := s3.ObjectPath(regexp.MustCompile(`prod/shop/aside/\S+`).FindString(out)), filepath.Join(t.TempDir(), "dump.rdb")
	a.Run(0, "snapshot", "decrypt", saved, "--out", plain, "--encryption-key", "file:"+a.Dir.Path(home.MasterKey))
	content, err := os.ReadFile(plain)
	must(t, err)
	contains(t, string(content), "wrong")
	contains(t, a.Run(0, "repair", "--cluster", "shop", "--keep", "log"), "nothing was changed")
	a.Run(0, "failover", "--cluster", "shop")
	a.says(0, "event ls", "`redoubt failover` requested it")
	app.write(a)
	a.createSnapshot("after")
	a.awaitHealthy(condition.EndpointDown) // the machines share an address
}

// publishWrongSnapshot stores a valid snapshot in which the key orders has another type and value.
func (m *machine) publishWrongSnapshot(s3 *stores.S3) { m.publishSnapshotWith(s3, "orders") }

// publishSnapshotWith stores a valid snapshot of shard 0 that has only one key, with a wrong value.
func (m *machine) publishSnapshotWith(s3 *stores.S3, key string) {
	t, etcd := m.t, m.dialEtcd()
	store, err := s3segments.OpenStore(t.Context(), s3segments.Config{
		URL: s3.URL("prod"), Cluster: "shop", Endpoint: s3.Endpoint, Region: s3.Region, PathStyle: true, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey,
	})
	must(t, err)
	defer store.Close()
	m.awaitSealed()
	must(t, snapshottest.PublishWrong(t.Context(), snapshot.Open(store, "shop", snapshot.Options{}), etcdfence.Open(etcd, "shop", 0, etcdfence.Options{}), key))
}
