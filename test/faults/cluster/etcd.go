package cluster

import (
	"context"
	"fmt"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// etcdCluster is one etcd cluster, with clients that bypass the proxies.
type etcdCluster struct {
	Etcd *stores.Etcd

	name    string
	client  *clientv3.Client
	clients []*clientv3.Client // of one member each
	// registered are the proxies in front of an additional etcd. All nodes share them, because they find them in the registry.
	registered []*testenv.Proxy
}

// startEtcds starts main, which is first in the result, and registers the additional etcd clusters there.
func startEtcds(t testenv.TB, o Options) []*etcdCluster {
	t.Helper()
	all := []*etcdCluster{startEtcd(t, o, etcdset.Main)}
	for i := 1; i < o.Etcds; i++ {
		e := startEtcd(t, o, fmt.Sprint("etcd-", i))
		var endpoints []string
		for _, url := range e.Etcd.Endpoints() {
			p := testenv.NewProxy(t, strings.TrimPrefix(url, "http://"))
			e.registered, endpoints = append(e.registered, p), append(endpoints, "http://"+p.Addr())
		}
		testenv.Eventually(t, startTimeout, e.name+" is registered", func(ctx context.Context) error {
			return etcdset.Register(ctx, all[0].client, e.name, endpoints)
		})
		all = append(all, e)
	}
	return all
}

func startEtcd(t testenv.TB, o Options, name string) *etcdCluster {
	t.Helper()
	e := &etcdCluster{name: name, Etcd: stores.StartEtcd(t, etcdMembers, stores.EtcdOptions{PeerLinks: true})}
	e.Etcd.SpreadOverZones(o.ZoneLatency)
	e.client = e.Etcd.Client(t)
	for _, url := range e.Etcd.Endpoints() {
		e.clients = append(e.clients, e.Etcd.Client(t, url))
	}
	return e
}

func (c *common) mainEtcd() *etcdCluster { return c.etcds[0] }
