package dev

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/node"
)

// runner is a node in this process (embedded) or in a child (process).
type runner interface {
	Run(context.Context) error
	Role() node.Role
	Close() error
	prometheus.Gatherer
}

// member is one node and the goroutine that runs it.
type member struct {
	Node
	node    runner
	ports   []int       // reserved for a child
	removed atomic.Bool // it has exited because its shard was
	cancel  context.CancelFunc
	done    chan struct{}
	err     error // of Run, unless the Dev failed with it; set before done is closed
}

func (m *member) primary() bool { return m.node.Role() == node.RolePrimary }

// first reports whether m is its shard's first node, which is the primary after a start.
func (m *member) first() bool { return m.ID == nodeID(m.Shard, 0) }

// members returns the nodes, ordered by shard.
func (d *Dev) members() []*member {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.nodes)
}

// makeNodes makes the nodes. Those in this process listen from here on and answer -LOADING.
func (d *Dev) makeNodes(context.Context) error {
	d.endpoints.Primary, d.endpoints.Reader = reachable(d.cfg.listenAt(d.cfg.PrimaryPort)), reachable(d.cfg.listenAt(d.cfg.ReaderPort))
	for _, shard := range d.shards {
		if err := d.addShard(shard); err != nil {
			return err
		}
	}
	return nil
}

// runNodes starts each shard's first node, waits until all shards have a primary, and starts the replicas.
func (d *Dev) runNodes(ctx context.Context) error {
	members := d.members()
	for _, m := range members {
		if m.first() {
			d.run(m)
		}
	}
	if err := d.await(ctx, d.served); err != nil {
		return err
	}
	for _, m := range members {
		d.run(m)
	}
	if d.cfg.Settings.ClusterEnabled { // any node may get a client of the endpoint
		return d.await(ctx, d.registered)
	}
	patience, cancel := context.WithTimeout(ctx, replicaPatience)
	defer cancel()
	err := d.await(patience, d.loaded)
	if patience.Err() != nil && ctx.Err() == nil {
		return nil
	}
	return err
}

// addShard makes the nodes of a shard.
func (d *Dev) addShard(shard int) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	files := d.cfg.Settings.TLSFiles
	if d.issuer != nil {
		files = new(d.issuer.files())
	}
	create := d.newNode
	if d.cfg.Settings.ClusterEnabled {
		create = d.newProcess
	}
	for i := range d.cfg.Replicas + 1 {
		cfg := d.cfg.nodeConfig(shard, i)
		cfg.Snapshots = d.snapshots()
		if d.cfg.TLS {
			cfg.TLS = node.TLSConfig{Listen: net.JoinHostPort(d.cfg.Bind, strconv.Itoa(portAfter(d.cfg.TLSPort, i))), Files: *files}
		}
		m := &member{Node: Node{ID: cfg.NodeID, Shard: shard}}
		if err := create(m, cfg); err != nil {
			return err
		}
		d.nodes = append(d.nodes, m)
	}
	return nil
}

// newNode makes m a node in this process, which listens from here on.
func (d *Dev) newNode(m *member, cfg node.Config) error {
	cfg.Etcd, cfg.Store, cfg.Audit = d.etcd.client, d.store, d.audit
	complete(&cfg, d.endpoints, newDisk(d.cfg.Dir, d.cfg.freeBytes))
	cfg.PaceCollector = len(d.nodes) == 0
	e := &embedded{cfg: cfg}
	if err := e.open(); err != nil {
		port := refusedPort(err, portAfter(d.cfg.Port, len(d.nodes)))
		if first := d.cfg.ClusterPort; first != 0 && port == first+len(d.nodes) {
			return listenError(err, "--cluster-port (replicas take the next ones, see --replicas)", port)
		}
		return listenError(err, "--port, --tls-port or --sentinel-port (replicas take the next ones, see --replicas)", port)
	}
	n := e.node.Load()
	m.node, m.Address, m.TLSAddress = e, reachable(n.Addr()), reachable(n.TLSAddr())
	m.Sentinel, m.ClusterAddress = reachable(n.SentinelAddr()), reachable(n.ClusterAddr())
	return nil
}

