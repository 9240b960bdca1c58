package endpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/net/tlsconn"
	"github.com/redoubtdb/redoubt/relay"
	"github.com/redoubtdb/redoubt/relay/discovery"
)

// DefaultSidecarListen is SidecarConfig.Listen.
const DefaultSidecarListen = "127.0.0.1:6379"

// SidecarConfig is what a Sidecar needs. Only Nodes is required.
type SidecarConfig struct {
	Nodes          []string         // host:port of some nodes of a cluster; a host may have several addresses
	NodeTLS        *tlsfiles.Client // nil: Nodes are plain ports
	NodeServerName string           // that every node's certificate must list; default: the host of its address

	Listen     string           // default DefaultSidecarListen
	TLS        *tlsfiles.Server // nil: clients connect without TLS
	MaxClients int              // of each port; default: as many as the primary admits

	// ShardPort serves cluster clients: each shard at this port plus its number, on Listen's host. Listen then leads to
	// any shard. 0: the cluster is standalone.
	ShardPort int
	ShardHost string // at which clients are told to reach those ports; default: the IP address that each has reached

	Login *SidecarLogin // nil: clients log in themselves

	Logger  *slog.Logger          // default: nothing is logged
	Metrics prometheus.Registerer // default: there are none
}

// Sidecar serves one port that leads to a cluster's primary, and resumes its connections after a failover.
// While it cannot reach the primary, new connections go through another relay among SidecarConfig.Nodes.
// In cluster mode it takes no such detour. It also serves a port for each shard, which clients see as one node that
// never fails.
type Sidecar struct {
	finder *discovery.Finder
	relay  *relay.Relay
	shards *shardPorts      // nil: standalone
	files  *tlsfiles.Keeper // nil: plain
	login  *sidecarLogin
	log    *slog.Logger
}

// CheckNodes returns why addresses are not valid as SidecarConfig.Nodes.
func CheckNodes(nodes []string) error {
	if len(nodes) == 0 {
		return errors.New("no address is given")
	}
	for _, n := range nodes {
		if strings.ContainsAny(n, "/@") { // not quoted: it may hold a password
			return errors.New("give HOST:PORT, not a URL; clients log in through the relay")
		}
		if strings.Count(n, ":") > 1 && !strings.HasPrefix(n, "[") {
			return fmt.Errorf("%q is not HOST:PORT: put an IPv6 address in brackets, as in [fd00::17]:6379", n)
		}
		host, port, _ := net.SplitHostPort(n)
		if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 || host == "" {
			return fmt.Errorf("%q is not HOST:PORT, such as 10.0.1.17:6379", n)
		}
	}
	return nil
}

// OpenSidecar serves until Close. It does not wait for a node to answer.
func OpenSidecar(cfg SidecarConfig) (*Sidecar, error) {
	if err := CheckNodes(cfg.Nodes); err != nil {
		return nil, fmt.Errorf("endpoint: nodes: %w", err)
	}
	if err := cfg.CheckShardPorts(); err != nil {
		return nil, fmt.Errorf("endpoint: %w", err)
	}
	if err := cfg.CheckLogin(); cfg.Login != nil && err != nil {
		return nil, fmt.Errorf("endpoint: %w", err)
	}
	if cfg.NodeTLS != nil {
		if _, err := cfg.NodeTLS.Config(); err != nil {
			return nil, err
		}
	}
	// Not relay.Listen: a process that shares the port may serve another cluster.
	ln, err := net.Listen("tcp", cmp.Or(cfg.Listen, DefaultSidecarListen))
	if err != nil {
		return nil, err
	}
	if cfg.Login != nil && !ln.Addr().(*net.TCPAddr).IP.IsLoopback() { // localhost can be made to mean anything
		return nil, errors.Join(errListensBeyondLoopback, ln.Close())
	}
	if err := cfg.tryFirstShardPort(ln); err != nil {
		return nil, errors.Join(err, ln.Close())
	}
	s := &Sidecar{log: cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler)), login: newSidecarLogin(cfg.Login)}
	if cfg.TLS != nil {
		if s.files, err = tlsfiles.Keep(*cfg.TLS, 0, s.log); err != nil {
			return nil, errors.Join(err, ln.Close())
		}
	}
	s.log.Info("relay is listening", "addr", ln.Addr(), "tls", s.files != nil)
	if s.files == nil && !ln.Addr().(*net.TCPAddr).IP.IsLoopback() {
		s.log.Warn("the relay accepts other machines without TLS, and nodes see those clients with the relay's address and certificate")
	}
	if cfg.Login != nil {
		s.log.Info("every local process that connects is logged in", "user", cfg.Login.User)
	}
	s.start(cfg, ln)
	if cfg.Metrics != nil {
		s.register(cfg.Metrics)
		s.login.register(cfg.Metrics)
	}
	return s, nil
}

