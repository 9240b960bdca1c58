package cluster

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// LongLease outlasts the stalls of a busy machine.
const LongLease = 20 * time.Second

// NodeOptions describe a node. The zero value is a standalone node with one port.
type NodeOptions struct {
	ID      string // "": node-0
	AZ      string
	Sharded bool // cluster mode
	Shard   int
	Lease   time.Duration // 0: LongLease

	// These replace the target's, for another version or for a route through proxies.
	Program    string
	EtcdURLs   []string
	S3Endpoint string

	Addr         string       // "": a free port
	TLS          *testenv.TLS // with NoTLS: adds a TLS port to the plain one
	PrimaryPort  bool
	SentinelPort bool

	Flags []string // override all others
	Env   []string
}

// Node is a `redoubt node`.
type Node struct {
	*testenv.Process // nil before Start
	Command          testenv.Command
	ID               string
	Shard            int
	Addr             string
	// Each of these is empty unless its option was set.
	TLSAddr, PrimaryAddr, SentinelAddr string

	t     testenv.TB
	setup Setup
}

// NewNode prepares a node without starting it.
func (g Target) NewNode(t testenv.TB, o NodeOptions) *Node {
	t.Helper()
	g.Program, g.Access.Endpoint = cmp.Or(o.Program, g.Program), cmp.Or(o.S3Endpoint, g.Access.Endpoint)
	g.Env = slices.Concat(g.Env, o.Env)
	if o.EtcdURLs != nil {
		g.EtcdURLs = o.EtcdURLs
	}
	n := &Node{t: t, setup: g.Setup, ID: cmp.Or(o.ID, "node-0"), Shard: o.Shard}
	args := []string{
		"node", "--node-id", n.ID, "--shard", strconv.Itoa(o.Shard), "--lease-ttl", cmp.Or(o.Lease, LongLease).String(),
		"--enable-debug-command", "local", "--log-level", "info",
	}
	if o.AZ != "" {
		args = append(args, "--az", o.AZ)
	}
	if o.Sharded {
		args = append(args, "--cluster-enabled")
	}
	n.Command = g.BareCommand(n.ID, slices.Concat(args, n.choosePorts(o), g.nodeFlags(), g.ClusterFlags(), o.Flags)...)
	return n
}

// choosePorts sets the node's addresses, and returns their flags.
func (n *Node) choosePorts(o NodeOptions) (flags []string) {
	if n.Addr = o.Addr; n.Addr == "" {
		n.Addr = testenv.FreeAddr(n.t)
	}
	flags = []string{"--listen", n.Addr}
	if n.setup.TLS != nil {
		o.TLS, n.TLSAddr, flags = n.setup.TLS, n.Addr, []string{"--listen", local(0)}
	} else if o.TLS != nil {
		n.TLSAddr = testenv.FreeAddr(n.t)
	}
	if n.setup.mutual {
		flags = append(flags, "--tls-ca-cert-file", o.TLS.CAFile)
	} else if o.TLS != nil {
		flags = append(flags, "--tls-auth-clients", "no")
	}
	if _, port, ok := strings.Cut(n.TLSAddr, ":"); ok {
		flags = append(flags, "--tls-port", port, "--tls-cert-file", o.TLS.CertFile, "--tls-key-file", o.TLS.KeyFile)
	}
	if o.PrimaryPort {
		n.PrimaryAddr = testenv.FreeAddr(n.t)
		flags = append(flags, "--primary-listen", n.PrimaryAddr)
	}
	if o.SentinelPort {
		n.SentinelAddr = testenv.FreeAddr(n.t)
		flags = append(flags, "--sentinel-listen", n.SentinelAddr)
	}
	return flags
}

// Start starts the node without waiting for it.
func (n *Node) Start() *Node {
	n.t.Helper()
	n.StartAs(n.Command.Path)
	return n
}

// StartAs is Start with another program and additional variables. The process has a new log.
func (n *Node) StartAs(program string, env ...string) {
	n.t.Helper()
	c := n.Command
	c.Path, c.Env = program, slices.Concat(c.Env, env)
	n.Process = testenv.Start(n.t, c)
}

// AwaitListening waits until the node answers PING, whatever its role.
func (n *Node) AwaitListening() *Node {
	n.t.Helper()
	must(n.t, n.Ready(Patience, func(ctx context.Context) error {
		if n.setup.TLS != nil {
			return n.setup.ping(ctx, n.Addr)
		}
		return testenv.PingRedis(ctx, n.Addr) // needs no password, which the test may have set
	}))
	return n
}
