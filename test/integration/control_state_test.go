package integration

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/controlstate"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/token"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// backedUp is a new installation with a master key, which implies --backup-state and encrypts its clusters.
type backedUp struct {
	*hosts
	plane     *cluster.Control
	api       *client.Client
	token     wire.Secret
	state     *controlstate.Backup
	emptyEtcd string
	key       string
}

const backedUpPassword = "only-for-this-test"

func startBackedUp(t *testing.T, agents int, args ...string) *backedUp {
	key, etcd := keytest.File(t), stores.StartEtcd(t, 1, stores.EtcdOptions{})
	b := &backedUp{hosts: &hosts{etcd: etcd}, key: key}
	b.whileEtcdIsDown(func() { b.emptyEtcd = etcd.SaveData() })
	b.hosts = startHostsOn(t, etcd, nil, agents, map[string]string{"segment-age": "1s", "lease-ttl": shortTTL}, "--encryption-key", key)
	b.plane = b.control("control", append(args, "--encryption-key", key)...)
	b.api, b.token = b.client(b.plane, wire.Admin)
	var err error
	b.state, err = controlstate.Open(t.Context(), controlstate.Config{Etcd: b.etcd.Client(t), Keys: keytest.Open(t, key), Store: s3segments.Config{
		URL: b.s3.URL("redoubt"), Endpoint: b.s3.Endpoint, PathStyle: true, Region: b.s3.Region, AccessKey: b.s3.AccessKey, SecretKey: b.s3.SecretKey,
	}})
	must(t, err)
	t.Cleanup(b.state.Close)
	return b
}

// cli runs a command against the API.
func (b *backedUp) cli(line string, more ...string) string {
	b.t.Helper()
	out, code, err := testenv.Run(b.t.Context(), testenv.Command{Name: "redoubt", Path: testenv.Redoubt(b.t), Args: append(strings.Fields(line), more...),
		Env: []string{"REDOUBT_API=" + b.plane.URL, "REDOUBT_API_CA=" + b.plane.CAFile, "REDOUBT_TOKEN=" + string(b.token)}})
	if err != nil || code != 0 {
		b.t.Fatalf("redoubt %s: exit code %d, %v\n%s", line, code, err, out)
	}
	return out
}

// whileEtcdIsDown restarts etcd under the running processes.
func (b *backedUp) whileEtcdIsDown(do func()) {
	b.etcd.Kill(0)
	do()
	b.etcd.Restart(0)
	b.etcd.WaitReady(0)
}

func (b *backedUp) wantHalted(c *client.Client) {
	b.t.Helper()
	if _, err := c.Clusters.Get(b.t.Context(), "main"); err == nil || !strings.Contains(err.Error(), "redoubt recover --all") {
		b.t.Fatalf("the API before the recovery: %v", err)
	}
}

// nodePIDs are those of the running nodes of cluster main, by directory.
func (b *backedUp) nodePIDs() map[string]int {
	pids := map[string]int{}
	for _, a := range b.list {
		folders, err := filepath.Glob(filepath.Join(a.Dir, "nodes", "main-*"))
		must(b.t, err)
		for _, folder := range folders {
			if cluster.ChildRuns(folder) {
				pids[folder] = cluster.ChildPID(folder)
			}
		}
	}
	return pids
}

// replaceHost destroys a host, and returns what starts an empty one.
func (b *backedUp) replaceHost(a *hostProc, id, address string) (start func()) {
	a.Kill()
	a.KillNodes(b.t)
	dir := filepath.Join(b.t.TempDir(), "agent")
	next := &hostProc{&cluster.Agent{ID: id, Address: address, Dir: dir, Args: append(slices.Clone(a.Args), "--host-id", id, "--address", address, "--dir", dir)}}
	b.list[slices.Index(b.list, a)] = next
	b.t.Cleanup(func() { next.KillNodes(b.t) })
	return func() {
		next.Process = b.start(id, next.Args)
		b.awaitHost(id)
	}
}

