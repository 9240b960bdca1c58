package servers

import (
	"context"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestNodesStopOnlyIfTheyCanStartAgain(t *testing.T) {
	testenv.Exhaustive(t)
	step := steps(t)
	s3, program := stores.StartVersityGW(t), testenv.Redoubt(t)
	a, b, c := newMachine(t, "a", program), newMachine(t, "b", program), newMachine(t, "c", program)
	a.Start(a.InitArgs(s3)...).AwaitReady()
	b.Start(a.JoinArgs()...).AwaitReady()
	app := a.createShop()
	c.Start(a.JoinArgs()...).AwaitReady()
	a.AwaitServers("Redundant")
	app.write(a)
	etcd, err := member.Dial(a.Dir, a.State().Self.ClientURL())
	must(t, err)
	defer etcd.Close()
	first, second := "file:"+a.Dir.Path(home.MasterKey), keytest.File(t)
	missing, path := second+".missing", strings.TrimPrefix(second, "file:")
	setKey := func(key string) string {
		out := a.Run(0, "cluster", "update", "shop", "--kms-key-arn", key, "--wait")
		awaitDataKeyUnder(t, etcd, key)
		app.write(a)
		return out
	}
	waits := func(why string, change func()) {
		before := reportedPIDs(t, etcd)
		change()
		a.AwaitOutput("cluster show shop", "keeps running, because it could not start again on [ab]: .*"+why)
		t.Log(a.shop().Reason)
		if app.write(a); !maps.Equal(before, reportedPIDs(t, etcd)) {
			t.Fatalf("a node was stopped: from %v to %v", before, reportedPIDs(t, etcd))
		}
	}

	step("a missing key is refused")
	a.refusesMissingKey("a, b, c")

	step("one that an earlier version has accepted stops no node, and the old key undoes it")
	waits("no such file", func() {
		resources, err := store.Open(t.Context(), etcd, store.Options{})
		must(t, err)
		shop, err := resources.Clusters.Get(t.Context(), "shop")
		must(t, err)
		shop.Spec.KMSKeyARN = missing
		_, err = resources.Clusters.Update(t.Context(), "the test", "shop", shop.Version, shop.Spec)
		must(t, err)
	})
	setKey(first)
	contains(t, fmt.Sprint(a.shop().EncryptionKeys), missing)
	a.createSnapshot("healed")

	step("a key is required while the data is under it")
	setKey(second)
	a.createSnapshot("second")
	must(t, os.Rename(path, path+".away"))
	contains(t, a.Run(2, "cluster", "update", "shop", "--kms-key-arn", first), "is required", path+":")
	must(t, os.Rename(path+".away", path))

	step("a machine that is down is named, and blocks nothing")
	c.PowerOff()
	a.AwaitServers("Degraded", "c voter down")
	out := setKey(first)
	t.Log(out)
	contains(t, out, "not tried on c (")
	must(t, os.Remove(path))

	step("a restart waits for the bucket, and needs no former key")
	s3.Kill()
	waits("the bucket is unavailable", func() { a.Run(0, "cluster", "restart", "shop") })
	s3.Restart()
	testenv.Eventually(t, patience, "the restart continues", func(context.Context) error {
		if pending := a.shop().PendingChanges; len(pending) > 0 {
			return fmt.Errorf("%q", pending)
		}
		return nil
	})
	app.write(a)
	a.createSnapshot("last")
}

// refusesMissingKey expects every one of some machines to try a new key for shop. One that stalls needs another attempt.
func (m *machine) refusesMissingKey(machines string) {
	m.t.Helper()
	m.AwaitOutput("cluster update shop --kms-key-arn file:"+m.Dir.Path("no.key"), "nothing was changed, because the key check failed on "+machines+", the control plane .*no such file")
}

func awaitDataKeyUnder(t *testing.T, etcd *clientv3.Client, key string) {
	t.Helper()
	testenv.Eventually(t, patience, "a data key under "+key, func(ctx context.Context) error {
		stored, err := clusterlog.Open(etcd, nil, nil, "shop", nil).Shard(0).Fence.DataKey(ctx)
		if record, _ := keyring.ParseRecord(stored); err == nil && record.Wrapped.Key != keytest.Open(t, key).ID() {
			err = fmt.Errorf("it is under %s", record.Wrapped.Key)
		}
		return err
	})
}

func reportedPIDs(t *testing.T, etcd *clientv3.Client) map[string]int {
	o, err := fleet.Open(etcd, fleet.Options{}).Overview(t.Context())
	must(t, err)
	pids := map[string]int{}
	for _, nodes := range o.Statuses {
		for name, s := range nodes {
			pids[name] = s.PID
		}
	}
	return pids
}
