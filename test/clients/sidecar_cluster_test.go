package clients

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// sidecarPorts are enough for the shards of a hundred faults, and the ports that a sidecar binds ahead.
const sidecarPorts = 30

// sidecarCluster is three shards of two nodes with TLS, and a plain sidecar. Each node announces a proxy.
type sidecarCluster struct {
	*cluster.Cluster
	t       *testing.T
	shared  *etcdfence.Cluster
	proxies map[*cluster.Node]*testenv.Proxy
	sidecar *cluster.Relay
	base    int // the sidecar's port for shard 0
}

func startSidecarCluster(t *testing.T) *sidecarCluster {
	c := &sidecarCluster{Cluster: cluster.Start(t, clusterName, 1), t: t, proxies: map[*cluster.Node]*testenv.Proxy{}, base: testenv.FreePorts(t, sidecarPorts)}
	c.shared = etcdfence.OpenCluster(c.Client, c.Name, etcdfence.Options{})
	_, err := c.shared.CreateTopology(t.Context(), 3)
	must(t, err)
	for shard := range 3 {
		c.startShard(shard)
	}
	c.sidecar = c.StartShardSidecar(c.proxies[c.Nodes[0]].Addr(), c.base)
	return c
}

func (c *sidecarCluster) startShard(shard int) {
	for range 2 {
		addr := testenv.FreeAddr(c.t)
		proxy := testenv.NewProxy(c.t, addr)
		n := c.StartNode(cluster.NodeOptions{Sharded: true, Shard: shard, Addr: addr, Flags: []string{"--announce", proxy.Addr(), "--segment-age", "500ms"}})
		c.proxies[n.AwaitListening()] = proxy
	}
	c.settled(shard)
}

func (c *sidecarCluster) topology() *etcdfence.Topology {
	topology, err := c.shared.Topology(c.t.Context())
	must(c.t, err)
	return topology
}

// settled waits until a shard has a primary that knows of its replica, and returns both.
func (c *sidecarCluster) settled(shard int) (primary, replica *cluster.Node) {
	c.t.Helper()
	testenv.Eventually(c.t, cluster.Patience, "a primary and a replica", func(ctx context.Context) error {
		primary, replica = nil, nil
		var all []string
		for _, n := range c.Nodes {
			if n.Shard != shard {
				continue
			}
			db := c.Dial(n.Addr)
			info := db.Info(ctx, "replication", "persistence").Val()
			db.Close()
			if all = append(all, info); strings.Contains(info, "role:master") && strings.Contains(info, "state=online") {
				primary = n
			} else if strings.Contains(info, "master_link_status:up") && strings.Contains(info, "\nloading:0") {
				replica = n
			}
		}
		if primary == nil || replica == nil {
			return fmt.Errorf("the nodes say %q", all)
		}
		return nil
	})
	return primary, replica
}

func (c *sidecarCluster) client(name string) *redis.ClusterClient {
	db := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: []string{c.sidecar.Addr}, Username: username, Password: password, ReadTimeout: time.Minute, ClientName: name,
	})
	c.t.Cleanup(func() { db.Close() })
	return db
}

// losePrimary loses a shard's primary, and with it the reply to a committed pop. The client can get that element only
// from the reply that is stored in the log. A silent primary's packets are dropped, like a machine without power.
func (c *sidecarCluster) losePrimary(shard int, silent bool) {
	t, ctx := c.t, c.t.Context()
	primary, _ := c.settled(shard)
	direct, through := c.Dial(primary.Addr), c.client("witness")
	defer direct.Close()
	defer through.Close()
	key := "list"
	for err := direct.Exists(ctx, key).Err(); err != nil; err = direct.Exists(ctx, key).Err() {
		if key += "+"; !strings.HasPrefix(err.Error(), "MOVED") {
			t.Fatal(err)
		}
	}
	popped := make(chan *redis.StringSliceCmd, 1)
	go func() { popped <- through.BLPop(ctx, 2*time.Minute, key) }()
	testenv.Eventually(t, testenv.Patience, "the pop to block", func(ctx context.Context) error {
		for client := range strings.Lines(direct.ClientList(ctx).Val()) {
			if strings.Contains(client, "name=witness") && strings.Contains(client, "cmd=blpop") {
				return nil
			}
		}
		return errors.New("it is not listed")
	})
	proxy := c.proxies[primary]
	proxy.Blackhole(testenv.Down)
	must(t, direct.RPush(ctx, key, "first", "second").Err())
	must(t, direct.LLen(ctx, key).Err()) // it waits for the commit of the pop
	var restorePackets func()
	if silent {
		restorePackets = proxy.DropPackets(t)
		must(t, syscall.Kill(primary.PID(), syscall.SIGSTOP))
	} else {
		primary.Kill()
		proxy.Cut()
	}
	c.EndTerm(primary)
	if got := <-popped; !slices.Equal(got.Val(), []string{key, "first"}) {
		t.Fatalf("the pop whose reply was lost: %v", got)
	}
	if got := through.LPopCount(ctx, key, 2); !slices.Equal(got.Val(), []string{"second"}) {
		t.Fatalf("the rest of the list: %v", got)
	}
	if silent {
		primary.Kill()
		restorePackets()
		proxy.Cut()
	}
	proxy.Heal()
	primary.Restart()
}

// restartShard restarts the replica and then the primary.
func (c *sidecarCluster) restartShard(shard int) {
	primary, replica := c.settled(shard)
	for _, n := range []*cluster.Node{replica, primary} {
		if code := n.Interrupt(cluster.Patience); code != 0 {
			c.t.Fatalf("%s exited with %d", n.ID, code)
		}
		n.Restart()
		c.settled(shard)
	}
}

func (c *sidecarCluster) addShard() {
	before := c.topology()
	c.startShard(before.NextNumber())
	c.Run("reshard", "--shards", strconv.Itoa(len(before.Members())+1), "--yes")
}

// removeShard stops the removed nodes at once, and checks that their port still leads to the cluster.
func (c *sidecarCluster) removeShard() {
	c.Run("reshard", "--shards", strconv.Itoa(len(c.topology().Members())-1), "--yes")
	now, removed := c.topology(), 0
	c.Nodes = slices.DeleteFunc(c.Nodes, func(n *cluster.Node) bool {
		if !now.Has(n.Shard) {
			removed = n.Shard
			n.Kill()
		}
		return !now.Has(n.Shard)
	})
	o := c.ClientOptions(local(c.base + removed))
	o.TLSConfig = nil
	db := redis.NewClient(o)
	defer db.Close()
	must(c.t, db.Do(c.t.Context(), "CLUSTER", "SLOTS").Err())
}
