package servers

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func steps(t *testing.T) func(string) {
	testenv.Extended(t)
	t.Parallel()
	began := time.Now()
	return func(name string) { t.Helper(); t.Logf("%3.0f s: %s", time.Since(began).Seconds(), name) }
}

func TestMembership(t *testing.T) {
	step := steps(t)
	s3, program := stores.StartVersityGW(t), testenv.Redoubt(t)
	a, b, c, d := newMachine(t, "a", program), newMachine(t, "b", program), newMachine(t, "c", program), newMachine(t, "d", program)
	a.Start(a.InitArgs(s3)...).AwaitReady()
	contains(t, a.Log(), "Not yet redundant", "redoubt server --join ", a.Dir.Path(home.MasterKey))
	contains(t, a.Run(1, "server", "remove", "a"), "the only voter")

	step("bad tokens")
	join := a.JoinArgs()
	good, err := roster.ParseToken(join[3])
	must(t, err)
	b.refuses("token is wrong, or was revoked", "--join", join[1], "--token", roster.Token{CA: good.CA, Secret: rand.Text()}.Text())
	b.refuses("CA does not match", "--join", join[1], "--token", roster.Token{CA: strings.Repeat("0", 64), Secret: good.Secret}.Text())
	b.refuses("token expired", a.JoinArgs("--ttl", "1ns")...)
	a.revokesAToken(b)

	step("a join dies after its request, and two others run at once")
	half := roster.Machine{ID: "half", Name: "d", AZ: "d", Address: "127.0.0.1", EtcdPort: d.Port}
	must(t, errors.Join(os.Mkdir(string(d.Dir), 0o700), d.Dir.Save(home.State{Self: half})))
	_, err = peer.RequestJoin(t.Context(), join[1], good, half, "v99.0.0")
	must(t, err)
	etcd, err := member.Dial(a.Dir, a.State().Self.ClientURL())
	must(t, err)
	defer etcd.Close()
	_, err = etcd.MemberAddAsLearner(t.Context(), []string{half.RaftURL()})
	must(t, err)
	b.Start(join...)
	c.Start(join...)
	a.AwaitServers("Redundant", "a voter ready", "b voter ready", "c voter ready", "d worker down")
	files := newConfigFiles(t)
	d.Start(append(join, "--config", files.server)...).AwaitReady()
	d.AwaitServers("Redundant", "d worker ready")
	app := d.createShop()
	d.hasDefaults(spec.DefaultsV2)
	d.hasFixedReserve()
	d.refusesMissingKey("a, b, c, d")
	app.write(b)
	contains(t, c.Run(0, "cluster", "show", "shop"), "file:"+a.Dir.Path(home.MasterKey))
	contains(t, c.Run(0, "status", "--cluster", "shop"), "primary", "Health: ")
	d.awaitDoctor("ok etcd 3 of 3", "ok store .*conditional", "ok limits shop: ", "ok log shop: .*intact", `\w+ disks .*p99 during`, "ok clocks 6 read")
	c.AwaitOutput("cluster ls", "HEALTH shop available .* ok$")

	step("a mistake in any of the four files stops nothing")
	c.refusesTypos(d, files)

	step("the first machine dies, and returns wiped")
	a.PowerOff()
	b.AwaitServers("Degraded", "a voter down .*MachineDown", "b voter ready", "c voter ready")
	b.AwaitOutput("status", "voter a does not answer .* `redoubt server remove a`")
	b.AwaitOutput("event ls --resource hosts/a", "Warning MachineDown voter a does not answer")
	contains(t, b.Log()+c.Log(), "etcd: lost TCP streaming connection")
	contains(t, b.Run(1, "server", "restart"), "would break etcd's quorum")
	contains(t, b.Run(1, "server", "remove", "c"), "would break etcd's quorum")
	b.AwaitOutput("server set --segment-age 2s --dry-run", "Server a is down", "All restarts are deferred.* replace a, and then run `redoubt server apply`")
	b.says(2, "cluster update shop --segment-age 2s", "--set segment-age=VALUE")
	wiped := newMachine(t, "a", program)
	wiped.refuses("already has an installation", wiped.InitArgs(s3)...)
	wiped.refuses("these are running: b, c", wiped.InitArgs(s3, "--rebuild", "--encryption-key", "file:"+a.Dir.Path(home.MasterKey))...)
	join = b.JoinArgs()
	wiped.refuses("redoubt server remove a", join...)

	step("its removal revokes its access, and the worker gets its vote")
	contains(t, b.Run(0, "server", "remove", "a"), "access keys", "master key")
	wiped.refuses("revoked", join...)
	a.audited("server.join", "ok", "join-token "+good.ID(), "server/b")
	b.audited("server.remove", "ok", "server/a")
	revoked, err := member.Dial(a.Dir, b.State().Self.ClientURL())
	must(t, err)
	defer revoked.Close()
	if _, err := revoked.Get(t.Context(), "key"); !errors.Is(err, rpctypes.ErrPermissionDenied) {
		t.Fatalf("etcd's answer to the removed machine: %v", err)
	}
	contains(t, b.Run(1, "cluster", "ls", "--api", b.State().APIURL(), "--api-ca", b.Dir.Path(home.CA), "--token-file", a.Dir.Path(home.Token)), "token")
	b.AwaitServers("Redundant", "d voter ready")
	app.write(d)

	step("a voter that loses its data returns as another member")
	lost := c.State().MemberID
	c.destroyEtcd()
	testenv.Eventually(t, patience, "a new member", func(context.Context) error {
		if c.State().MemberID == lost {
			return errors.New("it has its old ID")
		}
		return nil
	})
	c.AwaitServers("Redundant", "c voter ready")

	step("a running server removes itself, and is replaced")
	wiped.Start(d.JoinArgs()...).AwaitReady()
	b.AwaitOutput("server remove b --dry-run", "cannot be undone", "Dry run")
	b.Run(0, "server", "remove", "b")
	if code := b.Wait(patience); code != 2 {
		t.Errorf("exit code %d", code)
	}
	if _, err := b.Dir.Secrets(); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("its secrets: %v", err)
	}
	wiped.AwaitServers("Redundant", "a voter ready")
	app.write(wiped)

	step("a server joins again right after its removal")
	d.Run(0, "server", "remove", "c")
	c.Start(d.JoinArgs()...).AwaitReady()
	c.AwaitServers("Redundant", "c voter ready")
	app.write(c)
}

