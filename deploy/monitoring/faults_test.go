package monitoring

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const patience = testenv.Patience

// site is what the nodes of the cluster "shop" run on.
type site struct {
	t      *testing.T
	tls    *testenv.TLS
	etcd   *stores.Etcd
	s3     *stores.S3
	config string
	target cluster.Target
}

func newSite(t *testing.T, etcdArgs ...string) *site {
	s := &site{t: t, tls: testenv.NewTLS(t), s3: stores.StartVersityGW(t)}
	s.etcd = stores.StartEtcd(t, 1, stores.EtcdOptions{TLS: s.tls, Mutual: true, Args: etcdArgs})
	s.target = cluster.NewTarget(t, testenv.Redoubt(t), "shop", s.etcd.Endpoints(), s.s3, cluster.Bare)
	s.target.StoreURL, s.target.Forbid = s.s3.URL("data"), []string{"sesame"}
	// The lease is long so that a busy machine makes no failover of its own.
	s.config = s.tls.Write("node.yaml", fmt.Appendf(nil, `{cluster: shop, etcd: %q, store: %q, store-endpoint: %q, store-path-style: true,
etcd-ca: %[4]q, etcd-cert: %[5]q, etcd-key: %[6]q, tls-ca-cert-file: %[4]q, tls-cert-file: %[5]q, tls-key-file: %[6]q,
requirepass: sesame, maxmemory: 64mb, lease-ttl: 60s, segment-age: 100ms, segment-size: 64KiB, head-limit: 4MiB, log-level: info, log-format: json}`,
		s.etcd.Endpoints()[0], s.s3.URL("data"), s.s3.Endpoint, s.tls.CAFile, s.tls.CertFile, s.tls.KeyFile))
	return s
}

func (s *site) command(args ...string) testenv.Command { return s.target.BareCommand(args[0], args...) }

func (s *site) startNode(id, metrics string, flags ...string) (*testenv.Process, *redis.Client) {
	n := s.target.NewNode(s.t, cluster.NodeOptions{ID: id, AZ: id, Lease: time.Minute, Flags: append([]string{
		"--config", s.config, "--tls-port", fmt.Sprint(testenv.FreePort(s.t)), "--metrics-listen", metrics,
	}, flags...)}).Start().AwaitListening()
	db := redis.NewClient(&redis.Options{Addr: n.Addr, Password: "sesame", MaxRetries: -1, ReadTimeout: patience, ContextTimeoutEnabled: true})
	s.t.Cleanup(func() { db.Close() })
	return n.Process, db
}

// startDev runs a control plane and agents, which make a cluster.
func (s *site) startDev(metrics string) (p *testenv.Process, dir string) {
	_, port, _ := strings.Cut(metrics, ":")
	dev := cluster.NewSingleNodeDev(s.t, s.target.Program, "--log-format=json", "--metrics-port", port).WithControlPlane().Start()
	s.t.Cleanup(dev.Shutdown)
	p, dir = dev.Process, dev.Dir
	s.says(0, []string{"cluster", "create", "managed", "--dir", dir, "--node-memory=256MiB", "--acl-name=open-access", "--num-replicas-per-shard=0"})
	return p, dir
}

// startControl runs a control plane that keeps its state in the bucket.
func (s *site) startControl(metrics string) *testenv.Process {
	return s.target.StartControl(s.t, "control", "--backup-state", "--encryption-key", keytest.File(s.t), "--metrics-listen", metrics,
		"--etcd-ca", s.tls.CAFile, "--etcd-cert", s.tls.CertFile, "--etcd-key", s.tls.KeyFile).Process
}

// says runs a command until it ends with a code and prints something for each pattern.
func (s *site) says(want int, args []string, patterns ...string) (out string) {
	s.t.Helper()
	command := s.command(args...)
	testenv.Eventually(s.t, patience, args[0], func(ctx context.Context) error {
		text, code, err := testenv.Run(ctx, command)
		if ctx.Err() == nil {
			out = text
		}
		if err != nil || code != want {
			return fmt.Errorf("exit code %d, want %d (%v):\n%s", code, want, err, out)
		}
		for _, pattern := range patterns {
			if len(matches("(?m)^"+pattern, out)) == 0 {
				return fmt.Errorf("no line %q in:\n%s", pattern, out)
			}
		}
		return nil
	})
	s.t.Log(out)
	return out
}

func (s *site) doctor(flags ...string) []string {
	return append([]string{"doctor", "--config", s.config}, flags...)
}

func write(t *testing.T, db *redis.Client, size int) {
	t.Helper()
	value := make([]byte, size)
	rand.Read(value)
	testenv.Eventually(t, patience, "a write", func(ctx context.Context) error { return db.Set(ctx, "key", value, 0).Err() })
}

func wantJSONLines(t *testing.T, log, text string) {
	t.Helper()
	if !strings.Contains(log, text) {
		t.Errorf("no %s in:\n%s", text, log)
	}
	for line := range strings.Lines(log) {
		var record struct{ Time time.Time }
		if err := json.Unmarshal([]byte(line), &record); err != nil || record.Time.IsZero() {
			t.Errorf("no record: %q", line)
		}
	}
}

