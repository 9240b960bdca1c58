package cluster

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/redoubtdb/redoubt/etcdfence"
	launch "github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Node is one redoubt process and the proxies on its links.
type Node struct {
	ID     string
	Proc   *testenv.Process
	Etcd   []*testenv.Proxy // to each member of main, by its index; then the shared ones to the shard's additional etcd
	S3     *testenv.Proxy
	Client *testenv.Proxy // from clients to the node
	Addr   string         // the client proxy's, which the node announces
	Direct string         // the node's own, for observers
	Port   string         // its primary port; a sharded cluster has none
	Access Access
}

// startNode starts node i without waiting until it serves.
func (c *Cluster) startNode(t testenv.TB, i int) *Node {
	t.Helper()
	n := &Node{ID: fmt.Sprintf("node-%d", i), Direct: testenv.FreeAddr(t), Port: testenv.FreeAddr(t), Access: c.access}
	if c.sharded {
		n.ID, n.Port = fmt.Sprintf("s%d-%s", c.Number, n.ID), ""
	}
	var etcd []string
	for member, url := range c.mainEtcd().Etcd.Endpoints() {
		p := testenv.NewProxy(t, strings.TrimPrefix(url, "http://"))
		if member != i {
			p.SetLatency(c.options.ZoneLatency)
		}
		n.Etcd = append(n.Etcd, p)
		etcd = append(etcd, "http://"+p.Addr())
	}
	n.Etcd = append(n.Etcd, c.registered...)
	n.S3 = testenv.NewProxy(t, strings.TrimPrefix(c.S3.Endpoint, "http://"))
	n.Client = testenv.NewProxy(t, n.Direct)
	n.Client.SetLatency(c.options.ZoneLatency) // other nodes connect through it too
	n.Addr = n.Client.Addr()
	n.Proc = c.target.NewNode(t, launch.NodeOptions{
		ID: n.ID, AZ: string(rune('a' + i)), Sharded: c.sharded, Shard: c.Number, Addr: n.Direct,
		EtcdURLs: etcd, S3Endpoint: "http://" + n.S3.Addr(), Flags: c.nodeFlags(i, n),
		Lease: cmp.Or(c.options.LeaseTTL, etcdfence.DefaultLeaseTTL), // faults are meant to outlast it
	}).Start().Process
	return n
}

func (c *Cluster) nodeFlags(i int, n *Node) []string {
	o := c.options
	args := []string{
		"--announce", n.Addr, "--head-limit", o.HeadLimit, "--segment-size", o.SegmentSize, "--segment-age", o.SegmentAge.String(),
	}
	if c.sharded {
		args = append(args, "--cluster-announce-port", n.Addr[strings.LastIndex(n.Addr, ":")+1:])
	} else {
		args = append(args, "--primary-listen", n.Port)
	}
	if o.VerifyInterval > 0 {
		args = append(args, "--verify-interval", o.VerifyInterval.String(), "--scrub-interval", o.VerifyInterval.String())
	}
	if o.Etcds > 1 {
		args = append(args, "--shard-etcd", c.name)
	}
	if o.NoEventLoops != nil && o.NoEventLoops(i) {
		args = append(args, "--no-event-loops")
	}
	if o.ZoneLatency > 0 {
		args = append(args, "--follow-etcd-leader")
	}
	return args
}

// proxies are all proxies of the node.
func (n *Node) proxies() []*testenv.Proxy {
	return append([]*testenv.Proxy{n.S3, n.Client}, n.Etcd...)
}