func TestUpgradeAndRecovery(t *testing.T) {
	step := steps(t)
	s3, old, next := stores.StartVersityGW(t), testenv.Redoubt(t), testenv.RedoubtOfVersion(t, t.TempDir(), "v1.10.0")
	a, b, c := newMachine(t, "a", old), newMachine(t, "b", old), newMachine(t, "c", next)
	all := []*machine{a, b, c}
	a.Start(a.InitArgs(s3)...).AwaitReady()
	b.Start(a.JoinArgs()...).AwaitReady()
	b.AwaitServers("Not yet redundant", "b learner ready")
	app := a.createShop()
	app.write(a)
	c.Start(b.JoinArgs()...)
	a.AwaitServers("Redundant", "c voter ready")

	step("SIGTERM hands over")
	primary := a
	if slices.ContainsFunc(a.shop().Shards[0].Nodes, func(n spec.NodeStatus) bool { return n.Role == "primary" && n.Host == "b" }) {
		primary = b
	}
	if code := primary.Terminate(patience); code != 0 {
		t.Fatalf("exit code %d", code)
	}
	contains(t, primary.Log(), "handed over a primary")
	app.write(c)
	primary.Install(next)
	primary.Start().AwaitReady()
	if got := c.shop().EngineVersion; got == "v1.10.0" {
		t.Fatal("the cluster was upgraded before the last server")
	}

	step("the last restart upgrades the cluster")
	last := map[*machine]*machine{a: b, b: a}[primary]
	last.Install(next)
	c.AwaitServers("Redundant")
	contains(t, c.Run(0, "server", "restart", last.Name), "v1.10.0")
	c.AwaitOutput("cluster show shop", "status available", "v1.10.0 running .* v1.10.0 running")
	newMachine(t, "d", old).refuses("install that version", a.JoinArgs()...)
	app.write(a)

	step("all of etcd's data is destroyed")
	shop := c.shop()
	for _, m := range all {
		m.destroyEtcd()
	}
	b.AwaitServers("No quorum", "b voter waiting .* b: etcd's data is lost")
	saveReplica(all, shop)
	must(t, os.Rename(s3.ObjectPath("prod/shop/snapshots/memory"), filepath.Join(t.TempDir(), "gone"))) // the recovery must not need it
	contains(t, b.Run(0, "recover", "--all", "--yes"), "No acknowledged write was lost")
	b.awaitThreeVoters()
	app.write(c)

	step("a lone survivor needs --force, and the old quorum gives way when it returns")
	a.Kill()
	b.Kill()
	c.AwaitServers("No quorum", "c voter waiting")
	c.explainsLostQuorum("a", "b")
	contains(t, c.Run(1, "recover", "--all", "--yes"), "add --force", "writes that only they hold will be lost")
	c.Run(0, "recover", "--all", "--yes", "--force")
	a.Start()
	b.Start()
	c.AwaitServers("Redundant", "a voter ready", "b voter ready", "c voter ready")
	if kept, _ := filepath.Glob(a.Dir.Path("etcd.aside-*")); len(kept) == 0 {
		t.Error("the old etcd's data was not kept")
	}
	app.write(a)

	step("one verb fails over with a token, and without the API")
	c.AwaitOutput("failover --cluster shop"+a.withToken(), "Shard 0 of cluster shop has failed over")
	c.AwaitOutput("failover --cluster shop", "is the primary of shard 0, epoch")
	app.write(a)
}

