package node

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestClusterSettingsThatConflict(t *testing.T) {
	for want, change := range map[string]func(*Config){
		"remove cluster-listen":     func(c *Config) { c.ClusterEnabled, c.ClusterListen = true, "127.0.0.1:0" },
		"use cluster-listen":        func(c *Config) { c.ClusterEnabled, c.SentinelListen = true, "127.0.0.1:0" },
		"a cluster with one shard":  func(c *Config) { c.Shard, c.ClusterListen = 1, "127.0.0.1:0" },
		"needs tls-port":            func(c *Config) { c.ClusterTLSListen = "127.0.0.1:0" },
		"cluster-listen: ":          func(c *Config) { c.ClusterListen = "7000" },
		"cluster-announce-ip: ":     func(c *Config) { c.ClusterAnnounceIP = "a b" },
		"preferred-endpoint-type: ": func(c *Config) { c.ClusterPreferredEndpointType = "dns" },
	} {
		c := Config{Cluster: "c", NodeID: "n", Listen: "127.0.0.1:0", Etcd: etcd, Store: &s3segments.Store{}}
		change(&c)
		n, err := New(c)
		if err == nil {
			n.Close()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// expectMode checks what the port at addr says about its mode.
func expectMode(t *testing.T, addr string, cluster bool) {
	t.Helper()
	c, want := commandtest.Talk(t, addr), []string{"redis_mode:standalone", "cluster_enabled:0", "mode standalone", "cluster support disabled", "cluster-enabled no"}
	if cluster {
		want = []string{"redis_mode:cluster", "cluster_enabled:1", "mode cluster", "cluster_state:ok", "cluster-enabled yes"}
	}
	for i, request := range []string{"INFO server", "INFO cluster", "HELLO", "CLUSTER INFO", "CONFIG GET cluster-enabled"} {
		if got := c.Get(request); !strings.Contains(got, want[i]) {
			t.Errorf("%s at %s lacks %q:\n%s", request, addr, want[i], got)
		}
	}
}

// awaitText waits until the reply to a request contains want.
func awaitText(t *testing.T, c *commandtest.Talker, request, want string) {
	t.Helper()
	testenv.Eventually(t, testenv.Patience, request+" to have "+want, func(context.Context) error {
		if got := c.Get(request); !strings.Contains(got, want) {
			return fmt.Errorf("it is %s", got)
		}
		return nil
	})
}

func TestClusterEnabledWithTLSAndHostNames(t *testing.T) {
	t.Parallel()
	ca, primaryPort := testenv.NewTLS(t), testenv.FreeAddr(t)
	cert, key := ca.Issue("node")
	var shared Config
	n := startNode(t, func(c *Config) {
		c.ClusterEnabled, c.ClusterPreferredEndpointType, c.ClusterAnnounceHostname = true, "hostname", "one.example"
		c.TLS = TLSConfig{Listen: "127.0.0.1:0", Files: tlsfiles.Server{CertFile: cert, KeyFile: key, AuthClients: "no"}}
		shared = *c
	})
	shared.NodeID, shared.PrimaryListen, shared.ClusterAnnounceHostname = "n2", primaryPort, "two.example"
	replica := runNode(t, shared)
	waitRole(t, replica, RoleReplica)

	expectMode(t, n.Addr(), true)
	plain := talk(t, replica)
	plain.Expect([2]string{"GET a", fmt.Sprint("-MOVED 15495 one.example:", port(n.Addr()))})
	secure := redis.NewClient(&redis.Options{Addr: replica.TLSAddr(), TLSConfig: ca.Client()})
	defer secure.Close()
	if err := secure.Get(t.Context(), "a").Err(); fmt.Sprint(err) != fmt.Sprint("MOVED 15495 one.example:", port(n.TLSAddr())) {
		t.Errorf("over TLS: %v", err)
	}

	// The replica forwards this client to the primary's cluster port, where it must stay a standalone client.
	expectMode(t, primaryPort, false)
	commandtest.Talk(t, primaryPort).Expect([2]string{"MSET a 1 b 2", "+OK"})

	// Without READONLY, a replica counts what the primary has acknowledged.
	plain.Expect([2]string{"DBSIZE", ":2"})

	c := talk(t, n)
	c.Expect([2]string{"CONFIG SET cluster-announce-hostname new.example cluster-announce-port 7000 cluster-slot-stats-enabled yes", "+OK"}, [2]string{"SET a 1", "+OK"})
	awaitText(t, plain, "GET a", "-MOVED 15495 new.example:7000")
	awaitText(t, c, "CLUSTER SLOT-STATS ORDERBY network-bytes-in LIMIT 1", "network-bytes-in :27 network-bytes-out :5")
}

// writeLoad writes new keys until stop, which checks that each acknowledged one can be read by all readers.
func writeLoad(t *testing.T, prefix string, c redis.Cmdable) (progress func(), stop func(readers ...redis.Cmdable)) {
	var written atomic.Int64
	var stopped atomic.Bool
	var wg sync.WaitGroup
	wg.Go(func() {
		for !stopped.Load() {
			if err := c.Set(context.Background(), fmt.Sprint(prefix, written.Load()), "v", 0).Err(); err != nil {
				t.Errorf("%s client: %v", prefix, err)
			}
			written.Add(1)
		}
	})
	end := func() { stopped.Store(true); wg.Wait() }
	t.Cleanup(end)
	progress = func() {
		want := written.Load() + 20
		testenv.Eventually(t, testenv.Patience, "more writes", func(context.Context) error {
			if written.Load() < want {
				return fmt.Errorf("the %s client stalls", prefix)
			}
			return nil
		})
	}
	return progress, func(readers ...redis.Cmdable) {
		end()
		for _, r := range readers {
			_, err := r.Pipelined(t.Context(), func(p redis.Pipeliner) error {
				for i := range written.Load() {
					p.Get(t.Context(), fmt.Sprint(prefix, i))
				}
				return nil
			})
			if err != nil {
				t.Errorf("reading the writes of the %s client: %v", prefix, err)
			}
		}
	}
}

func TestRollingRestartIntoClusterMode(t *testing.T) {
	t.Parallel()
	base := Config{
		Cluster: fmt.Sprintf("c%d", clusters.Add(1)), Etcd: etcd, Store: testStore(t), LeaseTTL: longLease,
		Listen: "127.0.0.1:0", PrimaryListen: testenv.FreeAddr(t),
	}
	clusterPorts := []string{testenv.FreeAddr(t), testenv.FreeAddr(t)}
	var nodes [2]*Node
	stops := [2]func(){func() {}, func() {}}
	// restart also waits until the primary knows that the node can take over.
	restart := func(i int, clusterListen string) {
		t.Helper()
		stops[i]()
		cfg := base
		cfg.NodeID, cfg.ClusterListen = fmt.Sprint("n", i), clusterListen
		nodes[i], stops[i] = beginNode(t, cfg)
		other := nodes[1-i]
		if other == nil {
			waitRole(t, nodes[i], RolePrimary)
			return
		}
		waitRole(t, nodes[i], RoleReplica)
		testenv.Eventually(t, testenv.Patience, "the replica to register", func(context.Context) error {
			if r := other.readyReplica(); other.Role() != RolePrimary || r == nil || r.Address != nodes[i].Addr() {
				return fmt.Errorf("the other node is %v and knows %+v", other.Role(), r)
			}
			return nil
		})
	}
	restart(0, "")
	restart(1, "")
	if addr := nodes[0].ClusterAddr(); addr != "" {
		t.Fatalf("a standalone node has the cluster address %s", addr)
	}
	alone := redis.NewClient(&redis.Options{Addr: base.PrimaryListen})
	t.Cleanup(func() { alone.Close() })
	aloneWrites, stopAlone := writeLoad(t, "standalone", alone)
	for _, i := range []int{1, 0} {
		aloneWrites()
		restart(i, clusterPorts[i])
	}
	for i, n := range nodes {
		expectMode(t, n.Addr(), false)
		awaitText(t, commandtest.Talk(t, clusterPorts[i]), "CLUSTER NODES", "slave")
		expectMode(t, clusterPorts[i], true)
	}
	slots := commandtest.Talk(t, clusterPorts[1]).Get("CLUSTER SLOTS")
	awaitText(t, commandtest.Talk(t, clusterPorts[0]), "CLUSTER SLOTS", slots)

	clustered := redis.NewClusterClient(&redis.ClusterOptions{Addrs: clusterPorts})
	t.Cleanup(func() { clustered.Close() })
	clusterWrites, stopCluster := writeLoad(t, "cluster", clustered)
	for _, i := range []int{1, 0} { // each is the primary when it stops
		aloneWrites()
		clusterWrites()
		blocked := commandtest.Talk(t, clusterPorts[i])
		blocked.Block("BLPOP a 0")
		restart(i, clusterPorts[i])
		if got, want := blocked.Reply(), "-MOVED 15495 "+clusterPorts[1-i]; got != want {
			t.Errorf("a client blocked on the primary that stopped: %s, want %s", got, want)
		}
	}
	clusterWrites()
	stopCluster(alone, clustered)
	stopAlone(alone, clustered)
	awaitText(t, commandtest.Talk(t, clusterPorts[0]), "CLUSTER SLOTS", slots) // the same IDs

	// Nothing was stored, so cluster mode can be switched off again.
	restart(0, "")
	restart(1, "")
	stopCluster(alone)
}