// snapshots is how the nodes have snapshots made.
func (d *Dev) snapshots() node.SnapshotConfig {
	c := d.cfg.Snapshots
	c.Args, c.Env = append([]string{"--cluster", Cluster}, d.childArgs()...), d.childEnv()
	return c
}

// refusedPort is the port that could not be listened on, else.
func refusedPort(err error, otherwise int) int {
	var op *net.OpError
	if errors.As(err, &op) {
		if tcp, ok := op.Addr.(*net.TCPAddr); ok {
			return tcp.Port
		}
	}
	return otherwise
}

// run starts a node, unless it is running. If it ends by itself while its shard exists, the Dev fails.
func (d *Dev) run(m *member) {
	if m.cancel != nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	m.cancel, m.done = cancel, make(chan struct{})
	go func() {
		defer close(m.done)
		err := m.node.Run(ctx)
		switch {
		case errors.Is(err, node.ErrShardRemoved):
			m.removed.Store(true)
		case ctx.Err() != nil:
			m.err = err
		case err == nil:
			d.fail(fmt.Errorf("node %s ended", m.ID))
		default:
			d.fail(fmt.Errorf("node %s: %w", m.ID, err))
		}
	}()
}

// await waits until ready says so, a node has failed, or ctx ends.
func (d *Dev) await(ctx context.Context, ready func(context.Context) (bool, error)) error {
	tick := time.NewTicker(rolePoll)
	defer tick.Stop()
	for {
		if ok, err := ready(ctx); ok || err != nil {
			return err
		}
		select {
		case <-tick.C:
		case <-d.failed:
			return d.failure
		case <-ctx.Done():
			return fmt.Errorf("dev: wait for the nodes: %w", context.Cause(ctx))
		}
	}
}

// served: the first node of each shard is the primary, or follows one that is not of this
// dev: etcd listens, so a user may have added a node.
func (d *Dev) served(ctx context.Context) (bool, error) {
	for _, m := range d.members() {
		switch role := m.node.Role(); {
		case !m.first(), m.removed.Load(), role == node.RolePrimary:
		case role == node.RoleLoading:
			return false, nil
		default:
			if st, err := d.shard(m.Shard).State(ctx); err != nil || st.Leader == nil || isNodeID(m.Shard, st.Leader.NodeID) {
				return false, err
			}
		}
	}
	return true, nil
}

// loaded: every node holds the data.
func (d *Dev) loaded(context.Context) (bool, error) {
	return !slices.ContainsFunc(d.members(), func(m *member) bool { return m.node.Role() == node.RoleLoading }), nil
}

// stopInOrder ends the replicas first: with one there, a primary would hand
// over to it, and it to the next.
func stopInOrder(members []*member) error {
	var replicas, primaries []*member
	for _, m := range members {
		if m.primary() {
			primaries = append(primaries, m)
		} else {
			replicas = append(replicas, m)
		}
	}
	return errors.Join(stopAll(replicas), stopAll(primaries))
}

// stopAll ends members at the same time and waits.
func stopAll(members []*member) error {
	errs := make([]error, len(members))
	var wg sync.WaitGroup
	for i, m := range members {
		wg.Add(1)
		go func() {
			defer wg.Done()
			errs[i] = m.stop()
		}()
	}
	wg.Wait()
	return errors.Join(errs...)
}

func (m *member) stop() error {
	var err error
	if m.cancel != nil {
		m.cancel()
		<-m.done
		err = m.err
	}
	if err = errors.Join(err, m.node.Close()); err != nil {
		return fmt.Errorf("stop node %s: %w", m.ID, err)
	}
	return nil
}
