package integration

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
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
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdauth"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/kmsstub"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// guarded is a fleet whose etcd asks for certificates.
type guarded struct {
	*hosts
	files  *testenv.TLS
	issuer []string // flags of the control plane
	kms    *kmsstub.Server
	arn    string // that wraps private keys
	plane  *cluster.Control
	api    *client.Client
	root   *clientv3.Client
	keys   []string // that were acknowledged
}

// startGuarded starts it as fleets were before etcd had roles: all show one certificate, and no key is wrapped.
func startGuarded(t *testing.T) *guarded {
	g := &guarded{files: testenv.NewTLS(t), kms: kmsstub.Start(t)}
	ca, err := pki.NewAuthority("nodes", time.Now())
	must(t, err)
	key, err := ca.KeyPEM()
	must(t, err)
	machines, err := os.ReadFile(g.files.CAFile)
	must(t, err)
	g.files.Write("ca.crt", append(machines, ca.CertPEM()...))
	g.issuer = []string{"--etcd-issuer-cert", g.files.Write("issuer.crt", ca.CertPEM()), "--etcd-issuer-key", g.files.Write("issuer.key", key)}
	etcd := stores.StartEtcd(t, 3, stores.EtcdOptions{TLS: g.files, Mutual: true})
	g.hosts = startHostsOn(t, etcd, g.kms.Env(), 2, map[string]string{"segment-age": "200ms", "lease-ttl": longTTL}, g.as("everybody")...)
	g.plane = g.control("control", g.as(etcdauth.Control)...)
	g.api, _ = g.client(g.plane, wire.Admin)
	g.root = g.dial(g.files.Issue(etcdauth.Root))
	g.shard = etcdfence.Open(g.root, clusterName, 0, etcdfence.Options{})
	return g
}

// as are the flags by which a process is one of etcd's users.
func (g *guarded) as(user string) []string {
	cert, key := g.files.Issue(user)
	return []string{"--etcd-ca", g.files.CAFile, "--etcd-cert", cert, "--etcd-key", key}
}

func (g *guarded) dial(cert, key string) *clientv3.Client {
	config, err := tlsfiles.Client{CAFile: g.files.CAFile, CertFile: cert, KeyFile: key}.Config()
	must(g.t, err)
	cli, err := clientv3.New(clientv3.Config{Endpoints: g.etcd.Endpoints(), TLS: config, Logger: zap.NewNop()})
	must(g.t, err)
	g.t.Cleanup(func() { cli.Close() })
	return cli
}

func (g *guarded) until(what string, is func(context.Context) bool) {
	g.t.Helper()
	testenv.Eventually(g.t, 3*time.Minute, what, func(ctx context.Context) error {
		if !is(ctx) {
			return errors.New("not yet")
		}
		return nil
	})
}

func (g *guarded) logs(p *testenv.Process, text string) {
	g.t.Helper()
	g.until("the log to say: "+text, func(context.Context) bool { return strings.Contains(p.Log(), text) })
}

// use writes a key at a cluster's endpoint, as a client that has just fetched ca_certificate, and finds all
// earlier ones.
func (g *guarded) use(cluster string) {
	g.t.Helper()
	key := strconv.Itoa(len(g.keys))
	g.keys = append(g.keys, key)
	testenv.Eventually(g.t, 3*time.Minute, "all keys to be in "+cluster, func(ctx context.Context) error {
		st, roots := clusterStatus(g.t, g.api, cluster), x509.NewCertPool()
		roots.AppendCertsFromPEM([]byte(st.CACertificate))
		db := redis.NewClient(&redis.Options{Addr: net.JoinHostPort(g.list[0].Address, strconv.Itoa(st.PrimaryPort)), TLSConfig: &tls.Config{RootCAs: roots}, MaxRetries: -1})
		defer db.Close()
		if err := db.Set(ctx, key, guardedValue+key, 0).Err(); err != nil {
			return err
		}
		if n, err := db.Exists(ctx, g.keys...).Result(); int(n) != len(g.keys) {
			return fmt.Errorf("%d of %d keys, %v", n, len(g.keys), err)
		}
		return nil
	})
}

const guardedValue = "for nobody's eyes "

