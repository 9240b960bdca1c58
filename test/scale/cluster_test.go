package scale

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/sim"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

// cluster is shards of a primary and a replica with default settings, whose use of S3 and the network is counted.
type cluster struct {
	*sim.Sharded
	t      *testing.T
	client *redis.ClusterClient
	keys   []string // one on each shard
	writes int64    // to each key

	s3Requests  atomic.Int64
	connections atomic.Int64 // that nodes have dialed and not closed
}

// start must be called inside bubble.Test.
func start(t *testing.T, shards int) *cluster {
	c := &cluster{t: t, keys: keyPerShard(shards)}
	var s3 mems3.Server
	links := fabric.New(1)
	t.Cleanup(links.Close)
	c.Sharded = sim.StartSharded(t, sim.ShardedOptions{Shards: shards, Log: io.Discard, Configure: func(cfg *node.Config) {
		link := s3.Config(links.Host(cfg.NodeID), sim.Cluster)
		link.Transport = countedTransport{link.Transport, &c.s3Requests}
		store, err := s3segments.OpenStore(t.Context(), link)
		c.must(err)
		cfg.Store, cfg.Network = store, countedNetwork{cfg.Network, &c.connections}
	}})
	c.Fabric.DisableJitter()
	c.client = c.Client()
	return c
}

func keyPerShard(shards int) (keys []string) {
	for _, slots := range slot.Split(shards) {
		for i := 0; ; i++ {
			key := strconv.Itoa(i)
			if s := slot.Of([]byte(key)); slots.First <= s && s <= slots.Last {
				keys = append(keys, key)
				break
			}
		}
	}
	return keys
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// writeToEveryShard increments each key, and fails if an earlier increment is lost.
func (c *cluster) writeToEveryShard() {
	c.t.Helper()
	c.writes++
	pipe := c.client.Pipeline()
	for _, key := range c.keys {
		pipe.Incr(c.t.Context(), key)
	}
	replies, err := pipe.Exec(c.t.Context())
	c.must(err)
	for shard, reply := range replies {
		if got := reply.(*redis.IntCmd).Val(); got != c.writes {
			c.t.Fatalf("shard %d has %d of %d writes", shard, got, c.writes)
		}
	}
}

// checkServing fails unless every node has one key, and knows of a primary for every slot.
func (c *cluster) checkServing() {
	c.t.Helper()
	for _, s := range c.Shards {
		c.must(s.AwaitHealthy(c.t.Context()))
		for _, n := range s.Nodes {
			info, err := n.Do(c.t.Context(), "CLUSTER", "INFO")
			c.must(err)
			keys, err := n.Do(c.t.Context(), "DBSIZE")
			c.must(err)
			if keys != int64(1) || !strings.Contains(fmt.Sprint(info), fmt.Sprintf("cluster_slots_ok:%d\r", slot.Count)) {
				c.t.Fatalf("%s has %v keys and reports:\n%s", n.ID, keys, info)
			}
		}
	}
}

// failOver kills the last shard's primary, and restarts it once the replica has taken over.
func (c *cluster) failOver() {
	c.t.Helper()
	s := c.Shards[len(c.Shards)-1]
	primary, epoch, err := s.AwaitPrimary(c.t.Context(), 0)
	c.must(err)
	primary.Kill()
	_, _, err = s.AwaitPrimary(c.t.Context(), epoch)
	c.must(err)
	primary.Start()
	c.must(c.AwaitHealthy(c.t.Context()))
}

// cost is the use of each resource by one shard, by unit.
type cost map[string]float64

// measure returns the cost of a shard while run runs.
func (c *cluster) measure(run func()) cost {
	c.Sharded.World.Etcd.TakeUsage()
	c.s3Requests.Store(0)
	began := time.Now()
	run()
	etcd, shards := c.Sharded.World.Etcd.TakeUsage(), float64(len(c.Shards))
	rate := func(n int) float64 { return float64(n) / shards / time.Since(began).Minutes() }
	return cost{
		"writes/min": rate(etcd.Writes), "renewals/min": rate(etcd.Renewals), "compactions/min": rate(etcd.Compactions),
		"reads/min": rate(etcd.Reads), "read-B/min": rate(etcd.ReadBytes),
		"events/min": rate(etcd.Events), "event-B/min": rate(etcd.EventBytes),
		"S3-requests/min": rate(int(c.s3Requests.Load())),
		"watches":         float64(etcd.Watches) / shards,
		"connections":     float64(c.connections.Load()) / shards,
		"goroutines":      float64(runtime.NumGoroutine()) / shards,
	}
}

type countedTransport struct {
	http.RoundTripper
	requests *atomic.Int64
}

func (t countedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	t.requests.Add(1)
	return t.RoundTripper.RoundTrip(r)
}

type countedNetwork struct {
	node.Network
	open *atomic.Int64
}

func (n countedNetwork) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := n.Network.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	n.open.Add(1)
	return countedConn{conn, sync.OnceFunc(func() { n.open.Add(-1) })}, nil
}

type countedConn struct {
	net.Conn
	closed func()
}

func (c countedConn) Close() error {
	c.closed()
	return c.Conn.Close()
}
