package node

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/relay/endpoint"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Both kinds of cluster endpoint describe the whole cluster after shard 0 has lost its only node. On real sockets,
// this also covers subscriptions that an event loop has to postpone.
func TestClusterEndpointsOutliveShardZero(t *testing.T) {
	t.Parallel()
	name, port := fmt.Sprintf("c%d", clusters.Add(1)), testenv.FreePorts(t, 2)
	shared, relayed := fmt.Sprint("127.0.0.1:", port), fmt.Sprint("127.0.0.1:", port+1)
	if _, err := etcdfence.OpenCluster(etcd, name, etcdfence.Options{}).CreateTopology(t.Context(), 2); err != nil {
		t.Fatal(err)
	}
	cfg := Config{
		Cluster: name, NodeID: "n0", Listen: "127.0.0.1:0", ClusterEnabled: true, ClusterEndpointListen: shared,
		Etcd: etcd, Store: testStore(t), LeaseTTL: longLease, MaxClients: 1000,
	}
	first, stop := beginNode(t, cfg)
	cfg.NodeID, cfg.Shard = "n1", 1
	second := runNode(t, cfg)
	h, err := endpoint.Open(endpoint.Config{ID: "host", Bind: "127.0.0.1", Etcd: etcd})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	h.Hold([]endpoint.Cluster{{Name: name, ClusterPort: port + 1}})
	testenv.Eventually(t, testenv.Patience, "the relay's port", func(context.Context) error {
		nc, err := net.Dial("tcp", relayed)
		if err == nil {
			err = nc.Close()
		}
		return err
	})
	for _, n := range []*Node{first, second} {
		waitRole(t, n, RolePrimary)
		awaitTrue(t, "the other shard's primary", func() bool {
			v := n.directory.View()
			return v != nil && v.RedirectTarget(1-n.cfg.Shard) != nil
		})
	}

	subscriber := commandtest.Talk(t, second.Addr())
	subscriber.Get("SUBSCRIBE news")
	commandtest.Talk(t, first.Addr()).Expect([2]string{"PUBLISH news hello", ":0"})
	if got := subscriber.Reply(); got != "[message news hello]" {
		t.Errorf("the subscriber got %s", got)
	}

	write := func(keys ...string) {
		t.Helper()
		for _, addr := range []string{shared, relayed} {
			if slots := commandtest.Talk(t, addr).Get("CLUSTER SLOTS"); !strings.Contains(slots, ":0 :8191") || !strings.Contains(slots, ":8192 :16383") {
				t.Errorf("%s: CLUSTER SLOTS is %s", addr, slots)
			}
			client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{addr}, ReadTimeout: time.Minute})
			defer client.Close()
			for _, key := range keys {
				if err := client.Set(t.Context(), key, 1, 0).Err(); err != nil {
					t.Errorf("%s: SET %s: %v", addr, key, err)
				}
			}
		}
	}
	write("a", "b")
	stop()
	write("a")
}
