package s3usage

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
	"github.com/redoubtdb/redoubt/test/sim/world"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	cluster  = "c"
	leaseTTL = time.Minute
)

// shard is a world whose S3 counts and delays the requests of nodes.
type shard struct {
	*world.World
	t     *testing.T
	s3    mems3.Server
	admin *world.Process
	store *s3segments.Store // the test's own, neither counted nor delayed
	fence *etcdfence.Shard

	mu       sync.Mutex
	requests requests
	delays   *rand.Rand
}

// requests are counted by price: LIST costs as much as PUT, and HEAD as much as GET.
type requests struct{ list, get int }

func simulate(t *testing.T, test func(*testing.T, *shard)) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := &shard{World: world.New(t, 1), t: t, delays: rand.New(rand.NewPCG(1, 0))}
		s.admin = s.Process("admin", cluster)
		s.store = s.open(s.s3.Config(s.admin.Host, cluster))
		s.fence = etcdfence.Open(s.admin.Etcd, cluster, 0, etcdfence.Options{})
		test(t, s)
	})
}

func (s *shard) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *shard) open(c s3segments.Config) *s3segments.Store {
	store, err := s3segments.OpenStore(s.t.Context(), c)
	s.must(err)
	return store
}

// count returns the nodes' requests since the last call.
func (s *shard) count() (r requests) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, s.requests = s.requests, requests{}
	return r
}

// createSnapshot takes a snapshot up to an entry; 0: the last.
func (s *shard) createSnapshot(name string, upTo uint64, o snapshot.Options) {
	s.t.Helper()
	_, err := snapshot.Open(s.store, cluster, o).Create(s.t.Context(), snapshot.CreateOptions{
		Name: name, UpTo: upTo, TempDir: s.t.TempDir(), Shards: []snapshot.Source{{Slots: "0-16383", Head: s.fence}},
	})
	s.must(err)
}

// latency is the range of a uniformly distributed delay of each request.
type latency struct{ min, max time.Duration }

// meter is a node's link to S3.
type meter struct {
	next    http.RoundTripper
	shard   *shard
	latency latency
}

func (m meter) RoundTrip(r *http.Request) (*http.Response, error) {
	m.shard.mu.Lock()
	if r.URL.Query().Has("list-type") || r.Method == http.MethodPut {
		m.shard.requests.list++
	} else {
		m.shard.requests.get++
	}
	delay := m.latency.min + time.Duration(m.shard.delays.Int64N(int64(m.latency.max-m.latency.min+1)))
	m.shard.mu.Unlock()
	if err := backoff.Sleep(r.Context(), delay); err != nil {
		return nil, err
	}
	return m.next.RoundTrip(r)
}

// process is a running node.
type process struct {
	*node.Node
	id    string
	shard *shard
	store *s3segments.Store
	stop  func()
	ended chan struct{}
	err   error // of Run; set before ended is closed
}

// start runs a node until the test ends. It has the default settings, except for a long lease, whose renewals
// would take most of the test's CPU time.
func (s *shard) start(id string, l latency, keys ...string) *process {
	s.t.Helper()
	host := s.Process(id, cluster)
	link := s.s3.Config(host.Host, cluster)
	link.Transport = meter{link.Transport, s, l}
	p := &process{id: id, shard: s, store: s.open(link), ended: make(chan struct{})}
	var err error
	p.Node, err = node.New(node.Config{
		Cluster: cluster, NodeID: id, Listen: "127.0.0.1:0", Network: host.Network, Etcd: host.Etcd, Store: p.store,
		LeaseTTL: leaseTTL, EncryptionKeys: keys,
	})
	s.must(err)
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		defer close(p.ended)
		p.err = errors.Join(p.Run(ctx), p.Close())
	}()
	p.stop = func() { cancel(); <-p.ended }
	s.t.Cleanup(p.stop)
	return p
}

func (p *process) awaitRole(want node.Role) {
	p.shard.t.Helper()
	testenv.Eventually(p.shard.t, time.Hour, fmt.Sprint(p.id, " is ", want), func(context.Context) error {
		if got := p.Role(); got != want {
			return fmt.Errorf("it is %v", got)
		}
		return nil
	})
}

// do sends a command on a new connection.
func (p *process) do(command ...any) string {
	p.shard.t.Helper()
	db := redis.NewClient(&redis.Options{Addr: p.Addr(), Dialer: p.shard.admin.Network.DialContext, Protocol: 2, DisableIdentity: true, MaxRetries: -1})
	defer db.Close()
	reply, err := db.Do(p.shard.t.Context(), command...).Result()
	p.shard.must(err)
	return fmt.Sprint(reply)
}

// reports is true if INFO has the line.
func (p *process) reports(line string) bool {
	p.shard.t.Helper()
	return strings.Contains(p.do("INFO", "redoubt"), "\n"+line+"\r")
}
