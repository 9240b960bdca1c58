package cluster

import (
	"fmt"
	"strings"

	"github.com/redoubtdb/redoubt/internal/test/testenv"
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
}

// startNode starts node i without waiting until it serves.
func (c *Cluster) startNode(t testenv.TB, i int) *Node {
	t.Helper()
	n := &Node{ID: fmt.Sprintf("node-%d", i), Direct: testenv.FreeAddr(t), Port: testenv.FreeAddr(t)}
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
	n.Proc = testenv.Start(t, testenv.Command{
		Name: n.ID, Path: c.bin, Args: c.nodeArgs(i, n, etcd), Env: c.env(), Forbid: testenv.RedoubtForbid,
	})
	return n
}

func (c *Cluster) nodeArgs(i int, n *Node, etcd []string) []string {
	o := c.options
	args := []string{
		"node", "--cluster", Name, "--shard", fmt.Sprint(c.Number), "--node-id", n.ID, "--az", string(rune('a' + i)),
		"--listen", n.Direct, "--announce", n.Addr, "--enable-debug-command", "local", "--log-level", "info",
		"--head-limit", o.HeadLimit, "--segment-size", o.SegmentSize, "--segment-age", o.SegmentAge.String(),
	}
	if c.sharded {
		args = append(args, "--cluster-enabled", "--cluster-announce-port", n.Addr[strings.LastIndex(n.Addr, ":")+1:])
	} else {
		args = append(args, "--primary-listen", n.Port)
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
	if o.LeaseTTL != 0 {
		args = append(args, "--lease-ttl", o.LeaseTTL.String())
	}
	return append(args, c.partFlags(etcd, "http://"+n.S3.Addr())...)
}

// proxies are all proxies of the node.
func (n *Node) proxies() []*testenv.Proxy {
	return append([]*testenv.Proxy{n.S3, n.Client}, n.Etcd...)
}
