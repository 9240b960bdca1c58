package cluster

import (
	"context"
	"os"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Relay is a `redoubt relay`. For a standalone cluster, it serves TLS if the nodes do.
type Relay struct {
	*testenv.Process
	Port       int
	Addr       string // of Port
	MetricsURL string
}

// Endpoints returns where applications connect: the relay, which the first call starts, or with NoRelay every node.
// The cluster must have a primary.
func (c *Cluster) Endpoints() []string {
	c.T.Helper()
	if !c.relay {
		return c.Addrs()
	}
	if c.endpoint == nil {
		c.endpoint = c.StartRelay(c.Program)
	}
	return []string{c.endpoint.Addr}
}

// StartRelay starts a program's relay as an agent does, and waits until it reaches the primary. A cluster has at most one.
func (c *Cluster) StartRelay(program string, flags ...string) *Relay {
	c.T.Helper()
	port := testenv.FreePorts(c.T, 2)
	e := &fleet.Endpoint{PrimaryPort: port, ReaderPort: port + 1}
	if c.TLS != nil {
		read := func(path string) string {
			text, err := os.ReadFile(path)
			must(c.T, err)
			return string(text)
		}
		e.TLS = &fleet.TLS{Certificate: read(c.TLS.CertFile), Key: read(c.TLS.KeyFile), CA: read(c.TLS.CAFile)}
	}
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	must(c.T, fleet.Open(c.Client, fleet.Options{}).SetEndpoint(ctx, nil, c.Name, e))
	return c.runRelay(program, c.Setup, port, append(flags, "--host-id", "host", "--bind", "127.0.0.1", "--etcd", strings.Join(c.EtcdURLs, ","))...)
}

// StartSidecar starts a relay that knows only the nodes, and waits until it reaches the primary.
func (c *Cluster) StartSidecar(flags ...string) *Relay {
	c.T.Helper()
	port := testenv.FreePort(c.T)
	flags = append(flags, "--nodes", strings.Join(c.Addrs(), ","), "--listen", local(port))
	if c.TLS != nil {
		flags = append(flags, "--node-ca", c.TLS.CAFile, "--tls-cert-file", c.TLS.CertFile, "--tls-key-file", c.TLS.KeyFile)
	}
	return c.runRelay(c.Program, c.Setup, port, flags...)
}

// StartShardSidecar starts a sidecar for cluster clients, which serves no TLS, and waits until it reaches a shard.
func (c *Cluster) StartShardSidecar(seed string, shardPort int) *Relay {
	c.T.Helper()
	port, clients := testenv.FreePort(c.T), c.Setup
	flags := []string{"--nodes", seed, "--listen", local(port), "--shard-port", strconv.Itoa(shardPort)}
	if clients.TLS = nil; c.TLS != nil {
		flags = append(flags, "--node-ca", c.TLS.CAFile)
	}
	return c.runRelay(c.Program, clients, port, flags...)
}

func (c *Cluster) runRelay(program string, clients Setup, port int, flags ...string) *Relay {
	c.T.Helper()
	metrics := testenv.FreeAddr(c.T)
	r := &Relay{Port: port, Addr: local(port), MetricsURL: "http://" + metrics + "/metrics"}
	r.Process = testenv.Start(c.T, Command(program, nil, append([]string{"relay", "--metrics-listen", metrics}, flags...)...))
	must(c.T, r.Ready(Patience, func(ctx context.Context) error { return clients.ping(ctx, r.Addr) }))
	return r
}
