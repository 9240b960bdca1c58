package sim

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"regexp"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/faults/workload"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
	"github.com/redoubtdb/redoubt/test/sim/world"
)

// ShardedOptions configure a cluster in cluster mode.
type ShardedOptions struct {
	Seed uint64 // of the latencies
	// Shards is the number of shards that the topology is created with. 0 starts one shard and creates no topology.
	Shards    int
	Etcds     []string           // additional etcd clusters, over which the shards are spread
	Nodes     int                // per shard; default 2
	Login     bool               // as in Options
	Configure func(*node.Config) // called at each start of a node
	Log       io.Writer          // of all nodes; default: the test's output
}

// Sharded is shards of real nodes in cluster mode, in one simulated world. One goroutine at a time may add shards.
type Sharded struct {
	*world.World
	Shards map[int]*Shard             // by number; their nodes are named s<shard>n<node>
	Admin  *world.Process             // the host of the test itself
	Etcd   *etcdfence.Cluster         // the cluster in etcd, as Admin sees it
	Etcds  map[string]*memetcd.Server // those of ShardedOptions.Etcds

	t     testing.TB
	o     ShardedOptions
	log   *slog.Logger
	login workload.Login
}

// StartSharded returns a cluster in which every node can redirect to every shard. It must be called inside
// bubble.Test, and ends with the test.
func StartSharded(t testing.TB, o ShardedOptions) *Sharded {
	t.Helper()
	c := newSharded(t, o)
	if o.Shards > 0 {
		if _, err := c.Etcd.CreateTopology(t.Context(), o.Shards); err != nil {
			t.Fatal(err)
		}
	}
	for number := range max(o.Shards, 1) {
		if _, err := c.Etcd.PlaceShard(t.Context(), number, ""); err != nil { // in turn: main, then Etcds by name
			t.Fatal(err)
		}
		c.NewShard(number, nil).StartAll()
	}
	if err := c.AwaitHealthy(t.Context()); err != nil {
		t.Fatalf("start the cluster: %v", err)
	}
	return c
}

// newSharded returns a world without a topology or shards.
func newSharded(t testing.TB, o ShardedOptions) *Sharded {
	c := &Sharded{World: world.New(t, o.Seed), Shards: map[int]*Shard{}, Etcds: map[string]*memetcd.Server{}, t: t, o: o, log: newLogger(cmp.Or(o.Log, t.Output()))}
	t.Cleanup(func() { // runs after the processes are killed
		for _, s := range c.Shards {
			s.running.Wait()
		}
	})
	c.Admin = c.Process("admin", Cluster)
	if o.Login {
		c.login = createUser(t, c.Admin)
	}
	c.Etcd = etcdfence.OpenCluster(c.Admin.Etcd, Cluster, etcdfence.Options{})
	for _, name := range o.Etcds {
		c.Etcds[name] = c.AddEtcd(name)
	}
	return c
}

// NewShard adds a shard whose nodes are not started yet. It does not change the topology. configure, which may be nil,
// is called after ShardedOptions.Configure.
func (c *Sharded) NewShard(number int, configure func(*node.Config)) *Shard {
	s := &Shard{World: c.World, Admin: c.Admin, t: c.t, etcds: c.Etcds, log: c.log, login: c.login}
	s.Fence = etcdfence.Open(c.Admin.Etcd, Cluster, number, etcdfence.Options{Spill: s3segments.NewShard(c.Admin.Store, number)})
	s.configure = func(cfg *node.Config) {
		cfg.Shard, cfg.ClusterEnabled = number, true
		for _, change := range []func(*node.Config){c.o.Configure, configure} {
			if change != nil {
				change(cfg)
			}
		}
	}
	for i := range cmp.Or(c.o.Nodes, 2) {
		s.Nodes = append(s.Nodes, &Node{ID: fmt.Sprintf("s%dn%d", number, i+1), Addr: fmt.Sprint("127.0.0.1:", 7001+10*number+i), shard: s})
	}
	c.Shards[number] = s
	return s
}

// StartShard starts the nodes of a new shard, as an operator does before resharding, and waits until they are healthy.
func (c *Sharded) StartShard(ctx context.Context, number int) (*Shard, error) {
	s := c.NewShard(number, nil)
	s.StartAll()
	return s, s.AwaitHealthy(ctx)
}

// AwaitHealthy waits until every shard of the topology is healthy, and all their nodes name the same primaries.
func (c *Sharded) AwaitHealthy(ctx context.Context) error {
	t, err := c.Etcd.Topology(ctx)
	if err != nil {
		return err
	}
	var nodes []*Node
	var primaries []string
	for _, number := range t.Members() {
		s := c.Shards[number]
		if err := s.AwaitHealthy(ctx); err != nil {
			return fmt.Errorf("shard %d: %w", number, err)
		}
		primary, _, err := s.AwaitPrimary(ctx, 0)
		if err != nil {
			return fmt.Errorf("shard %d: %w", number, err)
		}
		nodes, primaries = append(nodes, s.Nodes...), append(primaries, primary.Addr)
	}
	for _, n := range nodes {
		if err := await(ctx, n.ID+" knows the cluster", func(ctx context.Context) error { return n.knows(ctx, len(nodes), primaries) }); err != nil {
			return err
		}
	}
	return nil
}

// knows is nil if CLUSTER NODES has at least so many nodes, and these as live primaries.
func (n *Node) knows(ctx context.Context, nodes int, primaries []string) error {
	reply, err := n.Do(ctx, "CLUSTER", "NODES")
	if err != nil {
		return err
	}
	text := fmt.Sprint(reply)
	for _, addr := range primaries {
		if !regexp.MustCompile(" " + regexp.QuoteMeta(addr) + `@\S+ (myself,)?master - `).MatchString(text) {
			return fmt.Errorf("%s is not a primary in:\n%s", addr, text)
		}
	}
	if strings.Count(text, "\n") < nodes {
		return fmt.Errorf("some of %d nodes are missing in:\n%s", nodes, text)
	}
	return nil
}

// Client returns a cluster client on the host Admin that has go-redis's default retries. It is closed with the test.
func (c *Sharded) Client() *redis.ClusterClient {
	o := &redis.ClusterOptions{Dialer: c.Admin.Network.DialContext, Protocol: 2, DisableIdentity: true, ReadBufferSize: 4 << 10, WriteBufferSize: 4 << 10}
	for _, s := range c.Shards {
		for _, n := range s.Nodes {
			o.Addrs = append(o.Addrs, n.Addr)
		}
	}
	o.Username, o.Password = c.login.User, c.login.Password
	client := redis.NewClusterClient(o)
	c.t.Cleanup(func() { _ = client.Close() }) // the test may have closed it
	return client
}
