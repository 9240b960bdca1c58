package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node"
)

// MaxShards is how many shards a dev may have.
const MaxShards = 64

// standalonePort returns a flag that was given and asks for a port that cluster mode does not have, or "".
func (c *Config) standalonePort() string {
	for _, p := range []struct {
		flag string
		port int
	}{{"primary-port", c.PrimaryPort}, {"reader-port", c.ReaderPort}, {"sentinel-port", c.Sentinel}, {"cluster-port", c.ClusterPort}} {
		if p.port != 0 && !slices.Contains(c.Defaulted, p.flag) {
			return "--" + p.flag
		}
	}
	return ""
}

// checkCluster is check for the flags of cluster mode.
func (c *Config) checkCluster() error {
	switch {
	case c.Shards < 0 || c.Shards > MaxShards:
		return fmt.Errorf("--shards must be between 1 and %d, not %d", MaxShards, c.Shards)
	case c.Shards > 0:
		return c.enableCluster("--shards")
	case c.Settings.ClusterEnabled:
		return c.enableCluster("--cluster-enabled")
	}
	return nil
}

// enableCluster makes --port a cluster port. why is the subject of an error message.
func (c *Config) enableCluster(why string) error {
	if flag := c.standalonePort(); flag != "" {
		return fmt.Errorf("%s cannot be combined with %s: --port then serves cluster clients, which find primaries and replicas themselves. "+
			"To serve standalone and cluster clients from one shard, use only --cluster-port", why, flag)
	}
	if c.Program == "" {
		return errors.New("cluster mode needs a program to run the nodes")
	}
	c.Settings.ClusterEnabled, c.PrimaryPort, c.ReaderPort = true, 0, 0
	return nil
}

func (d *Dev) cluster() *etcdfence.Cluster {
	return etcdfence.OpenCluster(d.etcd.client, Cluster, etcdfence.Options{Logger: d.cfg.Logger})
}

// findShards reads the directory's shards, or creates those of a new one. A sharded directory keeps its own number
// of shards and is in cluster mode, whatever the Config says.
func (d *Dev) findShards(ctx context.Context) error {
	t, err := d.cluster().Topology(ctx)
	if err == nil && t == nil && d.cfg.Shards > 1 {
		t, err = d.createShards(ctx)
	}
	if err != nil {
		return err
	}
	if d.shards = t.Members(); t != nil {
		if err := d.cfg.enableCluster("the sharded cluster in " + d.cfg.Dir); err != nil {
			return fmt.Errorf("%w: %w", ErrConfig, err)
		}
	}
	return d.endLastRun(ctx, d.shards)
}

// endLastRun waits until the nodes of the last run have exited, and ends their terms.
func (d *Dev) endLastRun(ctx context.Context, shards []int) error {
	if err := d.lockChildren(ctx, d.cfg.Settings.ClusterEnabled); err != nil {
		return err
	}
	for _, shard := range shards {
		if err := d.revokeDead(ctx, shard); err != nil {
			return err
		}
	}
	return nil
}

func (d *Dev) createShards(ctx context.Context) (*etcdfence.Topology, error) {
	if left, err := d.repo().DataLeft(ctx, Shard); err != nil {
		return nil, err
	} else if left != "" {
		if err := d.beginShard(ctx, Shard); err != nil { // which reports a lost etcd/
			return nil, err
		}
	}
	t, err := d.shard(Shard).SeedTopology(ctx, d.cfg.Shards)
	if errors.Is(err, etcdfence.ErrHasData) {
		return nil, fmt.Errorf("%w: %s already has a cluster with one shard: start with --cluster-enabled instead of --shards, then run `redoubt reshard --shards %d`",
			ErrConfig, d.cfg.Dir, d.cfg.Shards)
	}
	return t, err
}

// chooseEndpoint checks the port that the nodes share in cluster mode. They would also share it with another dev,
// without an error.
func (d *Dev) chooseEndpoint(context.Context) (err error) {
	c := &d.cfg
	if !c.Settings.ClusterEnabled {
		return nil
	}
	if c.Port, err = probePort(c.Bind, c.Port); err != nil {
		return listenError(err, "--port", c.Port)
	}
	d.endpoints.ClusterEndpoint = reachable(c.listenAt(c.Port))
	return nil
}

