// Package endpoint serves the ports through which clients reach clusters, wherever their nodes run. A cluster
// has one port for its primary, one for readers, and one for cluster clients.
//
// An endpoint holds no data. It forwards each connection over the inter-node channel, with the client's own
// address, and continues with the next primary after a failover. It runs in a separate process
// (`redoubt relay`), so clients stay connected while nodes are restarted, moved and upgraded. Several
// processes on a host may listen on the same ports.
//
// A Holder finds the nodes in etcd, and they trust it. A Sidecar has no access to etcd, and only the rights of a client.
package endpoint

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/net/floating"
	"github.com/redoubtdb/redoubt/internal/net/lookup"
	"github.com/redoubtdb/redoubt/internal/net/tlsconn"
	"github.com/redoubtdb/redoubt/relay"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/sentinel"
)

// handshakeFor is how long a client may take to agree on TLS.
const handshakeFor = 10 * time.Second

// Config is what a Holder needs. Etcd stays the caller's to close, after the Holder.
type Config struct {
	ID         string // unique among those that hold endpoints, such as the host's
	Bind       string // address to listen on
	Address    string // that clients reach the host at, without a port; default Bind
	Shared     string // comma-separated floating IP addresses, or their names, to listen on as well; optional
	Version    string // of the program
	MaxClients int    // of each port; default: as many as the nodes admit
	Etcd       *clientv3.Client
	Logger     *slog.Logger          // default: nothing is logged
	Metrics    prometheus.Registerer // default: there are none
}

// Cluster is a cluster with the ports that lead to it.
type Cluster struct {
	Name        string
	Shard       int
	PrimaryPort int
	ReaderPort  int
	// ClusterPort leads cluster clients to a node of any shard, from which they learn the others. It does not depend on
	// Shard, and stays valid through failovers and resharding. 0: none.
	ClusterPort int
	// SentinelPort answers as a Redis Sentinel does, for clients that look for nodes themselves.
	SentinelPort int  // 0: none
	TLS          *TLS // nil: plain
}

// clusterOnly reports whether no port serves standalone clients.
func (c Cluster) clusterOnly() bool {
	return c.ClusterPort != 0 && c.PrimaryPort == 0 && c.ReaderPort == 0 && c.SentinelPort == 0
}

// TLS is what clients are shown. It may change while the ports are held.
type TLS struct {
	Certificate, Key string // PEM
	TLS13            bool   // nothing older
}

// Holder holds the ports of clusters. It owns their goroutines.
type Holder struct {
	cfg         Config
	identity    *channel.Identity
	slots       tlsconn.Slots
	started     time.Time
	resumptions *relay.Resumptions

	mu   sync.Mutex
	held map[string]*held // by cluster; nil: closed
}

// Open makes a holder of no ports.
func Open(cfg Config) (*Holder, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.Address == "" {
		cfg.Address = cfg.Bind
	}
	if err := etcdfence.CheckName(cfg.ID); err != nil {
		return nil, fmt.Errorf("endpoint: %w", err)
	}
	identity, err := channel.NewIdentity()
	if err != nil {
		return nil, fmt.Errorf("endpoint: %w", err)
	}
	return &Holder{
		cfg: cfg, identity: identity, slots: tlsconn.NewSlots(), started: time.Now().UTC(), held: map[string]*held{},
		resumptions: relay.NewResumptions(cfg.Metrics),
	}, nil
}

// Hold makes the ports of exactly these clusters lead to them. Who is connected stays so unless its
// port is given up. A port that is not free is tried again until it is.
func (h *Holder) Hold(clusters []Cluster) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.held == nil {
		return
	}
	wanted := map[string]bool{}
	var gone []*held
	for _, c := range clusters {
		wanted[c.Name] = true
		if now := h.held[c.Name]; now != nil {
			if now.renew(c) {
				continue
			}
			gone = append(gone, now)
		}
		h.held[c.Name] = h.begin(c)
	}
	for name, now := range h.held {
		if !wanted[name] {
			gone = append(gone, now)
			delete(h.held, name)
		}
	}
	for _, g := range gone {
		g.end()
	}
}

// Held tells which clusters' ports are served at this moment, and of which that cannot be said.
func (h *Holder) Held() (served, waiting []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for name, c := range h.held {
		if c.serves.Load() {
			served = append(served, name)
		} else {
			waiting = append(waiting, name)
		}
	}
	slices.Sort(served)
	slices.Sort(waiting)
	return served, waiting
}

// Close gives up all ports and ends the conversations. It is idempotent.
func (h *Holder) Close() error {
	h.mu.Lock()
	all := h.held
	h.held = nil
	h.mu.Unlock()
	for _, c := range all {
		c.end()
	}
	return nil
}