// resources returns what the API says, without the addresses and roles of nodes.
func (b *backedUp) resources() string {
	c, err := b.api.Clusters.Get(b.t.Context(), "main")
	must(b.t, err)
	s := clusterStatus(b.t, b.api, "main")
	c.Status = nil
	snapshot, err := b.api.Snapshots.Get(b.t.Context(), "first")
	must(b.t, err)
	cluster, err := json.Marshal([]any{c, snapshot, s.CACertificate, s.ClusterEndpoint.Port, s.EngineVersion, len(s.Shards), s.Shards[0].Slots, s.Shards[1].Slots})
	must(b.t, err)
	return string(cluster) + b.cli("user ls --json") + b.cli("acl ls --json") + b.cli("token ls --json")
}

// increment requires that counters in both shards reach a value at the first attempt, and waits until that is sealed.
func (b *backedUp) increment(want int64) {
	t := b.t
	t.Helper()
	s, roots := clusterStatus(t, b.api, "main"), x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(s.CACertificate))
	rdb := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{net.JoinHostPort(s.ClusterEndpoint.Address, strconv.Itoa(s.ClusterEndpoint.Port))},
		Username: "app", Password: backedUpPassword, TLSConfig: &tls.Config{RootCAs: roots}, ReadTimeout: time.Minute})
	defer rdb.Close()
	for _, key := range []string{"a", "b"} {
		if got, err := rdb.Incr(t.Context(), key).Result(); got != want {
			t.Fatalf("counter %s is %d, %v; want %d", key, got, err, want)
		}
	}
	for n := range 2 {
		shard := etcdfence.Open(b.etcd.Client(t), "main", n, etcdfence.Options{})
		testenv.Eventually(t, testenv.Patience, "the log to be sealed", func(ctx context.Context) error {
			st, err := shard.State(ctx)
			if err == nil && st.Sealed.Seq < st.Tail {
				return errors.New("the head has entries")
			}
			return err
		})
	}
}

// recoverMain takes the steps of a recovery, and waits until cluster main is available.
func (b *backedUp) recoverMain() {
	t := b.t
	_, err := b.state.Restore(t.Context())
	must(t, err)
	b.wantHalted(b.api)
	b.command("recover", "--encryption-key", b.key)
	must(t, b.state.Finish(t.Context()))
	founding, err := store.Attach(b.etcd.Client(t), store.Options{}).Founding(t.Context())
	if err != nil || founding.DefaultsVersion != spec.NewestDefaults {
		t.Errorf("the recovered installation has the defaults %+v, %v", founding, err)
	}
	testenv.Eventually(t, 3*time.Minute, "the recovered cluster", func(context.Context) error {
		if s := clusterStatus(t, b.api, "main"); s.Status != spec.Available {
			return fmt.Errorf("%s %v", s.Reason, s.PendingChanges)
		}
		return nil
	})
}

const backedUpCluster = `
terraform {
  required_providers {
    redoubt = { source = "terraform.local/redoubtdb/redoubt" }
  }
}
variable "users" {
  type    = list(string)
  default = ["app"]
}
resource "redoubt_acl" "app" {
  name       = "app"
  user_names = var.users
}
resource "redoubt_cluster" "main" {
  name        = "main"
  acl_name    = redoubt_acl.app.name
  node_memory = "256MiB"
  num_shards  = 2
}`

