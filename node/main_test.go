package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3client"
	"go.uber.org/zap"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/dev/objectserver"
	"github.com/redoubtdb/redoubt/internal/mem/iobuf"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// member is one embedded etcd member for all tests of the package, etcd a client
// of it; each test has clusters of its own in it.
var (
	member *embed.Etcd
	etcd   *clientv3.Client
)

// The tests share one etcd, each with a cluster of its own, and most run in parallel. A test runs
// alone if it depends on a short lease or timeout, or measures the process's memory or etcd's size.
// Tests that wait for leases and timers use simulate instead.
func TestMain(m *testing.M) {
	iobuf.Poison()
	dir, err := os.MkdirTemp("", "redoubt-node-test-")
	if err != nil {
		panic(err)
	}
	if member, err = startEtcd(dir); err != nil {
		panic(err)
	}
	etcd = v3client.New(member.Server)
	code := m.Run()
	etcd.Close()
	member.Close()
	os.RemoveAll(dir)
	os.Exit(code)
}

func startEtcd(dir string) (*embed.Etcd, error) {
	local := []url.URL{{Scheme: "http", Host: "127.0.0.1:0"}}
	cfg := embed.NewConfig()
	cfg.EnableGRPCGateway = false // it reads os.Stderr in the background, which m.Run replaces under go test -json
	cfg.Dir = dir
	cfg.ListenClientUrls, cfg.AdvertiseClientUrls = local, local
	cfg.ListenPeerUrls, cfg.AdvertisePeerUrls = local, local
	cfg.InitialCluster = cfg.InitialClusterFromName(cfg.Name)
	cfg.TickMs, cfg.ElectionMs = 50, 500
	cfg.UnsafeNoFsync = true // no test here cuts the power
	cfg.ZapLoggerBuilder = embed.NewZapLoggerBuilder(zap.NewNop())
	e, err := embed.StartEtcd(cfg)
	if err != nil {
		return nil, err
	}
	select {
	case <-e.Server.ReadyNotify():
		return e, nil
	case <-time.After(testenv.Patience):
		e.Close()
		return nil, errors.New("etcd is not ready after 30 s")
	}
}

var clusters atomic.Int64

// longLease is one that no slow test machine lets run out.
const longLease = time.Minute

// beforeExpiry bounds a wait for what should happen at once, and not because a longLease has expired.
const beforeExpiry = longLease * 3 / 4

// startNode runs a node of a new cluster until the test ends and waits until
// it leads.
func startNode(t *testing.T, change func(*Config)) *Node {
	t.Helper()
	cfg := Config{
		Cluster: fmt.Sprintf("c%d", clusters.Add(1)), NodeID: "n1", AZ: "a", Listen: "127.0.0.1:0",
		Etcd: etcd, Store: testStore(t), LeaseTTL: longLease, EnableDebugCommand: "local",
	}
	if change != nil {
		change(&cfg)
	}
	n := runNode(t, cfg)
	waitRole(t, n, RolePrimary)
	return n
}

// runNode runs a node until the test ends.
func runNode(t *testing.T, cfg Config) *Node {
	t.Helper()
	n, _ := beginNode(t, cfg)
	return n
}

// beginNode runs a node until stop, or until the test ends.
func beginNode(t *testing.T, cfg Config) (n *Node, stop func()) {
	t.Helper()
	n, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return n, runUntilStop(t, n)
}

// runUntilStop is beginNode for a node that exists.
func runUntilStop(t *testing.T, n *Node) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("node %s: %v", n.cfg.NodeID, err)
		}
		if err := n.Close(); err != nil {
			t.Errorf("close node %s: %v", n.cfg.NodeID, err)
		}
	})
	t.Cleanup(stop)
	return stop
}

func waitRole(t *testing.T, n *Node, want Role) {
	t.Helper()
	testenv.Eventually(t, beforeExpiry, fmt.Sprintf("%s to be %v", n.cfg.NodeID, want), func(context.Context) error {
		if got := n.Role(); got != want {
			return fmt.Errorf("it is %v", got)
		}
		return nil
	})
}

// testStore is an object store of the test's own, in an embedded S3 server.
func testStore(t *testing.T) *s3segments.Store {
	t.Helper()
	return testStoreBy(t, nil)
}

// testStoreBy is testStore with its requests going by a transport.
func testStoreBy(t *testing.T, transport http.RoundTripper) *s3segments.Store {
	t.Helper()
	server, err := objectserver.Start(t.Context(), objectserver.Config{
		Dir: t.TempDir(), Addr: "127.0.0.1:0", Bucket: "test", AccessKey: "key", SecretKey: "secret",
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	store, err := s3segments.OpenStore(t.Context(), s3segments.Config{
		URL: "s3://test/p", Cluster: "c", Endpoint: server.URL(), PathStyle: true, AccessKey: "key", SecretKey: "secret", Transport: transport,
	})
	if err != nil {
		t.Fatal(err)
	}
	return store
}

// talk is a client of n.
func talk(t *testing.T, n *Node) *commandtest.Talker {
	t.Helper()
	return dialerOf(n).Talk(t, n.Addr())
}

// dial is talk for a client that has to authenticate first.
func dial(t *testing.T, n *Node) *commandtest.Talker {
	t.Helper()
	return dialerOf(n).Whisper(t, n.Addr())
}
