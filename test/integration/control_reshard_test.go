package integration

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// reshardedCluster is a managed cluster with TLS and a password.
type reshardedCluster struct {
	t    *testing.T
	api  *client.Client
	name string
	etcd *etcdfence.Cluster
}

const (
	reshardedKeys     = 300
	reshardedPassword = "a-password-that-is-long"
)

var reshardedValue = strings.Repeat("v", 1000)

// connect verifies every node against the endpoint's address, as a client that is given a URL does.
func (r reshardedCluster) connect(clusterMode bool) redis.UniversalClient {
	st, roots := clusterStatus(r.t, r.api, r.name), x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(st.CACertificate))
	e := st.ClusterEndpoint
	return redis.NewUniversalClient(&redis.UniversalOptions{
		Addrs: []string{net.JoinHostPort(e.Address, strconv.Itoa(e.Port))}, IsClusterMode: clusterMode, ReadTimeout: time.Minute,
		Username: "app", Password: reshardedPassword, TLSConfig: &tls.Config{RootCAs: roots, ServerName: e.Address},
	})
}

func (r reshardedCluster) checkKeys() {
	r.t.Helper()
	db := r.connect(true)
	defer db.Close()
	for i := range reshardedKeys {
		if got, err := db.Get(r.t.Context(), strconv.Itoa(i)).Result(); got != reshardedValue {
			r.t.Fatalf("key %d of %s: %q, %v", i, r.name, got, err)
		}
	}
}

func (r reshardedCluster) setShards(n int) (operation string) {
	return r.update(func(c *spec.Cluster) { c.ClusterMode, c.NumShards = spec.ModeEnabled, n })
}

func (r reshardedCluster) update(change func(*spec.Cluster)) (operation string) {
	r.t.Helper()
	now, err := r.api.Clusters.Get(r.t.Context(), r.name)
	must(r.t, err)
	change(&now.Spec)
	changed, err := r.api.Clusters.Update(r.t.Context(), r.name, now.Version, now.Spec)
	must(r.t, err)
	return changed.Operation
}

func (r reshardedCluster) awaitStatus(what string, ok func(spec.ClusterStatus) bool) {
	r.t.Helper()
	testenv.Eventually(r.t, 3*time.Minute, what, func(context.Context) error {
		if st := clusterStatus(r.t, r.api, r.name); !ok(st) {
			return fmt.Errorf("%s; %q; %+v", st.Reason, st.PendingChanges, st.Shards)
		}
		return nil
	})
}

func (r reshardedCluster) awaitCopy() {
	r.t.Helper()
	r.awaitStatus("a copy to begin", func(st spec.ClusterStatus) bool {
		moves, err := r.etcd.Moves(r.t.Context())
		return err == nil && len(moves) > 0 && moves[0].Progress.TotalKeys > 0 && st.Resharding != nil && st.Resharding.SlotsTotal > 0
	})
}

// A standalone cluster becomes sharded, changes its goal and its control plane midway, loses shard 0 to the retirement
// of its etcd, and is deleted during another resharding. Its restored copy is then changed while one etcd is down.
func TestControlPlaneReshards(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	ctx := t.Context()
	h := startHostsOn(t, stores.StartEtcd(t, 1, stores.EtcdOptions{}), nil, 2, map[string]string{"segment-age": "500ms"})
	etcd := h.etcd.Client(t)
	r := reshardedCluster{t: t, name: "shop", etcd: etcdfence.OpenCluster(etcd, "shop", etcdfence.Options{})}
	var plane *cluster.Control
	replacePlane := func(id, rate string) {
		if plane != nil {
			plane.Kill()
		}
		plane = h.control(id, "--reshard-rate", rate)
		r.api, _ = h.client(plane, wire.Admin)
	}
	replacePlane("first", "1KiB")
	_, err := r.api.Users.Create(ctx, wire.UserInput{Name: "app", AccessString: "on ~* +@all", Passwords: []wire.Secret{reshardedPassword}})
	must(t, err)
	_, err = r.api.ACLs.Create(ctx, spec.ACL{Name: "app", UserNames: []string{"app"}})
	must(t, err)
	want := spec.NewCluster(r.name)
	want.NodeMemory, want.ACLName = 256<<20, "app"
	made, err := r.api.Clusters.Create(ctx, want)
	must(t, err)
	await(t, r.api, made.Operation, nil)
	endpoint, db := clusterStatus(t, r.api, r.name).ClusterEndpoint, r.connect(false)
	defer db.Close()
	for i := range reshardedKeys {
		must(t, db.Set(ctx, strconv.Itoa(i), reshardedValue, 0).Err())
	}

	r.setShards(2)
	r.awaitCopy()
	r.checkKeys()
	east := stores.StartEtcd(t, 1, stores.EtcdOptions{})
	must(t, etcdset.Register(ctx, etcd, "east", east.Endpoints()))
	must(t, etcdset.SetDraining(ctx, etcd, etcdset.Main, true))
	operation := r.setShards(1)
	r.awaitStatus("a replacement for shard 0", func(st spec.ClusterStatus) bool { return st.Shards[len(st.Shards)-1].Etcd == "east" })
	replacePlane("second", "0")
	await(t, r.api, operation, nil)
	st := clusterStatus(t, r.api, r.name)
	if s := st.Shards[0]; len(st.Shards) != 1 || s.Number() != 2 || s.Slots != "0-16383" || s.Status != spec.Available || st.ClusterEndpoint != endpoint || st.Resharding != nil {
		t.Fatalf("got %+v, want only shard 2, at %v", st, endpoint)
	}
	r.checkKeys()

	replacePlane("third", "1KiB")
	must(t, etcdset.SetDraining(ctx, etcd, etcdset.Main, false))
	r.setShards(2)
	r.awaitCopy()
	gone, err := r.api.Clusters.DeleteWith(ctx, r.name, wire.DeleteCluster{FinalSnapshotName: "last"})
	must(t, err)
	await(t, r.api, gone.Operation, nil)
	want.SnapshotName, want.NumShards = "last", 2
	made, err = r.api.Clusters.Create(ctx, want)
	must(t, err)
	await(t, r.api, made.Operation, nil)

	east.Kill(0)
	operation = r.update(func(c *spec.Cluster) { c.NumReplicasPerShard = 0 })
	r.awaitStatus("the reachable shard alone to change", func(st spec.ClusterStatus) bool {
		return st.Shards[0].NumNodes == 1 && st.Shards[1].NumNodes == 2 && st.Reason == "shard 1 cannot be read from etcd east"
	})
	east.Restart(0)
	await(t, r.api, operation, nil)
	r.checkKeys()
}