// registered reports whether every node has loaded its data and has told the others.
func (d *Dev) registered(ctx context.Context) (bool, error) {
	nodes, err := d.cluster().Nodes(ctx)
	up := map[string]bool{}
	for _, n := range nodes {
		up[n.ID] = n.Role != node.RoleLoading.String() && n.Started.After(d.endpoints.Started)
	}
	return !slices.ContainsFunc(d.members(), func(m *member) bool { return !up[m.ID] && !m.removed.Load() }), err
}

// probePort checks that a port is free, and returns it. For port 0 it picks one.
func probePort(bind string, port int) (int, error) {
	ln, err := net.Listen("tcp", net.JoinHostPort(bind, strconv.Itoa(port)))
	if err != nil {
		return port, err
	}
	return ln.Addr().(*net.TCPAddr).Port, ln.Close()
}

// takePort reserves a port for a node: from, or the next free one. Clients learn such ports from the cluster, so it
// skips those of other programs. d.mu is held.
func (d *Dev) takePort(m *member, from int) (string, error) {
	c := &d.cfg
	taken := []int{c.Port, c.S3Port, c.MetricsPort, c.APIPort}
	for _, other := range append(d.nodes[:len(d.nodes):len(d.nodes)], m) {
		taken = append(taken, other.ports...)
	}
	for port := from; port <= math.MaxUint16; port++ {
		if slices.Contains(taken, port) || c.Control && port >= c.FirstNodePort && port <= c.LastNodePort {
			continue
		}
		if _, err := probePort(c.Bind, port); err == nil {
			m.ports = append(m.ports, port)
			return c.listenAt(port), nil
		}
	}
	return "", fmt.Errorf("%w: no port from %d up is free for node %s, change --port or --tls-port", ErrConfig, from, m.ID)
}

// newProcess makes m a child process with ports of its own, and a share of the cluster endpoint. d.mu is held.
func (d *Dev) newProcess(m *member, cfg node.Config) (err error) {
	cfg.ClusterEndpointListen = d.cfg.listenAt(d.cfg.Port)
	if cfg.Listen, err = d.takePort(m, d.cfg.Port+1); err != nil {
		return err
	}
	if d.cfg.TLS {
		if cfg.TLS.Listen, err = d.takePort(m, cmp.Or(d.cfg.TLSPort, d.cfg.Port)); err != nil {
			return err
		}
	}
	p := &process{d: d, id: m.ID, shard: m.Shard, spec: childSpec{Dir: d.cfg.Dir, Endpoints: d.endpoints}}
	if d.cfg.Metrics {
		p.spec.Metrics = d.private.socketFor("m" + strconv.Itoa(m.ports[0]))
	}
	m.node, m.Address, m.TLSAddress = p, reachable(cfg.Listen), reachable(cfg.TLS.Listen)
	return p.spec.set(&cfg)
}

// followTopology starts the nodes of joining shards and stops those of removed ones, until Close.
func (d *Dev) followTopology() {
	d.untilClose("follow the topology", func(ctx context.Context) error {
		return d.cluster().WatchTopology(ctx, func(t *etcdfence.Topology) error { return d.setShards(ctx, t.Members()) })
	})
}

func (d *Dev) setShards(ctx context.Context, shards []int) error {
	if slices.Equal(shards, d.shards) {
		return nil
	}
	removed := func(m *member) bool { return !slices.Contains(shards, m.Shard) }
	if err := stopInOrder(slices.DeleteFunc(d.members(), func(m *member) bool { return !removed(m) })); err != nil {
		return err
	}
	d.mu.Lock()
	d.nodes = slices.DeleteFunc(d.nodes, removed)
	d.mu.Unlock()
	for _, shard := range shards {
		if slices.Contains(d.shards, shard) {
			continue
		}
		if err := d.beginShard(ctx, shard); err != nil {
			return err
		}
		if err := d.addShard(shard); err != nil {
			return err
		}
	}
	for _, m := range d.members() {
		d.run(m)
	}
	d.shards = shards
	return d.Endpoints().write(d.cfg.Dir)
}
