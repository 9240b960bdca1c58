package regions

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdauth"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// serverRegion is a region as in production, where etcd, S3, the nodes and the mirror are separate processes. It has two
// etcd clusters with TLS and roles, in which every process has only the rights of a node.
type serverRegion struct {
	region
	etcd, second  *clientv3.Client
	local, remote cluster.Target     // as its own processes and the other region reach it
	running       []*testenv.Process // nodes and mirrors
}

func newServers(t *testing.T, name string) *serverRegion {
	ca, s3, shop := testenv.NewTLS(t), stores.StartVersityGW(t), etcdauth.Cluster{Name: "shop"}
	r := &serverRegion{etcd: startEtcd(t, ca, shop), second: startEtcd(t, ca, shop)}
	r.local = cluster.NewTarget(t, testenv.Redoubt(t), shop.Name, r.etcd.Endpoints(), s3, cluster.Bare)
	r.local.StoreURL, r.local.Flags = s3.URL(name), cluster.EtcdLogin(ca, shop.User())
	r.region = region{t: t, name: name, command: r.local.Command}
	r.remote, r.bucket = r.local.Remote(t)
	add := []string{"etcd", "add", "second-of-" + name, r.second.Endpoints()[0], "--etcd", r.etcd.Endpoints()[0]}
	cluster.Expect(t, 0, r.local.BareCommand(name, append(add, cluster.EtcdLogin(ca, etcdauth.Control)...)...))
	return r
}

// startEtcd returns a client with all rights.
func startEtcd(t *testing.T, ca *testenv.TLS, c etcdauth.Cluster) *clientv3.Client {
	ctx, etcd := t.Context(), stores.StartEtcd(t, 1, stores.EtcdOptions{TLS: ca, Mutual: true}).Client(t)
	must(t, etcdauth.Prepare(ctx, etcd))
	must(t, etcdauth.AdmitCluster(ctx, etcd, c))
	const self = "client" // the name in its certificate
	_, err := etcd.UserAddWithOptions(ctx, self, "", &clientv3.UserAddOptions{NoPassword: true})
	must(t, err)
	_, err = etcd.UserGrantRole(ctx, self, etcdauth.Root)
	must(t, err)
	must(t, etcdauth.Enable(ctx, etcd))
	return etcd
}

func (r *serverRegion) startNode(shard int) {
	n := r.local.NewNode(r.t, cluster.NodeOptions{
		ID: fmt.Sprint(r.name, shard), Sharded: true, Shard: shard, Flags: []string{"--managed-users", "--segment-age", "1s"},
		Lease: 10 * time.Second, // after loseMainEtcd, a term in the second etcd must expire
	}).Start()
	r.running = append(r.running, n.Process)
	if shard == 0 {
		r.connect(n.Addr, "app", true)
	}
}

// startMirrors starts two, which must not disturb each other.
func (r *serverRegion) startMirrors(to *serverRegion) {
	for range 2 {
		r.running = append(r.running, r.local.StartMirror(r.t, to.remote))
	}
}

func (r *serverRegion) requireInSecondEtcd(shard int) {
	r.t.Helper()
	if got, err := r.second.Get(r.t.Context(), fmt.Sprintf("/redoubt/shop/shards/%04d/sealed", shard)); err != nil || got.Count != 1 {
		r.t.Fatalf("shard %d is not in the second etcd of %s: %v", shard, r.name, err)
	}
}

func (r *serverRegion) becomeStandbyOf(primary *serverRegion) {
	r.local.CreateStandby(r.t, primary.remote)
	r.requireInSecondEtcd(1)
	r.startNode(0)
	r.startNode(1)
	r.startMirrors(primary)
}

// loseMainEtcd kills the region's processes, and deletes the cluster's keys in main.
func (r *serverRegion) loseMainEtcd() {
	for _, p := range r.running {
		p.Kill()
	}
	_, err := r.etcd.Delete(r.t.Context(), "/redoubt/", clientv3.WithPrefix())
	must(r.t, err)
}

// awaitCopy writes to each shard, and reads that in the standby.
func (r *serverRegion) awaitCopy(standby *serverRegion, value string) {
	for _, list := range lists {
		r.awaitReply("OK", "SET", "{"+list+"}", value)
	}
	for _, list := range lists {
		standby.awaitReply(value, "GET", "{"+list+"}")
	}
}

const users = "/redoubt/shop/users/"

// startServerPair starts two regions, each with one shard in each of its etcd clusters.
func startServerPair(t *testing.T) (a, b *serverRegion) {
	testenv.Extended(t)
	t.Parallel()
	a, b = newServers(t, "a"), newServers(t, "b")
	for _, name := range []string{"app", "former"} {
		_, err := a.etcd.Put(t.Context(), users+name, fmt.Sprintf(`{"rules":"on #%x ~* +@all"}`, sha256.Sum256([]byte(password))))
		must(t, err)
	}
	a.startNode(0)
	a.awaitReply("OK", "SET first 1")
	a.startNode(1)
	testenv.Eventually(t, patience, "shard 1 can join", func(context.Context) error {
		_, err := a.try("reshard", "--dry-run", "--shards", "2")
		return err
	})
	a.run("reshard", "--yes", "--shards", "2")
	a.requireInSecondEtcd(1)
	a.startMirrors(b)
	b.becomeStandbyOf(a)
	return a, b
}

// The old primary's second etcd still has a shard that accepts writes.
func TestRejoinAfterTheLossOfTheMainEtcd(t *testing.T) {
	testenv.Exhaustive(t)
	a, b := startServerPair(t)
	a.awaitCopy(b, "before")
	b.bucket.Cut()
	a.awaitReply("OK", "SET {a}lost 1") // in shard 1
	a.loseMainEtcd()
	b.run(promote...)
	b.bucket.Heal()
	a.becomeStandbyOf(b)
	b.awaitCopy(a, "promoted")
	out, code, err := testenv.Run(t.Context(), a.command("changes", "--lost"))
	if code != 3 || !strings.Contains(out, "shard 0, any entries") || strings.Contains(out, "shard 1, ") || !strings.Contains(out, "{a}lost") {
		t.Errorf("changes --lost should list shard 1 and name the gap in shard 0: exit code %d, %v\n%s", code, err, out)
	}
	b.awaitRole("primary")
	b.switchOver()
	a.awaitCopy(b, "switched back")
	a.awaitReply("0", "EXISTS {a}lost")
}

func TestPromotionWithManagedUsersAndSecuredEtcds(t *testing.T) {
	testenv.Exhaustive(t)
	a, b := startServerPair(t)
	b.awaitReply("[app default former]", "ACL USERS")
	_, err := a.etcd.Delete(t.Context(), users+"former")
	must(t, err)
	b.awaitReply("[app default]", "ACL USERS")

	partitionAndPromote(&a.region, &b.region, "app", func() { a.run("snapshot", "create") })
	b.awaitReply("OK", "AUTH app", password)
	b.awaitReply("WRONGPASS", "AUTH former", password)
}