func TestOneMachine(t *testing.T) {
	step := steps(t)
	s3, program := stores.StartVersityGW(t), testenv.Redoubt(t)
	a := newMachine(t, "a", program)
	a.refuses("no installation to rebuild", a.InitArgs(s3, "--rebuild")...)
	a.Start(a.InitArgs(s3, "--etcd-quota", "16MiB", "--stop-nodes-on-exit")...).AwaitReady()

	step("a full etcd recovers by itself")
	etcd, err := member.Dial(a.Dir, a.State().Self.ClientURL())
	must(t, err)
	defer etcd.Close()
	fillEtcd(t, etcd)
	_, err = etcd.Delete(t.Context(), "filler/", clientv3.WithPrefix())
	must(t, err)
	testenv.Eventually(t, patience, "room in etcd", func(ctx context.Context) error {
		_, err := etcd.Put(ctx, "filler/", strings.Repeat("x", 1<<20))
		return err
	})

	step("a sole voter restarts, and renews its certificates")
	a.Run(0, "server", "restart")
	served := func() string {
		conn, err := tlsfiles.Client{CAFile: a.Dir.Path(home.CA), CertFile: a.Dir.Path(home.HostCert), KeyFile: a.Dir.Path(home.HostCert)}.Dial(t.Context(), "tcp", a.State().Self.At(a.Port))
		must(t, err)
		defer conn.Close()
		return conn.(*tls.Conn).ConnectionState().PeerCertificates[0].SerialNumber.String()
	}
	before := served()
	if a.Run(0, "server", "renew"); served() == before {
		t.Error("etcd still serves the old certificate")
	}
	r, err := http.Get(fmt.Sprint("http://127.0.0.1:", a.Port+6, "/metrics"))
	must(t, err)
	metrics, err := io.ReadAll(r.Body)
	must(t, errors.Join(err, r.Body.Close()))
	contains(t, string(metrics), `"etcd-server"`, `"etcd-peer"`, `"server-ca"`, `"etcd-peer-ca"`, "etcd_disk_wal_fsync_duration_seconds_bucket", "redoubt_health_conditions")
	a.awaitDoctor("ok store .*conditional", "warning etcd etcd has 1 of 3 voters")
	a.Run(0, "server", "rotate", "master-key", "--confirm", a.stageKey())
	a.Run(2, "cluster", "create", "shop", "--num-replicas-per-shard", "99") // leaves no user behind
	app := a.createShop("--num-replicas-per-shard", "0")
	app.write(a)

	step("an import is encrypted like a new cluster's snapshots")
	a.importsEncrypted()

	step("an idle server is quiet")
	a.becomesQuiet()

	step("new access keys reach the running node, and so does a new CA")
	a.Run(0, "server", "check-bucket")
	a.replaceAccessKeys(s3)
	contains(t, a.Run(1, "server", "set", "--access-keys", "none"), "nothing was changed: server a cannot read the bucket with its own credentials")
	ca := a.rotateCAs()
	app.write(a)

	step("a rebuild from the bucket and the key")
	testenv.Eventually(t, patience, "the whole log is sealed", func(ctx context.Context) error {
		state, err := clusterlog.Open(etcd, nil, nil, "shop", nil).Shard(0).Fence.State(ctx)
		if err == nil && state.HeadEntries > 0 {
			err = fmt.Errorf("the head has %d entries", state.HeadEntries)
		}
		return err
	})
	key := filepath.Join(t.TempDir(), "key")
	a.Terminate(patience)
	must(t, errors.Join(os.Rename(a.Dir.Path(home.MasterKey), key), os.RemoveAll(string(a.Dir)), os.WriteFile(key+"2", bytes.Repeat([]byte("0"), 64), 0o600)))
	a.Name = "z"
	a.refuses("must name the master key", a.InitArgs(s3, "--rebuild")...)
	a.refuses("not this installation's master key", a.InitArgs(s3, "--rebuild", "--encryption-key", "file:"+key+"2")...)
	a.Start(a.InitArgs(s3, "--rebuild", "--encryption-key", "file:"+key)...).AwaitReady()
	contains(t, a.read(home.CA), ca)
	contains(t, a.Run(1, "cluster", "ls"), "recover --all")
	a.AwaitOutput("status", "critical RecoveryUnfinished")
	a.Run(0, "recover", "--all", "--yes", "--allow-data-loss")
	app.write(a)
	a.hasDefaults(spec.DefaultsV2)
	a.hasFixedReserve()
	if tokens := a.Run(0, "token", "ls"); strings.Contains(tokens, "on server a") {
		t.Errorf("the lost machine's token is valid again:\n%s", tokens)
	}
}
