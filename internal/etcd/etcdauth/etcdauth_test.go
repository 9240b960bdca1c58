package etcdauth_test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdauth"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdpick"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// start starts an etcd, and returns how to be one of its users.
func start(t *testing.T, clientCertAuth bool) (as func(user string) *clientv3.Client) {
	testenv.NeedsPrograms(t)
	t.Parallel()
	files := testenv.NewTLS(t)
	etcd := stores.StartEtcd(t, 1, stores.EtcdOptions{TLS: files, Mutual: clientCertAuth})
	as = func(user string) *clientv3.Client {
		cert, key := files.Issue(user)
		config, err := tlsfiles.Client{CAFile: files.CAFile, CertFile: cert, KeyFile: key}.Config()
		must(t, err)
		cli, err := clientv3.New(clientv3.Config{Endpoints: etcd.Endpoints(), TLS: config, Logger: zap.NewNop(), DialOptions: etcdpick.DialOptions()})
		must(t, err)
		t.Cleanup(func() { cli.Close() })
		return cli
	}
	must(t, etcdauth.Prepare(t.Context(), as(etcdauth.Control)))
	return as
}

var shop = etcdauth.Cluster{Name: "shop", Created: time.Unix(1e9, 0), Shards: 1}

func TestEachIsHeldToItsOwn(t *testing.T) {
	as, ctx := start(t, true), t.Context()
	control := as(etcdauth.Control)
	must(t, etcdauth.Enable(ctx, control))
	admit := func() uint64 {
		must(t, errors.Join(etcdauth.Prepare(ctx, control), etcdauth.AdmitCluster(ctx, control, shop), etcdauth.AdmitHost(ctx, control, "a")))
		st, err := control.AuthStatus(ctx)
		must(t, err)
		return st.AuthRevision
	}
	if first := admit(); admit() != first {
		t.Error("what was as it should be was changed")
	}
	const added = "/redoubt-control/preflight/a/" // after earlier versions had admitted their hosts
	_, err := control.RoleRevokePermission(ctx, etcdauth.Host("a"), added, clientv3.GetPrefixRangeEnd(added))
	must(t, errors.Join(err, etcdauth.Prepare(ctx, control)))
	const keys = `/shop/shards/0000/log/1 /shop/shards/0000/pieces/1 /shop/shards/0000/leader /shop/users/u /shop/nodes/n /shop/relays/a /shop2/nodes/n
		-etcds/b /shop/placement/0001 /shop/pauses/p -control/tokens/t -control/ca/shop -control/clusters/shop -control/users/u -control/leader/1 -control/endpoints/shop
		-control/hosts/a -control/hosts/ab -control/assigned/a/n -control/assigned/ab/n -control/status/a/n -control/status/ab/n -control/preflight/a/1 -control/preflight/ab/1`
	may := func(user, reads, writes string) {
		t.Helper()
		cli := as(user)
		for _, key := range strings.Fields(keys) {
			_, read := cli.Get(ctx, "/redoubt"+key)
			_, write := cli.Put(ctx, "/redoubt"+key, "")
			as := func(err error, allowed string) bool {
				if slices.Contains(strings.Fields(allowed), key) {
					return err == nil
				}
				return errors.Is(err, rpctypes.ErrPermissionDenied)
			}
			if !as(read, reads+" "+writes) || !as(write, writes) {
				t.Errorf("%s, /redoubt%s: reading %v, writing %v", user, key, read, write)
			}
		}
	}
	const relay = "-etcds/b /shop/placement/0001 /shop/shards/0000/leader /shop/nodes/n -control/endpoints/shop "
	const host = "/shop/relays/a -control/hosts/a -control/status/a/n -control/preflight/a/1 "
	may(shop.User(), "-etcds/b", "/shop/placement/0001 /shop/pauses/p /shop/shards/0000/log/1 /shop/shards/0000/pieces/1 /shop/shards/0000/leader /shop/users/u /shop/nodes/n /shop/relays/a")
	may(etcdauth.Relay, relay, "/shop/relays/a")
	may(etcdauth.Host("a"), relay+"-control/assigned/a/n", host)
	may(etcdauth.AnyHost, relay+"-control/assigned/a/n -control/assigned/ab/n", host+"-control/hosts/ab -control/status/ab/n -control/preflight/ab/1")
	may(etcdauth.Host("ab"), "", "")

	node := as(shop.User())
	lease, err := control.Grant(ctx, 600)
	must(t, err)
	_, err = control.Put(ctx, "/redoubt/shop2/shards/0000/leader", "", clientv3.WithLease(lease.ID))
	must(t, err)
	if _, err := node.Revoke(ctx, lease.ID); !errors.Is(err, rpctypes.ErrPermissionDenied) {
		t.Errorf("a node ends another cluster's lease: %v", err)
	}
	if err := etcdauth.AdmitHost(ctx, node, "b"); !errors.Is(err, rpctypes.ErrPermissionDenied) {
		t.Errorf("a node makes users: %v", err)
	}
	shard := etcdfence.Open(node, shop.Name, 0, etcdfence.Options{})
	testenv.Eventually(t, testenv.Patience, "a node to know how etcd fares", func(ctx context.Context) error {
		if space, err := shard.Space(ctx); space.Quota == 0 {
			return errors.Join(errors.New("no quota"), err)
		}
		_, err := shard.Concerns(ctx)
		return err
	})

	must(t, errors.Join(etcdauth.RevokeCluster(ctx, control, shop), etcdauth.RevokeCluster(ctx, control, shop), etcdauth.RevokeHost(ctx, control, "a")))
	may(etcdauth.Relay, "-etcds/b -control/endpoints/shop", "")
	may(etcdauth.Host("a"), "", "")
	must(t, etcdauth.AdmitCluster(ctx, control, etcdauth.Cluster{Name: shop.Name, Created: shop.Created.Add(time.Second)}))
	may(shop.User(), "", "")
}

func TestNoRequestFailsWhileRolesChange(t *testing.T) {
	as, ctx := start(t, true), t.Context()
	control, node := as(etcdauth.Control), as(shop.User())
	must(t, etcdauth.AdmitCluster(ctx, control, shop))
	changing, stop := context.WithCancel(ctx)
	var writers errgroup.Group
	for range 4 {
		writers.Go(func() (err error) {
			for changing.Err() == nil && err == nil {
				_, err = node.Put(ctx, "/redoubt/shop/k", "")
			}
			return err
		})
	}
	err := etcdauth.Enable(ctx, control)
	for i := range 5 {
		err = errors.Join(err, etcdauth.AdmitHost(ctx, control, strconv.Itoa(i)))
	}
	stop()
	must(t, errors.Join(err, writers.Wait()))
}

func TestAuthThatLocksAllOutIsUndone(t *testing.T) {
	control := start(t, false)(etcdauth.Control)
	if err := etcdauth.Enable(t.Context(), control); !errors.Is(err, etcdauth.ErrNamesIgnored) {
		t.Errorf("without --client-cert-auth: %v", err)
	}
	all, err := control.UserList(t.Context())
	must(t, err)
	if slices.Contains(all.Users, "redoubt-rescue") {
		t.Error("a root with a password is left")
	}
}
