package servers

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/runbooks"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// A power failure of all machines gives two conditions, because it also corrupts one disk.
func TestDrillNoQuorumAndEtcdMembersDiffer(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	onSite(t, func(s *site) {
		a, b, c := s.machines[0], s.machines[1], s.machines[2]
		const value, flipped = "a value on every disk", "A value on every disk"
		_, err := c.dialEtcd().Put(t.Context(), "canary", value)
		must(t, err)
		r := (&rig{t: t, a: a, s3: s.s3}).withShop("--availability-zones", "a")
		database := filepath.Join(home.EtcdMember, "snap", "db")
		testenv.Eventually(t, patience, "the value is on disk", func(context.Context) error {
			if !strings.Contains(c.read(database), value) {
				return errors.New("it is only in the raft log")
			}
			return nil
		})
		for _, m := range s.machines {
			m.PowerOff()
		}
		must(t, os.WriteFile(c.Dir.Path(database), []byte(strings.ReplaceAll(c.read(database), value, flipped)), 0o600))
		a.Start()

		d := runbooks.Await(t, a.Command, condition.NoQuorum)
		contains(t, d.Run("redoubt status"), "voter b does not answer", "voter c does not answer")
		a.explainsLostQuorum("b", "c") // its control plane has not started
		d.Do("`systemctl start redoubt-server`", func() { b.Start(); c.Start() })
		d.Finish()
		a.AwaitReady()
		r.app.write(a)

		d = runbooks.Await(t, a.Command, condition.EtcdMembersDiffer)
		out := d.Expect(3, "redoubt doctor")
		hash := regexp.MustCompile(regexp.QuoteMeta(c.State().Self.ClientURL()) + ` (has hash \w+)`).FindStringSubmatch(out)
		if hash == nil || 3*strings.Count(out, hash[1]) != strings.Count(out, "has hash") {
			t.Fatalf("doctor does not single out c:\n%s", out)
		}
		d.Run("redoubt server remove", "NAME", "c")
		c.Wait(patience)
		join := strings.Fields(d.Run("redoubt server token"))
		d.Do("join it", func() { c.Start(join[len(join)-4:]...).AwaitReady() })
		s.awaitMachines()
		d.Run("redoubt verify", "CLUSTER", "shop")
		d.Finish()
		r.healthy()
	})
}

func TestDrillEtcdDataLost(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	r := newRig(t)
	r.app.write(r.a) // not in the bucket yet
	r.a.destroyEtcd()

	d := runbooks.Await(t, r.a.Command, condition.EtcdDataLost)
	d.Do("(../guides/recover-etcd.md)", func() { // TestGuidesToServers follows that guide word for word
		contains(t, r.a.Run(0, "recover", "--all", "--dry-run"), "owner")
		contains(t, r.a.Run(0, "recover", "--all", "--yes"), "No acknowledged write was lost")
	})
	d.Finish()
	r.healthy()
}

func TestDrillRecoveryUnfinished(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	r := newRig(t)
	r.a.awaitSealed()
	r.a.PowerOff()
	key := tempFile(t, r.a.read(home.MasterKey))
	must(t, os.RemoveAll(string(r.a.Dir)))
	r.a.Start(r.a.InitArgs(r.s3, "--rebuild", "--encryption-key", "file:"+key)...).AwaitReady()

	d := runbooks.Await(t, r.a.Command, condition.RecoveryUnfinished)
	contains(t, d.Run("redoubt recover --all --dry-run"), "shop")
	d.Run("redoubt recover --all --yes")
	d.Finish()
	r.healthy()
}

// fillEtcd writes keys under filler/ until etcd, whose quota is 16 MiB, raises its alarm.
func fillEtcd(t *testing.T, etcd *clientv3.Client) {
	var err error
	for i := 0; err == nil; i++ {
		if _, err = etcd.Put(t.Context(), fmt.Sprint("filler/", i), strings.Repeat("x", 1<<20)); i > 16 {
			time.Sleep(100 * time.Millisecond) // etcd learns its size once a second
		}
	}
	if !errors.Is(err, rpctypes.ErrNoSpace) {
		t.Fatal(err)
	}
}

func TestDrillEtcdSpace(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	config := tempFile(t, "etcd-quota: 16MiB\n")
	r := startRig(newMachine(t, "a", testenv.Redoubt(t)), stores.StartVersityGW(t), "--config", config).withSmallHead()
	fillEtcd(t, r.a.dialEtcd())

	d := runbooks.Await(t, r.a.Command, condition.EtcdSpace)
	contains(t, d.Run("redoubt status"), "quota")
	d.Do("raise `etcd-quota`", func() { must(t, os.WriteFile(config, []byte("etcd-quota: 16GiB\n"), 0o600)) })
	d.Do("`systemctl restart redoubt-server`", func() { r.a.restart("--config", config) })
	r.a.AwaitReady()
	contains(t, d.Run("redoubt server ls"), "ready")
	d.Finish()
	r.healthy()
}

func TestDrillEtcdUnavailable(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	r := startRig(newMachine(t, "a", testenv.Redoubt(t)), stores.StartVersityGW(t))
	url, peer, certificate := "https://"+testenv.FreeAddr(t), "http://"+testenv.FreeAddr(t), r.a.Dir.Path(home.ServerCert)
	second := testenv.Start(t, testenv.Command{Name: "etcd", Path: testenv.Tool(t, "etcd"), Args: []string{
		"--data-dir", t.TempDir(), "--listen-client-urls", url, "--advertise-client-urls", url, "--enable-grpc-gateway=false",
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", "default=" + peer,
		"--cert-file", certificate, "--key-file", certificate, "--client-cert-auth", "--trusted-ca-file", r.a.Dir.Path(home.CA),
	}})
	testenv.Eventually(t, patience, "the second etcd is registered", func(context.Context) error {
		if out, code := cluster.Run(t, r.a.Command("etcd", "add", "second", url)); code != 0 {
			return errors.New(out)
		}
		return nil
	})
	r.withShop("--num-shards", "2", "--node-memory", "256MiB")
	second.Kill()

	d := runbooks.Await(t, r.a.Command, condition.EtcdUnavailable)
	contains(t, d.Run("redoubt etcd ls"), url)
	d.Do("Start its members on their existing disks", second.Restart)
	d.Finish()
	r.healthy()
}