// start looks for the nodes, and serves ln and the shards' ports.
func (s *Sidecar) start(cfg SidecarConfig, ln net.Listener) {
	dialer, sharded := discovery.Dialer{TLS: cfg.NodeTLS, ServerName: cfg.NodeServerName}, cfg.ShardPort != 0
	s.finder = discovery.Start(discovery.Config{Seeds: cfg.Nodes, Dialer: dialer, Lookup: net.DefaultResolver.LookupHost, Logger: s.log, Sharded: sharded})
	common := limited(relay.Config{
		Identity: dialer, Resumptions: relay.NewResumptions(cfg.Metrics), Plain: s.files == nil, Handshake: s.handshake(), Logger: s.log,
		Login: s.login.forRelay(),
	}, cfg.MaxClients)
	serve := func(ln net.Listener, shard int) *relay.Relay {
		port := common
		find := func(ctx context.Context) (relay.Target, error) { return s.finder.Primary(ctx, shard) }
		port.Listener, port.Find, port.FindToResume = ln, find, find
		switch {
		case !sharded:
			port.Find, port.AwaitDetour = s.finder.PrimaryOrDetour, s.finder.AwaitDetour
		case shard == discovery.AnyShard:
			port.Find = s.shards.whileComplete(find)
		}
		return relay.Start(port)
	}
	if !sharded {
		s.relay = serve(ln, 0)
		return
	}
	common.Ports = cfg.portsFor
	host, _, _ := net.SplitHostPort(ln.Addr().String()) // it comes from a net.TCPAddr
	s.shards = &shardPorts{host: host, base: cfg.ShardPort, finder: s.finder, serve: serve, log: s.log}
	s.shards.start()
	s.relay = serve(ln, discovery.AnyShard)
}

// handshake returns relay.Config.Handshake.
func (s *Sidecar) handshake() func(net.Conn) (net.Conn, error) {
	if s.files == nil {
		return nil
	}
	slots := tlsconn.NewSlots()
	return func(nc net.Conn) (net.Conn, error) {
		t := tlsconn.New(nc, s.files.Config(), slots)
		return t, t.Agree(handshakeFor, nil)
	}
}

func (s *Sidecar) register(r prometheus.Registerer) {
	r.MustRegister(
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "redoubt_relay_primary_epoch", Help: "Epoch of the primary that a relay with --nodes forwards to; 0 while it knows none. With shards, the lowest.",
		}, func() float64 { return float64(s.finder.Epoch()) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "redoubt_relay_nodes", Help: "Addresses at which a node answers a relay with --nodes.",
		}, func() float64 { return float64(s.finder.Answering()) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "redoubt_relay_unreachable_primaries", Help: "Shards whose primary a relay with --nodes cannot reach directly. A failover does not count.",
		}, func() float64 {
			shards, _ := s.finder.CutOff()
			return float64(shards)
		}),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "redoubt_relay_detour", Help: "1 while a relay with --nodes sends new connections through another relay, because it cannot reach the primary.",
		}, func() float64 {
			if s.finder.OnDetour() {
				return 1
			}
			return 0
		}),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "redoubt_relay_detour_connections", Help: "Open connections that a relay with --nodes has sent through another relay.",
		}, func() float64 { return float64(s.relay.Detoured()) }),
	)
}

// Addr is where clients connect.
func (s *Sidecar) Addr() string { return s.relay.Addr() }

// Healthy returns nil if any node answers, any primary can be reached or is being replaced, and every shard has its port.
// Otherwise it returns what is wrong.
func (s *Sidecar) Healthy() error { return errors.Join(s.finder.Healthy(), s.shards.healthy()) }

// CutOff returns nil unless a primary cannot be reached directly. The Sidecar may be Healthy nevertheless, because it
// goes through another relay, or reaches other shards.
func (s *Sidecar) CutOff() error {
	_, err := s.finder.CutOff()
	return err
}

// LoginProblem returns nil unless the token of SidecarConfig.Login has expired, cannot be renewed, or was refused. It does
// not make the Sidecar unhealthy: open connections still work, and a restart would close them for good.
func (s *Sidecar) LoginProblem() error { return s.login.problem() }

// Close closes each client once it has its replies, or after two seconds. It is idempotent.
func (s *Sidecar) Close() error {
	relays := append(s.shards.stop(), s.relay)
	letClientsGo(s.log, relays...)
	var err error
	for _, r := range relays {
		err = errors.Join(err, r.Close())
	}
	s.finder.Close()
	if s.files != nil {
		err = errors.Join(err, s.files.Close())
	}
	return err
}