// held is one cluster whose ports are held.
type held struct {
	h       *Holder
	cluster Cluster // but for TLS, which is tls
	tls     atomic.Pointer[tls.Config]
	accepts atomic.Pointer[tls.Config] // for clients and sidecars
	shard   *etcdfence.Shard
	who     relay.Shard
	nodes   atomic.Pointer[[]etcdfence.NodeInfo]
	members atomic.Pointer[[]etcdfence.NodeInfo] // of all shards, in cluster mode
	turn    atomic.Uint32                        // of members
	relays  atomic.Pointer[[]etcdfence.NodeInfo] // this one among them
	tells   atomic.Pointer[sentinel.Server]      // nil: none
	main    atomic.Pointer[relay.Relay]          // of the port that clients are told, which Withdraw closes
	reaches chan struct{}                        // closed when all nodes have been reached once
	serves  atomic.Bool
	cancel  context.CancelFunc
	wg      sync.WaitGroup
	log     *slog.Logger
}

func (h *Holder) begin(c Cluster) *held {
	ctx, cancel := context.WithCancel(context.Background())
	log := h.cfg.Logger.With("cluster", c.Name)
	one := &held{h: h, cluster: c, cancel: cancel, log: log, reaches: make(chan struct{}), shard: etcdfence.Open(h.cfg.Etcd, c.Name, c.Shard, etcdfence.Options{Logger: log})}
	one.setTLS(c.TLS)
	for what, keep := range map[string]func(context.Context) error{
		"who leads": func(ctx context.Context) error {
			if c.clusterOnly() { // c.Shard may have been removed
				<-ctx.Done()
				return nil
			}
			return one.shard.WatchLeader(ctx, func(l *etcdfence.Leader) {
				one.who.Led(l)
				one.tells.Load().Changed()
			})
		},
		"nodes": func(ctx context.Context) error {
			return one.shard.WatchNodes(ctx, func(all []etcdfence.NodeInfo) {
				members := slices.DeleteFunc(slices.Clone(all), func(i etcdfence.NodeInfo) bool { return !i.Cluster.Member })
				one.members.Store(&members)
				all = slices.DeleteFunc(all, func(i etcdfence.NodeInfo) bool { return i.Shard != c.Shard || !i.Relayed })
				one.nodes.Store(&all)
				one.who.Wake()
				one.tells.Load().Changed()
			})
		},
		"other hosts": func(ctx context.Context) error {
			return one.shard.WatchRelays(ctx, func(all []etcdfence.NodeInfo) {
				one.relays.Store(&all)
				one.tells.Load().Changed()
			})
		},
		"being known":        one.register,
		"reaching the nodes": one.look,
		"ports":              one.serve,
	} {
		one.wg.Go(func() { one.keep(ctx, what, keep) })
	}
	return one
}

// keep does something until ctx ends, again when it fails.
func (c *held) keep(ctx context.Context, what string, do func(context.Context) error) {
	var b backoff.Backoff
	for {
		err := do(ctx)
		if ctx.Err() != nil {
			return
		}
		c.log.Warn("cannot serve an endpoint, retrying", "what", what, "err", err)
		if backoff.Sleep(ctx, b.Next()) != nil {
			return
		}
	}
}

func (c *held) end() {
	c.cancel()
	c.wg.Wait()
}

// renew takes what changes without a new port; false: it is another endpoint.
func (c *held) renew(to Cluster) bool {
	was := c.cluster
	if (c.tls.Load() == nil) != (to.TLS == nil) || was.Shard != to.Shard || was.PrimaryPort != to.PrimaryPort || was.ReaderPort != to.ReaderPort || was.SentinelPort != to.SentinelPort || was.ClusterPort != to.ClusterPort {
		return false
	}
	c.setTLS(to.TLS)
	return true
}

// setTLS shows clients another certificate. One that cannot be read leaves what there was.
func (c *held) setTLS(t *TLS) {
	if t == nil {
		c.accepts.Store(c.h.identity.OnEndpoint(nil))
		return
	}
	// Small records would only add work to the first replies of each connection.
	config := &tls.Config{MinVersion: tls.VersionTLS12, DynamicRecordSizingDisabled: true}
	if t.TLS13 {
		config.MinVersion = tls.VersionTLS13
	}
	pair, err := tls.X509KeyPair([]byte(t.Certificate), []byte(t.Key))
	if err != nil {
		c.log.Error("the endpoint's certificate cannot be read", "err", err)
		if c.tls.Load() != nil {
			return
		}
	} else {
		config.Certificates = []tls.Certificate{pair}
	}
	c.tls.Store(config)
	c.accepts.Store(c.h.identity.OnEndpoint(config))
}