func (g *guarded) change(how func(*spec.Cluster)) (operation string) {
	now, err := g.api.Clusters.Get(g.t.Context(), clusterName)
	must(g.t, err)
	how(&now.Spec)
	changed, err := g.api.Clusters.Update(g.t.Context(), clusterName, now.Version, now.Spec)
	must(g.t, err)
	return changed.Operation
}

// plainKeys counts the private keys that can be read below a prefix of the control plane's.
func (g *guarded) plainKeys(prefix string) (n int) {
	all, err := g.root.Get(g.t.Context(), "/redoubt-control/"+prefix, clientv3.WithPrefix())
	must(g.t, err)
	for _, kv := range all.Kvs {
		n += bytes.Count(kv.Value, []byte("BEGIN PRIVATE KEY"))
	}
	return n
}

// primary is the host and the folder of the node that leads, once the cluster is at rest.
func (g *guarded) primary() (on *hostProc, folder string) {
	g.until("a primary", func(context.Context) bool {
		st := clusterStatus(g.t, g.api, clusterName)
		for _, n := range st.Shards[0].Nodes {
			if n.Role == "primary" && len(st.PendingChanges) == 0 {
				on = g.list[slices.IndexFunc(g.list, func(a *hostProc) bool { return a.ID == n.Host })]
				folder = filepath.Join(on.Dir, "nodes", n.Name)
			}
		}
		return on != nil
	})
	return on, folder
}

// A fleet that runs is given etcd's roles and wrapped keys, by the steps of docs/operating/control-plane.md#isolate-clusters-in-etcd, and
// everything goes on working under them.
func TestFleetIsHeldApart(t *testing.T) {
	t.Parallel()
	testenv.NeedsPrograms(t)
	g := startGuarded(t)
	want := spec.NewCluster(clusterName)
	want.NodeMemory, want.ACLName = 256<<20, spec.OpenAccess
	made, err := g.api.Clusters.Create(t.Context(), want)
	must(t, err)
	await(t, g.api, made.Operation, nil)
	g.use(clusterName)

	g.goOver()
	_, folder := g.primary()
	node := g.dial(filepath.Join(folder, "tls/etcd.pem"), filepath.Join(folder, "tls/etcd.pem"))
	_, err = node.Get(t.Context(), "/redoubt/"+clusterName+"/", clientv3.WithPrefix())
	must(t, err)
	g.refuses(node, "/redoubt-control/tokens/", "/redoubt-control/ca/", "/redoubt-control/assigned/", "/redoubt/other/")
	before, err := g.shard.State(t.Context())
	must(t, err)

	g.withoutKMS()
	g.until("the log to be sealed and trimmed, and etcd compacted", func(ctx context.Context) bool {
		st, _ := g.shard.State(ctx)
		_, err := g.root.Get(ctx, "any", clientv3.WithRev(before.Revision))
		return st.Sealed.Seq > before.Tail && errors.Is(err, rpctypes.ErrCompacted)
	})

	for range 2 { // a key, and then another one
		arn := g.kms.NewKey()
		await(t, g.api, g.change(func(c *spec.Cluster) { c.KMSKeyARN, c.EncryptSnapshots = arn, true }), nil)
		g.use(clusterName)
		g.until("a data key under "+arn, func(context.Context) bool { return g.objects(clusterName+"/shards/0000/keys/*", arn) > 0 })
	}
	gone, err := g.api.Clusters.DeleteWith(t.Context(), clusterName, wire.DeleteCluster{FinalSnapshotName: "last"})
	must(t, err)
	await(t, g.api, gone.Operation, nil)
	g.refuses(node, "/redoubt/"+clusterName+"/")
	const kept = "_deleted/*/snapshots/last/0000*"
	if keys, files, plain := g.objects(clusterName+"/shards/0000/keys/*", ""), g.objects(kept, ""), g.objects(kept, guardedValue); keys != 0 || files != 1 || plain != 0 {
		t.Errorf("the cluster has left %d keys and %d files of its snapshot, %d of them plain", keys, files, plain)
	}
	g.restore(want)
}

// restore makes clusters from the snapshot "last".
func (g *guarded) restore(want spec.Cluster) {
	want.Name, want.SnapshotName = "keyless", "last"
	_, err := g.api.Clusters.Create(g.t.Context(), want)
	must(g.t, err)
	want.Name, want.KMSKeyARN = "second", g.kms.NewKey()
	made, err := g.api.Clusters.Create(g.t.Context(), want)
	must(g.t, err)
	await(g.t, g.api, made.Operation, nil)
	g.use("second")
	g.until("the cluster without a key to be refused", func(context.Context) bool {
		st := clusterStatus(g.t, g.api, "keyless")
		return st.Status == spec.CreateFailed && strings.Contains(st.Reason, "kms_key_arn")
	})
}