// TestFaultsAreSeen breaks a cluster step by step. Alerts and doctor have to tell each step.
func TestFaultsAreSeen(t *testing.T) {
	testenv.NeedsPrograms(t)
	t.Parallel()
	server := cluster.NewMachine(t, "a", testenv.Redoubt(t)) // its metrics port first serves other processes
	ctx, targets := t.Context(), []string{testenv.FreeAddr(t), testenv.FreeAddr(t), fmt.Sprint("127.0.0.1:", server.Port+6)}
	prom, s := startPrometheus(t, targets...), newSite(t)
	first, db := s.startNode("a", targets[0])
	write(t, db, 1000)
	second, next := s.startNode("b", targets[1], "--scrub-interval", "0", "--scrub-rate", "0") // it must not repair the log below
	dev, devDir := s.startDev(targets[2])

	t.Log("all is well")
	s.says(0, s.doctor("--etcd-data-dir", devDir), "ok +etcd .*quota", "ok +etcd .*safe settings", "ok +store .*conditional", "ok +nodes", "ok +log .*chain holds",
		"ok +snapshots", "ok +limits +b", `\w+ +disks .*p99 during`, `\w+ +disks .*for etcd`, "ok +clocks +4 read", "ok +certificates .*rediss:", "ok +certificates .*https:", "ok +certificates +--tls-cert-file")
	s.says(0, s.doctor("--pass=wrong", "--max-snapshot-age=1ns"), "ok +limits +a", "warning +snapshots")
	status := []string{"status", "--config", s.config}
	s.says(0, status, "Health: ok")
	s.says(0, []string{"doctor", "--dir", devDir}, "ok +etcd .*members answer", `\w+ +disks .*p99 during`, "ok +log")
	prom.await(`count(redoubt:role{cluster="shop"} >= 0) == 2`)
	write(t, db, 1000)
	must(t, db.Ping(ctx).Err())
	prom.fillsDashboard()
	prom.quiet("NoPrimary", "NoReplica", "TargetDown", "Failover", "WritesRefused", "MemoryFilling", "LogIncomplete", "LogGap", "ObjectStorageAway", "HeadFilling", "EtcdFull")

	t.Log("memory is full")
	must(t, db.ConfigSet(ctx, "maxmemory", "1").Err())
	if err := db.Set(ctx, "more", "data", 0).Err(); !redis.HasErrorPrefix(err, "OOM") {
		t.Fatal(err)
	}
	s.says(3, s.doctor(), "problem +limits +shard 0 .*rejects writes")
	s.says(0, status, "critical +MemorySpace", " +-> Raise maxmemory on all nodes")
	prom.fires("WritesRefused", "MemoryFilling")

	t.Log("the primary stops")
	first.Terminate(patience)
	write(t, next, 1000)
	s.says(0, s.doctor(), "warning +nodes .*no replica")
	prom.fires("Failover", "NoReplica", "TargetDown")
	prom.quiet("MemoryFilling", "NoPrimary")
	dev.Terminate(patience)

	t.Log("etcd loses a control plane's state")
	control := s.startControl(targets[2])
	prom.await(`redoubt_control_state_saved_seconds > 0`)
	prom.quiet("ControlPlaneHalted")
	_, err := s.etcd.Client(t).Delete(ctx, "/redoubt-control/state")
	must(t, err)
	prom.fires("ControlPlaneHalted")
	control.Terminate(patience)

	t.Log("a mirror dies")
	mirror := testenv.Start(t, s.command("mirror", "--config", s.config, "--metrics-listen", targets[2],
		"--to", s.s3.URL("copy"), "--to-endpoint", s.s3.Endpoint, "--to-path-style"))
	prom.await(`redoubt_mirror_failing == 0`)
	mirror.Kill()
	prom.fires("MirrorDown")

	t.Log("a server is the only voter")
	server.Start(server.InitArgs(s.s3)...).AwaitReady()
	prom.await(`ALERTS{alertname="RedoubtHealthDegraded",code="NotRedundant"}`)
	prom.await(`etcd_server_has_leader == 1`)
	server.PowerOff()

	t.Log("a segment is damaged, then deleted")
	segments, err := filepath.Glob(s.s3.ObjectPath("data/shop/shards/0000/segments/*.seg"))
	if len(segments) == 0 {
		t.Fatal("no segments", err)
	}
	damaged := []byte(read(t, segments[0]))
	damaged[len(damaged)/2]++
	must(t, os.WriteFile(segments[0], damaged, 0o600))
	s.says(3, s.doctor(), "problem +log .*damaged")
	must(t, os.Remove(segments[0]))
	s.says(3, s.doctor("--quick"), "problem +log .*--from-node")
	prom.fires("LogIncomplete", "LogGap")

	t.Log("object storage is away, and etcd full")
	s.s3.Kill()
	for range 21 {
		write(t, next, 100<<10)
	}
	must(t, s.etcd.RaiseNoSpace(ctx))
	s.says(3, s.doctor(), "problem +store +s3:", "problem +store +b ", "warning +limits .*head", "unchecked +log", "problem +etcd .*reached its quota")
	// A full etcd registers no observer, so doctor needs the login.
	s.says(3, s.doctor("--pass=wrong"), "unchecked +limits .*WRONGPASS")
	prom.fires("ObjectStorageAway", "HeadFilling", "EtcdFull")

	t.Log("etcd is away, then the last node")
	s.etcd.Kill(0)
	prom.await(`redoubt_etcd_errors_total{node="b"} > 0`)
	second.Kill()
	prom.fires("NoPrimary")

	prom.knowsEveryMetric()
	wantJSONLines(t, first.Log(), `"node":"a"`)
	wantJSONLines(t, dev.Log(), "is ready")
}