func TestInstallationReturnsFromTheBucket(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	b := startBackedUp(t, 2, "--host-grace", "5s")
	password := filepath.Join(t.TempDir(), "password")
	must(t, os.WriteFile(password, []byte(backedUpPassword), 0o600))
	b.cli("user create app --password-file "+password, "--access-string", "on ~* +@all")
	tf := startTerraform(b.hosts, b.plane, backedUpCluster)
	tf.run([]int{0}, "apply", "-auto-approve", "-no-color")
	b.increment(1)
	made, err := b.api.Snapshots.Create(t.Context(), spec.Snapshot{Name: "first", ClusterName: "main"})
	must(t, err)
	await(t, b.api, made.Operation, nil)
	if file, err := os.ReadFile(b.s3.ObjectPath("redoubt/main/snapshots/first/0000.rdb")); !strings.HasPrefix(string(file), keyring.FileMagic) {
		t.Errorf("the snapshot is not encrypted: %.20q, %v", file, err)
	}
	before, pids := b.resources(), b.nodePIDs()

	b.whileEtcdIsDown(func() { b.etcd.PutBack(b.emptyEtcd) })
	b.wantHalted(b.api)
	testenv.Eventually(t, testenv.Patience, "the agents to report to the empty etcd", func(ctx context.Context) error {
		o, err := b.fleet.Overview(ctx)
		if err == nil && len(o.Statuses["host-a"])+len(o.Statuses["host-b"]) < len(pids) {
			return fmt.Errorf("statuses %v", o.Statuses)
		}
		return err
	})
	if now := b.nodePIDs(); len(pids) != 4 || !maps.Equal(now, pids) {
		t.Fatalf("the nodes were %v, and are %v", pids, now)
	}
	for _, pid := range pids {
		must(t, syscall.Kill(pid, syscall.SIGKILL))
	}
	b.recoverMain()
	b.increment(2)
	if after := b.resources(); after != before {
		t.Errorf("on the same hosts:\n%s\nwant:\n%s", after, before)
	}

	sameID, newID := b.replaceHost(b.list[0], "host-a", "127.0.0.21"), b.replaceHost(b.list[1], "host-c", "127.0.0.22")
	b.whileEtcdIsDown(func() { b.etcd.PutBack(b.emptyEtcd) })
	sameID()
	newID()
	b.recoverMain()
	b.increment(3)
	if after := b.resources(); after != before {
		t.Errorf("on new hosts:\n%s\nwant:\n%s", after, before)
	}
	tf.run([]int{0}, "plan", "-detailed-exitcode", "-no-color")

	b.s3.Kill()
	if out := tf.run([]int{0}, "apply", "-auto-approve", "-no-color", "-var", "users=[]"); !strings.Contains(out, "not yet durable") {
		t.Errorf("a revocation during an outage: %s", out)
	}
}

func TestDeletionsOutliveAnOutageAndARestoredEtcd(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	b, ctx := startBackedUp(t, 1, "--host-grace", "1h"), t.Context()
	const create = "cluster create main --num-replicas-per-shard 0 --tls-enabled=false --node-memory 256MiB --acl-name open-access --wait"
	b.cli(create)
	write(t, b.api, "main", "old")

	revoked, secret := b.client(b.plane, wire.Admin)
	var backup string
	b.whileEtcdIsDown(func() { backup = b.etcd.SaveData() })
	b.s3.Kill()
	if out := b.cli("token revoke " + token.IDOf(string(secret))); !strings.Contains(out, "not yet durable") {
		t.Errorf("a revocation during an outage: %s", out)
	}
	wantRevoked := func() {
		t.Helper()
		if _, err := revoked.OwnToken(ctx); err == nil || !strings.Contains(err.Error(), "valid token") {
			t.Errorf("the revoked token: %v", err)
		}
	}
	wantRevoked()
	b.s3.Restart()
	gone, err := b.api.Clusters.Delete(ctx, "main")
	must(t, err)
	await(t, b.api, gone.Operation, nil)
	must(t, b.state.Save(ctx))

	b.whileEtcdIsDown(func() { b.etcd.PutBack(backup) })
	b.wantHalted(revoked)
	_, err = b.state.Restore(ctx)
	must(t, errors.Join(err, b.state.Finish(ctx)))
	wantRevoked()
	var missing *client.NotFoundError
	if _, err := b.api.Clusters.Get(ctx, "main"); !errors.As(err, &missing) || len(b.nodePIDs()) > 0 {
		t.Errorf("the deleted cluster: %v, nodes %v", err, b.nodePIDs())
	}

	// The name is free again, and a removed host does not get its hour of grace.
	b.cli(create)
	start := b.replaceHost(b.list[0], "host-b", "127.0.0.21")
	must(t, b.fleet.RemoveHost(ctx, "host-a"))
	start()
	write(t, b.api, "main", "on the replacement")
}
