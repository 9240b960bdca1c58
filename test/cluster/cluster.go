package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Cluster is a Target with its stores and its nodes.
type Cluster struct {
	Target
	T      testenv.TB // a subtest may substitute its own
	Etcd   *stores.Etcd
	S3     *stores.S3
	Client *clientv3.Client // of Etcd
	Shard  *etcdfence.Shard // shard 0
	Nodes  []*Node

	endpoint *Relay // see Endpoints
}

// New returns a cluster of the current program on existing stores. It has no nodes yet.
func New(t testenv.TB, name string, etcd *stores.Etcd, s3 *stores.S3, without ...OptOut) *Cluster {
	t.Helper()
	c := &Cluster{T: t, Etcd: etcd, S3: s3, Target: NewTarget(t, testenv.Redoubt(t), name, etcd.Endpoints(), s3, without...)}
	c.Reconnect()
	return c
}

// Start is New on stores of its own.
func Start(t testenv.TB, name string, etcdMembers int, without ...OptOut) *Cluster {
	t.Helper()
	return New(t, name, stores.StartEtcd(t, etcdMembers, stores.EtcdOptions{}), stores.StartVersityGW(t), without...)
}

// EtcdUser is the name in the certificate that the processes of StartTLS present to etcd.
const EtcdUser = "node-to-etcd"

// StartTLS is Start with TLS on every connection. etcd and the nodes require client certificates. It has no relay.
func StartTLS(t testenv.TB, name string, etcdMembers int, ca *testenv.TLS) *Cluster {
	t.Helper()
	c := New(t, name, stores.StartEtcd(t, etcdMembers, stores.EtcdOptions{TLS: ca, Mutual: true}), stores.StartVersityGWTLS(t, ca), NoRelay)
	c.TLS, c.mutual, c.Flags = ca, true, append(EtcdLogin(ca, EtcdUser), "--store-ca", ca.CAFile)
	return c
}

// Reconnect replaces Client and Shard, for example after etcd's CA has changed.
func (c *Cluster) Reconnect() {
	c.T.Helper()
	c.Client = c.Etcd.Client(c.T)
	c.Shard = etcdfence.Open(c.Client, c.Name, 0, etcdfence.Options{})
}

// StartNode starts one more node without waiting for it. By default, the nodes are node-0 in zone a, node-1 in
// zone b, and so on.
func (c *Cluster) StartNode(o NodeOptions) *Node {
	c.T.Helper()
	i := len(c.Nodes)
	o.ID, o.AZ = cmp.Or(o.ID, fmt.Sprint("node-", i)), cmp.Or(o.AZ, string(rune('a'+i)))
	n := c.NewNode(c.T, o).Start()
	c.Nodes = append(c.Nodes, n)
	return n
}

// AddNode is StartNode and AwaitServing, so the first node becomes the primary.
func (c *Cluster) AddNode(o NodeOptions) *Node {
	c.T.Helper()
	n := c.StartNode(o)
	c.AwaitServing(n)
	return n
}

// AddNodes calls AddNode count times.
func (c *Cluster) AddNodes(count int, o NodeOptions) {
	c.T.Helper()
	for range count {
		c.AddNode(o)
	}
}

// Restart starts a node that has exited, with additional flags, and waits until it serves.
func (c *Cluster) Restart(n *Node, flags ...string) {
	c.T.Helper()
	n.RestartWith(slices.Concat(n.Command.Args, flags))
	c.AwaitServing(n)
}

// Crash kills nodes and then calls EndTerm for each, so a failover does not wait for the lease.
func (c *Cluster) Crash(nodes ...*Node) {
	c.T.Helper()
	for _, n := range nodes {
		n.Kill()
	}
	for _, n := range nodes {
		c.EndTerm(n)
	}
}

// EndTerm ends the term of a node if it is a primary, as an agent does for a dead process.
// The node must never answer a client again.
func (c *Cluster) EndTerm(n *Node) {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	must(c.T, etcdfence.Open(c.Client, c.Name, n.Shard, etcdfence.Options{}).RevokeLeader(ctx, n.ID))
}

// Try runs a command on the cluster, and returns its output and exit code.
func (c *Cluster) Try(args ...string) (out string, code int) {
	c.T.Helper()
	return c.TryAs(c.Program, args...)
}

// TryAs is Try with another program.
func (c *Cluster) TryAs(program string, args ...string) (out string, code int) {
	c.T.Helper()
	command := c.Command(args...)
	command.Path = program
	return Run(c.T, command)
}

// Run is Try for a command that must succeed.
func (c *Cluster) Run(args ...string) string {
	c.T.Helper()
	return Expect(c.T, 0, c.Command(args...))
}
