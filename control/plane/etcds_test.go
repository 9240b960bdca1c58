package plane

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdauth"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdpick"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestAdditionalEtcdIsSecuredAndCompacted(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	files := testenv.NewTLS(t)
	options := stores.EtcdOptions{TLS: files, Mutual: true}
	main, second := stores.StartEtcd(t, 1, options), stores.StartEtcd(t, 1, options)
	as := func(user string, etcd *stores.Etcd) *clientv3.Client {
		cert, key := files.Issue(user)
		config, err := tlsfiles.Client{CAFile: files.CAFile, CertFile: cert, KeyFile: key}.Config()
		must(err)
		cli, err := etcdset.New(clientv3.Config{Endpoints: etcd.Endpoints(), TLS: config, Logger: zap.NewNop(), DialOptions: etcdpick.DialOptions()})
		must(err)
		t.Cleanup(func() { cli.Close() })
		return cli
	}
	fails := func(what string, cli *clientv3.Client, want error, key string, options ...clientv3.OpOption) {
		t.Helper()
		testenv.Eventually(t, testenv.Patience, what, func(ctx context.Context) error {
			if _, err := cli.Get(ctx, key, options...); !errors.Is(err, want) {
				return fmt.Errorf("reading %s: %v", key, err)
			}
			return nil
		})
	}
	var chores sync.WaitGroup
	defer chores.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	control, root, shop := as(etcdauth.Control, main), as(etcdauth.Root, second), etcdauth.Cluster{Name: "shop", Shards: 1}
	_, err := root.RoleAdd(ctx, "backup")
	must(err, etcdauth.Prepare(ctx, control), etcdauth.AdmitCluster(ctx, control, shop), etcdauth.AdmitHost(ctx, control, "a"), etcdauth.Enable(ctx, control))
	p := &Plane{cfg: Config{Etcd: control, EtcdAuth: true, Logger: slog.New(slog.NewTextHandler(t.Output(), nil))}}
	chores.Go(func() { p.maintainEtcds(ctx) })
	must(etcdset.Register(ctx, control, "b", second.Endpoints()))
	fails("authentication is enabled", as(shop.User(), second), rpctypes.ErrPermissionDenied, "/redoubt/bank/topology")

	// With their own roles, a node places its shard and registers there, and a relay finds it.
	shard := etcdfence.Open(as(shop.User(), main), "shop", 1, etcdfence.Options{})
	_, err = shard.PlaceShard(ctx, 1, "b")
	must(err)
	registration, err := shard.Register(ctx, etcdfence.NodeInfo{ID: "n", Shard: 1})
	must(err)
	nodes, err := etcdfence.OpenCluster(as(etcdauth.Host("a"), main), "shop", etcdfence.Options{}).Nodes(ctx)
	if must(err, registration.Close()); len(nodes) != 1 {
		t.Errorf("a relay sees the nodes %v", nodes)
	}

	must(etcdauth.RevokeHost(ctx, control, "a"), etcdauth.RevokeCluster(ctx, control, shop))
	fails("the host is revoked", as(etcdauth.Host("a"), second), rpctypes.ErrPermissionDenied, etcdkeys.Etcds)
	for _, user := range []string{shop.User(), etcdauth.Relay} {
		fails("the cluster is revoked", as(user, second), rpctypes.ErrPermissionDenied, "/redoubt/shop/nodes/n")
	}
	fails("it is compacted", root, rpctypes.ErrCompacted, "key", clientv3.WithRev(2))
	_, err = root.RoleGet(ctx, "backup") // an operator's role is left alone
	must(err)

	second.Kill(0)
	brief, stop := context.WithTimeout(ctx, 4*time.Second) // longer than Cluster.Nodes waits
	defer stop()
	if new(etcdClients).add(brief, "shop", etcdfence.OpenCluster(control, "shop", etcdfence.Options{})) == nil {
		t.Error("the check for locked-out clients overlooks an unavailable etcd")
	}
}
