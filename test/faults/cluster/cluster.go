package cluster

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	launch "github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/faults/workload"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Name of the cluster in etcd and S3.
const Name = "faults"

const (
	etcdMembers  = 3
	startTimeout = time.Minute // until all nodes serve
)

// Options say what to start. The zero value is what campaigns use: small enough
// that a minute of load seals, trims and fills the head many times over.
type Options struct {
	// NoEventLoops says which nodes give each connection a goroutine; nil: none.
	NoEventLoops func(node int) bool

	Nodes       int           // 0: 3
	Etcds       int           // etcd clusters, to which the shards go in turn; 0: 1
	LeaseTTL    time.Duration // 0: the node's default
	HeadLimit   string        // "": 4MiB
	SegmentSize string        // "": 64KiB
	SegmentAge  time.Duration // 0: 1 s
	// Broken names a deliberately broken variant (package broken) that every
	// redoubt process is to be. "": none, and the binary has no variants in it.
	Broken string
	// Installed gives the nodes a login, TLS and a maxmemory, as `redoubt server` does. A sidecar does not support it.
	Installed bool
	// Plain leaves the log unencrypted.
	Plain bool
	// ZoneLatency puts node i and etcd member i in zone i, and clients in a fourth zone, with this one-way latency
	// between any two. The nodes then run with follow-etcd-leader. 0: all are in one place.
	ZoneLatency time.Duration
	// VerifyInterval is the nodes' verify-interval and scrub-interval; 0: their default.
	VerifyInterval time.Duration
}

func (o Options) withDefaults() Options {
	if o.Nodes == 0 {
		o.Nodes = 3
	}
	if o.HeadLimit == "" {
		o.HeadLimit = "4MiB"
	}
	if o.SegmentSize == "" {
		o.SegmentSize = "64KiB"
	}
	if o.SegmentAge == 0 {
		o.SegmentAge = time.Second
	}
	return o
}

// Cluster is a running shard, with its etcd and the S3 of its cluster.
type Cluster struct {
	*common
	*etcdCluster
	Number int // of the shard
	Nodes  []*Node

	shard *etcdfence.Shard
	// members are the shard as each etcd member knows it, by index.
	members  []*etcdfence.Shard
	answered atomic.Int32 // which of them answered last
}

// common is what the shards of a cluster share.
type common struct {
	S3 *stores.S3

	options Options
	sharded bool
	target  launch.Target
	access  Access
	master  []string // as --encryption-key takes it
	keys    *keyring.Keys
	tmp     string // for temporary files of redoubt processes
	etcds   []*etcdCluster
	store   *s3segments.Store
}

// Start starts a standalone shard and returns when a primary and caught-up replicas
// serve. It is all ended by t's Cleanup.
func Start(t testenv.TB, o Options) *Cluster {
	t.Helper()
	c := &Cluster{common: startCommon(t, o)}
	c.startNodes(t)
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	if err := c.WaitHealthy(ctx); err != nil {
		t.Fatalf("start the cluster: %v", err)
	}
	return c
}

func startCommon(t testenv.TB, o Options) *common {
	t.Helper()
	c := &common{
		options: o.withDefaults(), tmp: t.TempDir(),
		etcds: startEtcds(t, o),
		S3:    stores.StartVersityGW(t),
	}
	if !o.Plain {
		c.master = []string{keytest.File(t)}
	}
	var tags []string
	env := []string{"TMPDIR=" + c.tmp}
	if o.Broken != "" {
		tags, env = []string{"broken"}, append(env, "REDOUBT_BROKEN="+o.Broken)
	}
	without := launch.Bare
	if o.Installed {
		without = launch.NoEncryption | launch.NoRelay // the campaign has its own key, and uses the primary ports
	}
	c.target = launch.NewTarget(t, testenv.RedoubtWithTags(t, tags...), Name, c.mainEtcd().Etcd.Endpoints(), c.S3, without)
	c.access = newAccess(c.target.Setup)
	c.target.StoreURL, c.target.Env = c.S3.URL(Name), env
	c.target.Flags = []string{"--encryption-key=" + strings.Join(c.master, ",")}
	c.openStore(t)
	return c
}

func (c *Cluster) startNodes(t testenv.TB) {
	t.Helper()
	c.etcdCluster = c.etcds[c.Number%len(c.etcds)]
	c.shard = c.open(c.client)
	for _, cli := range c.clients {
		c.members = append(c.members, c.open(cli))
	}
	for i := range c.options.Nodes {
		c.Nodes = append(c.Nodes, c.startNode(t, i))
	}
}

// openStore makes the S3 client that bypasses the proxies.
func (c *common) openStore(t testenv.TB) {
	t.Helper()
	store, err := s3segments.OpenStore(context.Background(), s3segments.Config{
		URL: c.S3.URL(Name), Cluster: Name, Endpoint: c.S3.Endpoint, Region: c.S3.Region, PathStyle: true,
		AccessKey: c.S3.AccessKey, SecretKey: c.S3.SecretKey,
	})
	if err != nil {
		t.Fatalf("open the object store: %v", err)
	}
	t.Cleanup(store.Close)
	c.store, c.keys = store, keyring.New(keytest.Open(t, c.master...), store, Name)
}

func (c *Cluster) open(cli *clientv3.Client) *etcdfence.Shard {
	return etcdfence.Open(cli, Name, c.Number, etcdfence.Options{Spill: s3segments.NewShard(c.store, c.Number)})
}

// EtcdClient is a client of all etcd members. Of its requests, and of Shard's, a
// part goes to each member and waits for one that stands still: State does not.
func (c *Cluster) EtcdClient() *clientv3.Client { return c.client }

// Shard is the shard in etcd.
func (c *Cluster) Shard() *etcdfence.Shard { return c.shard }

// Store is the cluster's objects in S3.
func (c *Cluster) Store() *s3segments.Store { return c.store }

// Keys are the shard's data keys; nil when the log is plain.
func (c *Cluster) Keys() *keyring.Ring {
	if c.options.Plain {
		return nil
	}
	return c.keys.Shard(c.Number)
}

// Targets are the nodes as clients reach them: through their proxies.
func (c *Cluster) Targets() []workload.Target {
	var all []workload.Target
	for _, n := range c.Nodes {
		all = append(all, workload.Target{ID: n.ID, Addr: n.Addr})
	}
	return all
}

// Ports are the nodes' primary ports.
func (c *Cluster) Ports() []workload.Target {
	var all []workload.Target
	for _, n := range c.Nodes {
		all = append(all, workload.Target{ID: "by " + n.ID, Addr: n.Port})
	}
	return all
}

// Redoubt runs a command of the redoubt binary against the real parts and returns
// what it printed and its exit code, -1 when it did not come to its end.
func (c *Cluster) Redoubt(ctx context.Context, args ...string) (out string, code int) {
	command := c.target.Command(args...)
	command.Dir = c.tmp
	out, code, err := testenv.Run(ctx, command)
	if err != nil {
		return fmt.Sprintf("%s\n%v", out, err), -1
	}
	return out, code
}
