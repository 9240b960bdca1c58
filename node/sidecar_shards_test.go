package node

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/cluster"
	"github.com/redoubtdb/redoubt/relay/endpoint"
	"github.com/redoubtdb/redoubt/relay/mux"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// shardSidecar is a sidecar for cluster clients.
type shardSidecar struct {
	*endpoint.Sidecar
	t    *testing.T
	base int
}

// newShardSidecar reserves the ports of two shards, and those that are bound ahead.
func newShardSidecar(t *testing.T) *shardSidecar {
	return &shardSidecar{t: t, base: testenv.FreePorts(t, 18)}
}

func (s *shardSidecar) start(seed string) *shardSidecar {
	s.t.Helper()
	opened, err := endpoint.OpenSidecar(endpoint.SidecarConfig{Listen: "127.0.0.1:0", Nodes: []string{seed}, ShardPort: s.base})
	if err != nil {
		s.t.Fatal(err)
	}
	s.Sidecar = opened
	s.t.Cleanup(func() { opened.Close() })
	return s
}

func (s *shardSidecar) port(shard int) string { return fmt.Sprint("127.0.0.1:", s.base+shard) }

// awaitHealth waits until the health check says want, which is "<nil>" if it passes.
func (s *shardSidecar) awaitHealth(want string) {
	s.t.Helper()
	awaitTrue(s.t, "the sidecar to report "+want, func() bool { return strings.Contains(fmt.Sprint(s.Healthy()), want) })
}

// Shard 0 has two nodes and the key b. Shard 1 has one node and the key a.
func TestSidecarServesClusterClients(t *testing.T) {
	t.Parallel()
	cfg := Config{
		Cluster: fmt.Sprintf("c%d", clusters.Add(1)), NodeID: "n0", Listen: "127.0.0.1:0", ClusterEnabled: true,
		Etcd: etcd, Store: testStore(t), LeaseTTL: longLease, MaxClients: 1000,
	}
	if _, err := etcdfence.OpenCluster(etcd, cfg.Cluster, etcdfence.Options{}).CreateTopology(t.Context(), 2); err != nil {
		t.Fatal(err)
	}
	first := runNode(t, cfg)
	waitRole(t, first, RolePrimary)
	cfg.NodeID = "n1"
	second := runNode(t, cfg)
	cfg.NodeID, cfg.Shard = "n2", 1
	far, stopFar := beginNode(t, cfg)
	waitRole(t, far, RolePrimary)
	awaitTrue(t, "a replica", func() bool {
		return canTakeOver(first.replicas(), "n1")
	})
	h, err := endpoint.Open(endpoint.Config{ID: "host", Bind: "127.0.0.1", Etcd: etcd})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	seed := testenv.FreePort(t)
	h.Hold([]endpoint.Cluster{{Name: cfg.Cluster, ClusterPort: seed}})

	// Only the port of an existing shard must be free, and those of the next ones are bound ahead.
	s := newShardSidecar(t)
	var taken [3]net.Listener
	for _, shard := range []int{1, 2} {
		if taken[shard], err = net.Listen("tcp", s.port(shard)); err != nil {
			t.Fatal(err)
		}
		defer taken[shard].Close()
	}
	s.start(fmt.Sprint("127.0.0.1:", seed)).awaitHealth("shard 1 has no port: ")
	expectNoReply(t, s.Addr())
	if _, err := endpoint.OpenSidecar(endpoint.SidecarConfig{Listen: "127.0.0.1:0", Nodes: []string{first.Addr()}, ShardPort: s.base}); !strings.Contains(fmt.Sprint(err), "--shard-port") {
		t.Errorf("a second sidecar with the same ports: %v", err)
	}
	taken[1].Close()
	s.awaitHealth("<nil>")
	commandtest.Whisper(t, s.port(3))

	expectMode(t, s.Addr(), true)
	client := func(shard int) *commandtest.Talker { return commandtest.Talk(t, s.port(shard)) }
	c, blocked, global, local := client(0), client(0), client(0), client(0)
	client(1).Expect([2]string{"INCR a", ":1"}, [2]string{"GET b", "-MOVED 3300 " + s.port(0)})
	var entered *commandtest.Talker // by the port of no shard
	awaitTrue(t, "a connection to shard 0", func() bool {
		entered = commandtest.Talk(t, s.Addr())
		return entered.Get("CLUSTER MYID") == cluster.ShardID(cfg.Cluster, 0)
	})
	nodes := entered.Get("CLUSTER NODES")
	c.Expect([2]string{"WATCH b", "+OK"}, [2]string{"MULTI", "+OK"}, [2]string{"RPUSH b job", "+QUEUED"})
	blocked.Block("BLPOP b 0")
	global.Get("SUBSCRIBE news")
	local.Get("SSUBSCRIBE b")

	failOver(t, first, second)
	got := []string{c.Get("EXEC"), blocked.Reply()}
	c.Get("SPUBLISH b hello")
	if got := strings.Join(append(got, local.Reply()), " "); got != "[:1] [b job] [smessage b hello]" {
		t.Errorf("after a planned failover: %s", got)
	}
	client(1).Get("PUBLISH news hello")
	if got := global.Reply(); got != "[message news hello]" {
		t.Errorf("after a planned failover: %s", got)
	}

	// A shard returns at an address that only the other shard can tell.
	h.Hold(nil)
	stopFar()
	if got := entered.Get("CLUSTER NODES"); got != nodes {
		t.Errorf("the topology has changed from\n%s\nto\n%s", nodes, got)
	}
	cfg.NodeID = "n3"
	waitRole(t, runNode(t, cfg), RolePrimary)
	client(1).Expect([2]string{"INCR a", ":2"})

	expectNoStandaloneStream(t, second)
}

// expectNoReply checks that a new client is not served for a while.
func expectNoReply(t *testing.T, addr string) {
	t.Helper()
	nc, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	fmt.Fprint(nc, "PING\r\n")
	nc.SetReadDeadline(time.Now().Add(time.Second))
	if got, _ := io.ReadAll(nc); strings.Contains(string(got), "PONG") {
		t.Error("a client was served while a shard had no port")
	}
}

// expectNoStandaloneStream checks that a cluster client's shared link takes no standalone client to a cluster port.
func expectNoStandaloneStream(t *testing.T, n *Node) {
	t.Helper()
	nc, err := channel.DialAsSidecar(t.Context(), n.Addr(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	hello := channel.Passed{Epoch: n.leading.Load().term.Epoch(), Client: "127.0.0.1:1", Local: "127.0.0.1:2", Shared: true, Ports: &cluster.Ports{Host: "app", Base: 1}}
	if err := channel.Pass(nc, hello); err != nil {
		t.Fatal(err)
	}
	link := mux.New(nc, nil, nil)
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	running.Go(func() { link.Run(ctx) })
	stream, err := link.Open()
	if hello.Ports = nil; err == nil {
		err = channel.Pass(stream, hello)
	}
	if !strings.Contains(fmt.Sprint(err), "--shard-port") {
		t.Errorf("a standalone stream: %v", err)
	}
}

func TestSidecarWithShardPortsNeedsClusterMode(t *testing.T) {
	t.Parallel()
	s := newShardSidecar(t).start(startNode(t, func(*Config) {}).Addr())
	s.awaitHealth("not in cluster mode")
	s.Close()

	both := startNode(t, func(c *Config) { c.ClusterListen = "127.0.0.1:0" })
	s.start(both.ClusterAddr()).awaitHealth("<nil>")
	expectMode(t, s.port(0), true)
	expectMode(t, startSidecar(t, nil, both.Addr()).Addr(), false)
}
