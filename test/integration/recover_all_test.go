package integration

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// wiper returns a function that empties an etcd of one member, which must be empty now.
func wiper(etcd *stores.Etcd) (wipe func()) {
	etcd.Kill(0)
	empty := etcd.SaveData()
	etcd.Restart(0)
	etcd.WaitReady(0)
	return func() {
		etcd.Kill(0)
		etcd.PutBack(empty)
		etcd.Restart(0)
		etcd.WaitReady(0)
	}
}

// Two encrypted clusters that have sealed nothing lose their etcd. A third one shares only the bucket.
func TestRecoverAllWithRunningNodes(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	etcd, s3 := stores.StartEtcd(t, 1, stores.EtcdOptions{}), stores.StartVersityGW(t)
	wipe := wiper(etcd)
	c := newCluster(t, etcd, s3)
	c.AddNodes(2, cluster.NodeOptions{Flags: []string{"--lease-ttl", shortTTL, "--segment-age", "1h"}})
	own := c.Addrs()
	sibling := c.AddNode(cluster.NodeOptions{Flags: []string{"--lease-ttl", shortTTL, "--segment-age", "1h", "--cluster", "sibling"}})
	c.AddNode(cluster.NodeOptions{EtcdURLs: stores.StartEtcd(t, 1, stores.EtcdOptions{}).Endpoints(), Flags: []string{"--cluster", "other"}})
	db := c.Dial(sibling.Addr)
	defer db.Close()
	must(t, db.Set(t.Context(), "k", "v", 0).Err())
	ws := startWritersBy(t, 2, func() []string { return own }, c.Dial)
	ws.waitAcks(200)

	wipe()
	ws.end()
	c.wantFailure(3, []string{"status"}, "etcd has lost shard 0", "redoubt recover --all")
	if out, _ := c.Try("doctor"); !strings.Contains(out, "redoubt recover --all") || strings.Contains(out, "Start its") {
		t.Errorf("doctor: %s", out)
	}
	c.wantFailure(2, []string{"recover", "--all"}, "add --yes")
	c.wantFailure(2, []string{"recover", "--all", "--yes", "--encryption-key", keytest.File(t)}, "encryption key")
	plan := c.Run("recover", "--all", "--dry-run")
	if wantContains(t, "the plan", plan, "Cluster it will be", "Cluster sibling will be", "cluster other is left alone"); strings.Contains(plan, "Recovered") {
		t.Errorf("the plan: %s", plan)
	}
	out := c.Run("recover", "--all", "--yes")
	t.Log(out)
	wantContains(t, "the recovery", out, "No acknowledged write was lost.")

	primary := c.Dial(c.Primary().Addr)
	defer primary.Close()
	ws.verify(primary)
	testenv.Eventually(t, testenv.Patience, "the sibling to serve", func(ctx context.Context) error {
		return errors.Join(db.Set(ctx, "new", "1", 0).Err(), db.Get(ctx, "k").Err())
	})
	c.Run("wal", "verify")
	c.Run("snapshot", "create")
	wantContains(t, "a second run", c.Run("recover", "--all"), "Nothing needs a recovery.")
}

func TestRecoverAllUnderAControlPlane(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	etcd, key, ctx := stores.StartEtcd(t, 1, stores.EtcdOptions{}), keytest.File(t), t.Context()
	wipe := wiper(etcd)
	h := startHostsOn(t, etcd, nil, 1, map[string]string{"lease-ttl": shortTTL})
	api, _ := h.client(h.control("control", "--backup-state", "--encryption-key", key), wire.Admin)
	want := spec.NewCluster("main")
	want.NodeMemory, want.ACLName, want.TLSEnabled, want.NumReplicasPerShard = 256<<20, spec.OpenAccess, false, 0
	made, err := api.Clusters.Create(ctx, want)
	must(t, err)
	await(t, api, made.Operation, nil)
	write(t, api, "main", "last")
	db := connectTo(t, api, "main")

	wipe()
	out := h.command("recover", "--all", "--yes", "--encryption-key", key)
	t.Log(out)
	wantContains(t, "the recovery", out, "will be restored from the copy", "No acknowledged write was lost.")
	testenv.Eventually(t, testenv.Patience, "the same client to be served", func(ctx context.Context) error {
		return errors.Join(db.Set(ctx, "new", "1", 0).Err(), db.Get(ctx, "last").Err())
	})
	wantContains(t, "a second run", h.command("recover", "--all", "--encryption-key", key), "Nothing needs a recovery.")
}
