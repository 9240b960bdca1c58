package integration

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Clients of the nodes' cluster endpoint and of a relay's are sent to ports of their own kind, plain or TLS.
func TestClusterEndpointsWithAndWithoutTLS(t *testing.T) {
	t.Parallel()
	c, ca := newCluster(t, stores.StartEtcd(t, 1, stores.EtcdOptions{}), stores.StartVersityGW(t), cluster.Plain), testenv.NewTLS(t)
	_, err := etcdfence.OpenCluster(c.Client, clusterName, etcdfence.Options{}).CreateTopology(t.Context(), 2)
	must(t, err)
	shared, plainRelay, tlsRelay := testenv.FreePort(t), testenv.FreePort(t), testenv.FreePort(t)
	local := func(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
	for shard := range 2 {
		c.StartNode(cluster.NodeOptions{Sharded: true, Shard: shard, TLS: ca, Flags: []string{"--cluster-endpoint-listen", local(shared)}})
	}
	nodes := c.Nodes
	relay := func(id string, port int, args ...string) *testenv.Process {
		return testenv.Start(t, c.BareCommand(id, append([]string{"relay", "--host-id", id, "--bind", "127.0.0.1", "--etcd", c.Etcd.Endpoints()[0],
			"--cluster-endpoint", fmt.Sprint(clusterName, ":", port)}, args...)...))
	}
	relays := []*testenv.Process{
		relay("plain", plainRelay), relay("secure", tlsRelay, "--cluster-endpoint-cert", ca.CertFile, "--cluster-endpoint-key", ca.KeyFile),
	}

	write := func(keys ...string) {
		t.Helper()
		for _, e := range []struct {
			port int
			tls  bool
		}{{shared, false}, {shared, true}, {plainRelay, false}, {tlsRelay, true}} {
			o, want := &redis.ClusterOptions{Addrs: []string{local(e.port)}, ReadTimeout: time.Minute}, c.Addrs()
			if e.tls {
				o.TLSConfig, want = ca.Client(), []string{nodes[0].TLSAddr, nodes[1].TLSAddr}
			}
			seed := redis.NewClient(&redis.Options{Addr: o.Addrs[0], TLSConfig: o.TLSConfig, MaxRetries: -1})
			defer seed.Close()
			testenv.Eventually(t, testenv.Patience, fmt.Sprintf("endpoint %+v to name both shards", e), func(ctx context.Context) error {
				//lint:ignore SA1019 most cluster clients read CLUSTER SLOTS
				slots, err := seed.ClusterSlots(ctx).Result()
				if err == nil && (len(slots) != 2 || slots[0].Nodes[0].Addr != want[0] || slots[1].Nodes[0].Addr != want[1]) {
					err = fmt.Errorf("the slots are %v", slots)
				}
				return err
			})
			db := redis.NewClusterClient(o)
			defer db.Close()
			for _, key := range keys {
				must(t, db.Incr(t.Context(), key).Err())
			}
		}
	}
	write("a", "b")
	// A client that lists keys by CLUSTER NODES finds each once, because the endpoint is not among the nodes.
	for _, endpoint := range []int{shared, plainRelay} {
		seed := redis.NewClient(&redis.Options{Addr: local(endpoint), ReadTimeout: time.Minute})
		defer seed.Close()
		listed, err := seed.ClusterNodes(t.Context()).Result()
		must(t, err)
		if strings.Count(listed, "@") != len(nodes) || strings.Contains(listed, local(endpoint)+"@") {
			t.Errorf("the endpoint at port %d lists the nodes\n%s", endpoint, listed)
		}
	}
	nodes[0].Kill()
	write("a")
	for _, p := range relays {
		if code := p.Terminate(testenv.Patience); code != 0 {
			t.Errorf("a relay exits with %d:\n%s", code, p.Log())
		}
	}
}
