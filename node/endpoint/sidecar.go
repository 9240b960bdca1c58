package endpoint

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/node/internal/forward/discovery"
	"github.com/redoubtdb/redoubt/node/internal/forward/relay"
	"github.com/redoubtdb/redoubt/node/internal/netio/tlsconn"
)

// DefaultSidecarListen is SidecarConfig.Listen.
const DefaultSidecarListen = "127.0.0.1:6379"

// SidecarConfig is what a Sidecar needs. Only Nodes is required.
type SidecarConfig struct {
	Nodes          []string         // host:port of some nodes of a standalone cluster; a host may have several addresses
	NodeTLS        *tlsfiles.Client // nil: Nodes are plain ports
	NodeServerName string           // that every node's certificate must list; default: the host of its address

	Listen     string           // default DefaultSidecarListen
	TLS        *tlsfiles.Server // nil: clients connect without TLS
	MaxClients int              // default: as many as the primary admits

	Logger  *slog.Logger          // default: nothing is logged
	Metrics prometheus.Registerer // default: there are none
}

// Sidecar serves one port that leads to a cluster's primary, and resumes its connections after a failover.
type Sidecar struct {
	finder *discovery.Finder
	relay  *relay.Relay
	files  *tlsfiles.Keeper // nil: plain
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
	s := &Sidecar{log: cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))}
	if cfg.TLS != nil {
		if s.files, err = tlsfiles.Keep(*cfg.TLS, 0, s.log); err != nil {
			return nil, errors.Join(err, ln.Close())
		}
	}
	s.log.Info("relay is listening", "addr", ln.Addr(), "tls", s.files != nil)
	if s.files == nil && !ln.Addr().(*net.TCPAddr).IP.IsLoopback() {
		s.log.Warn("the relay accepts other machines without TLS, and nodes see those clients with the relay's address and certificate")
	}
	dialer := discovery.Dialer{TLS: cfg.NodeTLS, ServerName: cfg.NodeServerName}
	s.finder = discovery.Start(discovery.Config{Seeds: cfg.Nodes, Dialer: dialer, Lookup: net.DefaultResolver.LookupHost, Logger: s.log})
	s.relay = relay.Start(limited(relay.Config{
		Listener: ln, Identity: dialer, Find: s.finder.Primary, FindToResume: s.finder.Primary, Resumptions: relay.NewResumptions(cfg.Metrics),
		Plain: s.files == nil, Handshake: s.handshake(), Logger: s.log,
	}, cfg.MaxClients))
	if cfg.Metrics != nil {
		s.register(cfg.Metrics)
	}
	return s, nil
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
			Name: "redoubt_relay_primary_epoch", Help: "Epoch of the primary that a relay with --nodes forwards to; 0 while it knows none.",
		}, func() float64 { return float64(s.finder.Epoch()) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "redoubt_relay_nodes", Help: "Addresses at which a node answers a relay with --nodes.",
		}, func() float64 { return float64(s.finder.Answering()) }),
	)
}

// Addr is where clients connect.
func (s *Sidecar) Addr() string { return s.relay.Addr() }

// Healthy returns nil if any node answers, and otherwise why none does.
func (s *Sidecar) Healthy() error { return s.finder.Healthy() }

// Close closes each client once it has its replies, or after two seconds. It is idempotent.
func (s *Sidecar) Close() error {
	letClientsGo(s.log, s.relay)
	err := s.relay.Close()
	s.finder.Close()
	if s.files != nil {
		err = errors.Join(err, s.files.Close())
	}
	return err
}