// register makes the nodes take clients of this process.
func (c *held) register(ctx context.Context) error {
	info := etcdfence.NodeInfo{
		ID: c.h.cfg.ID, Role: "relay", Key: c.h.identity.Key(), Sentinel: c.sentinelAt(), Version: c.h.cfg.Version, Started: c.h.started, Updated: time.Now().UTC(),
	}
	if c.cluster.clusterOnly() { // the control plane waits for this before it shards the cluster
		info.Cluster.Address = net.JoinHostPort(c.h.cfg.Address, strconv.Itoa(c.cluster.ClusterPort))
	}
	r, err := c.shard.RegisterRelay(ctx, info)
	if err != nil {
		return err
	}
	reaches := c.reaches
	for {
		select {
		case <-reaches:
			info.Relayed, reaches = true, nil
			r.Update(info)
		case <-r.Done():
			return errors.Join(r.Err(), r.Close())
		case <-ctx.Done():
			return r.Close()
		}
	}
}

const (
	// lookWithin bounds the look whether a node can be reached, lookEvery is the pause after one
	// that could not.
	lookWithin = time.Second
	lookEvery  = time.Second
)

// look finds out whether this host reaches the nodes: a firewall may be in between, and clients must
// not be told of an endpoint that leads nowhere.
func (c *held) look(ctx context.Context) error {
	d := lookup.Dialer{Timeout: lookWithin}
	for reached := 0; ; reached = 0 {
		all := c.known()
		if c.cluster.ClusterPort != 0 {
			all = c.knownMembers()
		}
		for _, n := range all {
			nc, err := d.DialContext(ctx, "tcp", n.Address)
			if err != nil {
				c.log.Debug("a node is not reached", "node", n.ID, "addr", n.Address, "err", err)
				break
			}
			nc.Close()
			reached++
		}
		if len(all) > 0 && reached == len(all) {
			close(c.reaches)
			<-ctx.Done()
			return nil
		}
		if err := backoff.Sleep(ctx, lookEvery); err != nil {
			return err
		}
	}
}

// serve holds the ports until ctx ends.
func (c *held) serve(ctx context.Context) (err error) {
	defer c.serves.Store(false)
	var relays []*relay.Relay
	defer func() {
		for _, r := range relays {
			err = errors.Join(err, r.Close())
		}
	}()
	for _, p := range []struct {
		port            int
		reader, cluster bool
		find            func(context.Context) (relay.Target, error)
	}{{c.cluster.PrimaryPort, false, false, c.primary}, {c.cluster.ReaderPort, true, false, c.reader}, {c.cluster.ClusterPort, false, true, c.member}} {
		if p.port == 0 {
			continue
		}
		ln, err := c.listen(p.port)
		if err != nil {
			return err
		}
		cfg := relay.Config{
			Listener: ln, Reader: p.reader, Cluster: p.cluster, Identity: c.h.identity, Find: p.find, Plain: c.tls.Load() == nil, Logger: c.log,
			Probe: c.h.identity.Probe, DialLocal: c.h.identity.DialLocal,
		}
		if !p.reader && !p.cluster {
			cfg.FindToResume, cfg.Resumptions = p.find, c.h.resumptions
		}
		cfg.Handshake = func(nc net.Conn) (net.Conn, error) { return c.handshake(ctx, nc, p.port) }
		if p.port == cmp.Or(c.cluster.ClusterPort, c.cluster.PrimaryPort) {
			cfg.Reopen = func() (net.Listener, error) { return c.listen(p.port) }
		}
		r := relay.Start(limited(cfg, c.h.cfg.MaxClients))
		if relays = append(relays, r); cfg.Reopen != nil {
			c.main.Store(r)
		}
	}
	if err := c.tell(); err != nil {
		return err
	}
	defer func() {
		if s := c.tells.Swap(nil); s != nil {
			err = errors.Join(err, s.Close())
		}
	}()
	c.serves.Store(true)
	<-ctx.Done()
	letClientsGo(c.log, relays...)
	return nil
}

// letGoFor is how long clients are let go one by one, each when it has its answer.
const letGoFor = 2 * time.Second

func letClientsGo(log *slog.Logger, relays ...*relay.Relay) {
	ctx, cancel := context.WithTimeout(context.Background(), letGoFor)
	defer cancel()
	var wg sync.WaitGroup
	for _, r := range relays {
		wg.Go(func() {
			if err := r.Drain(ctx); err != nil {
				log.Debug("clients are cut off", "err", err)
			}
		})
	}
	wg.Wait()
}

func (c *held) listen(port int) (net.Listener, error) {
	ln, err := relay.Listen(net.JoinHostPort(c.h.cfg.Bind, strconv.Itoa(port)))
	if err != nil {
		return nil, err
	}
	for address := range strings.SplitSeq(c.h.cfg.Shared, ",") {
		ln = floating.Extend(ln, address, c.log)
	}
	return ln, nil
}

func (c *held) known() []etcdfence.NodeInfo {
	if all := c.nodes.Load(); all != nil {
		return *all
	}
	return nil
}

func (c *held) primary(ctx context.Context) (relay.Target, error) {
	return c.who.Primary(ctx, func() bool { return false }, c.known)
}

func (c *held) reader(ctx context.Context) (relay.Target, error) {
	if t, ok := c.who.Replica(c.known); ok {
		return t, nil
	}
	return c.primary(ctx)
}