// objects counts those of a pattern that have a text in them.
func (g *guarded) objects(pattern, text string) (n int) {
	paths, err := filepath.Glob(g.s3.ObjectPath("redoubt/" + pattern))
	must(g.t, err)
	for _, path := range paths {
		if b, err := os.ReadFile(path); err == nil && bytes.Contains(b, []byte(text)) {
			n++
		}
	}
	return n
}

func (g *guarded) refuses(cli *clientv3.Client, prefixes ...string) {
	g.t.Helper()
	for _, prefix := range prefixes {
		if _, err := cli.Get(g.t.Context(), prefix, clientv3.WithPrefix()); !errors.Is(err, rpctypes.ErrPermissionDenied) {
			g.t.Errorf("reading %s: %v", prefix, err)
		}
	}
}

func restart(p *testenv.Process, args ...[]string) {
	p.Terminate(testenv.Patience)
	p.RestartWith(slices.Concat(args...))
}

func (g *guarded) goOver() {
	g.arn = g.kms.NewKey()
	key := []string{"--encryption-key", "awskms:" + g.arn}
	// Without a default key, a later step can ask for a cluster that has none.
	restart(g.plane.Process, g.plane.Args, g.issuer, key, []string{"--etcd-auth", "--ca-overlap", "1s", "--default-kms-key-arn="})
	g.logs(g.plane.Process, "host host-a needs an agent")
	g.until("the authority's key to be wrapped", func(context.Context) bool { return g.plainKeys("ca/") == 0 })
	if g.plainKeys("assigned/") == 0 || g.plainKeys("endpoints/") == 0 {
		g.t.Error("keys are wrapped for hosts that cannot unwrap them")
	}
	a, b := g.list[0], g.list[1]
	admit := g.start("admit", append([]string{"control", "admit", a.ID, "--etcd", g.etcd.Endpoints()[0]}, g.as(etcdauth.Root)...))
	if admit.Wait(testenv.Patience) != 0 {
		g.t.Fatal(admit.Log())
	}
	relayCert, relayKey := g.files.Issue(etcdauth.Relay)
	a.Args = slices.Concat(a.Args, key, g.as(etcdauth.Host(a.ID)), []string{"--relay-etcd-cert", relayCert, "--relay-etcd-key", relayKey})
	b.Args = slices.Concat(b.Args, key, g.as(etcdauth.AnyHost))
	restart(a.Process, a.Args)
	restart(b.Process, b.Args)
	g.logs(g.plane.Process, "etcd's auth is on")
	g.until("all keys to be wrapped", func(context.Context) bool { return g.plainKeys("") == 0 })
	g.use(clusterName)
}

// withoutKMS has an agent restarted and its primary killed while KMS is away, and a rotation wait for its key.
func (g *guarded) withoutKMS() {
	on, folder := g.primary()
	first := clusterStatus(g.t, g.api, clusterName).CACertificate
	g.kms.SetAway(true)
	pid := cluster.ChildPID(folder)
	restart(on.Process, on.Args)
	must(g.t, syscall.Kill(pid, syscall.SIGKILL))
	g.logs(on.Process, "a primary has exited; a replica can take over at once")
	g.use(clusterName)
	g.until("the node to be started again", func(context.Context) bool { return cluster.ChildPID(folder) != pid && cluster.ChildRuns(folder) })
	g.kms.SetAway(false)
	g.kms.Refuse(g.arn, "DisabledException")
	rotation := g.change(func(c *spec.Cluster) { c.CAGeneration++ })
	g.until("the status to name the key", func(context.Context) bool {
		return strings.Contains(clusterStatus(g.t, g.api, clusterName).Reason, g.arn)
	})
	g.kms.Refuse(g.arn, "")
	await(g.t, g.api, rotation, nil)
	g.until("the first authority to go", func(context.Context) bool {
		return !strings.Contains(clusterStatus(g.t, g.api, clusterName).CACertificate, first)
	})
	g.use(clusterName)
}
