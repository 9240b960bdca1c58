package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"runtime"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/net/lookup"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/node/auth/users"
	"github.com/redoubtdb/redoubt/node/server"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/s3segments"
)

// Config is what a node needs to run. Etcd and Store stay the caller's to
// close, after the node.
//
// A field with a setting tag is the setting of that name in docs/reference/settings.md. Its zero value, or a
// negative number, stands for the default.
type Config struct {
	Cluster string // name of the database
	Shard   int    `setting:"shard"` // must not be negative
	NodeID  string `setting:"node-id"`
	AZ      string `setting:"az"`

	Listen   string // address for clients, host:port; port 0 picks one; "" with TLS: TLS alone
	Announce string `setting:"announce"`
	TLS      TLSConfig

	// PrimaryListen and ReaderListen are addresses at which clients reach the primary, or a replica,
	// wherever it is; "": none. Nodes of a host may share them.
	PrimaryListen string `setting:"primary-listen"`
	ReaderListen  string `setting:"reader-listen"`

	SentinelListen string `setting:"sentinel-listen"` // port 0 picks one

	// ClusterEnabled makes the node's own ports speak the cluster protocol. ClusterListen and ClusterTLSListen
	// serve it alongside them instead, while the cluster has one shard; port 0 picks one.
	ClusterEnabled   bool   `setting:"cluster-enabled"`
	ClusterListen    string `setting:"cluster-listen"`
	ClusterTLSListen string `setting:"cluster-tls-listen"`
	// ClusterEndpointListen is one more cluster port, with and without TLS, that the nodes of a host may share.
	ClusterEndpointListen string `setting:"cluster-endpoint-listen"`

	// What cluster clients are told of the node, if not the addresses that it announces or listens on.
	ClusterAnnounceIP            string `setting:"cluster-announce-ip"`
	ClusterAnnouncePort          int    `setting:"cluster-announce-port"`
	ClusterAnnounceTLSPort       int    `setting:"cluster-announce-tls-port"`
	ClusterAnnounceHostname      string `setting:"cluster-announce-hostname"`
	ClusterAnnounceDomain        string `setting:"cluster-announce-domain"`
	ClusterPreferredEndpointType string `setting:"cluster-preferred-endpoint-type"`
	// ShardEtcd names the registered etcd cluster for a new shard's log; "": the least loaded one.
	ShardEtcd string `setting:"shard-etcd"`

	ClusterShutdownDelay time.Duration `setting:"cluster-shutdown-delay"`

	// Network replaces the operating system's TCP, for tests. It excludes TLS and implies NoEventLoops. Nil: TCP.
	Network Network
	// ForceDefrag makes defragmentation move every record ten times a second, for tests.
	ForceDefrag bool
	// ClockShift simulates a wall clock that is ahead by its result, for tests. It does not affect the lease. Nil: none.
	ClockShift func() time.Duration

	Etcd  *clientv3.Client
	Store *s3segments.Store
	// PeerStores are the cluster's folders in other regions. A promotion that is recorded there stops the shard's writes.
	PeerStores []*s3segments.Store
	// EmbeddedEtcd says that etcd and all nodes of the shard run in this process. No other node can then hold
	// entries that etcd has lost, so a starting node does not wait for one.
	EmbeddedEtcd bool

	// RefuseWrites is asked before each write; its error is the reply. It must be quick. Nil: none is.
	RefuseWrites func() error
	// StoredReplyBudget lets tests lower how many bytes of stored replies may await their relay's acknowledgement. 0: 8 MiB.
	StoredReplyBudget int

	LeaseTTL    time.Duration `setting:"lease-ttl"`    // whole seconds
	HeadLimit   int64         `setting:"head-limit"`   // bytes
	SegmentSize int64         `setting:"segment-size"` // bytes
	SegmentAge  time.Duration `setting:"segment-age"`
	MaxBatch    int           // bytes of commands committed in one entry; default 512 KiB

	AppendsInFlight  int  `setting:"appends-in-flight"`
	FollowEtcdLeader bool `setting:"follow-etcd-leader"`
	// NoClockFailover keeps a primary whose clock is ahead from requesting a failover by itself.
	NoClockFailover bool `setting:"no-clock-failover"`

	Databases          int    `setting:"databases"`
	MaxClients         int    `setting:"maxclients"`
	MaxMemory          string `setting:"maxmemory"` // such as "4gb"
	MaxMemoryPolicy    string `setting:"maxmemory-policy"`
	MaxMemoryClients   string `setting:"maxmemory-clients"` // such as "256mb" or "10%"
	RequirePass        string `setting:"requirepass"`
	ProtectedMode      string `setting:"protected-mode"`
	SidecarRelays      string `setting:"sidecar-relays"`
	ACLPubSubDefault   string `setting:"acl-pubsub-default"`
	ACLFile            string `setting:"aclfile"`
	ManagedUsers       bool   `setting:"managed-users"`
	ManagedParameters  bool   `setting:"managed-parameters"`
	ReplicaFreshReads  bool   `setting:"replica-fresh-reads"`
	ImplicitReadonly   bool   `setting:"replica-implicit-readonly"`
	ResumeConnections  string `setting:"resume-connections"`
	StandbyDisconnect  string `setting:"standby-disconnect"`
	ModuleDialect      string `setting:"module-dialect"`
	IOThreads          int    `setting:"io-threads"`
	NoEventLoops       bool   `setting:"no-event-loops"`
	EnableDebugCommand string `setting:"enable-debug-command"`
	SnapshotSocket     string `setting:"snapshot-socket"`
	VerifyInterval     string `setting:"verify-interval"` // such as "24h"

	// EncryptionKeys are master keys, awskms:ARN or file:PATH. The log is encrypted under the first, once all the shard's
	// nodes have it; the others open what is still under them. EncryptSnapshots encrypts snapshots as well.
	EncryptionKeys   []string
	EncryptSnapshots bool

	Snapshots SnapshotConfig // that are made by themselves; default: none

	Logger   *slog.Logger          // default: nothing is logged
	LogLevel *slog.LevelVar        // Logger's, which CONFIG SET loglevel changes; nil: it stays
	Audit    *audit.Log            // of failed logins and administrative commands; nil: none
	Metrics  prometheus.Registerer // default: not exported

	// PaceCollector lets the node adjust the process's GOGC to its data and limits, unless the environment sets GOGC.
	// The node then also defragments Go's heap and disables transparent huge pages.
	// Set it for at most one node in a process.
	PaceCollector bool

	Directives *Directives // further users and parameters; nil: none
}

// Network carries a node's connections with clients and with other nodes. Its methods behave as
// net.Listen and net.Dialer.DialContext do, and its addresses are of type *net.TCPAddr.
type Network interface {
	Listen(network, address string) (net.Listener, error)
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// eventLoops is how many event loops serve the clients; 0: each has a goroutine.
func (c *Config) eventLoops() int {
	if c.NoEventLoops || c.Network != nil || runtime.GOOS != "linux" {
		return 0
	}
	return server.LoopsFor(c.IOThreads, runtime.GOMAXPROCS(0))
}

// listenForClients opens the node's own ports and its cluster ports.
func (c *Config) listenForClients() (own server.Listeners, err error) {
	if c.Network == nil {
		own, err = c.listen()
	} else {
		own.Plain, err = c.Network.Listen("tcp", c.Listen)
	}
	if err != nil {
		return own, err
	}
	return c.listenForCluster(own)
}

// dialer connects to other nodes.
func (c *Config) dialer() channel.Dialer {
	if c.Network == nil {
		return lookup.Dialer{}
	}
	return c.Network
}

// TLSConfig says how clients are served over TLS.
type TLSConfig struct {
	Listen    string // address for clients, host:port; port 0 picks one; "": TLS is not served
	Announce  string // address that others are told; default: Announce's host, or the address listened on
	Files     tlsfiles.Server
	LookEvery time.Duration // how often the files are looked at; default tlsfiles.LookEvery
	Handshake time.Duration // how long a client may take for its handshake; default 10 s
}

// Check reports what is wrong with a configuration, in words for whoever wrote
// it, and fills in defaults.
func (c *Config) Check() error {
	if err := etcdfence.CheckName(c.Cluster); err != nil {
		return fmt.Errorf("cluster: %w", err)
	}
	if err := etcdfence.CheckName(c.NodeID); err != nil {
		return fmt.Errorf("node id: %w", err)
	}
	switch {
	case c.Shard < 0 || c.Shard > 9999:
		return fmt.Errorf("shard must be between 0 and 9999, not %d", c.Shard)
	case c.Etcd == nil || c.Store == nil:
		return errors.New("etcd and object storage must be given")
	case c.EncryptSnapshots && len(c.EncryptionKeys) == 0:
		return errors.New("encrypt-snapshots needs an encryption-key")
	}
	if err := c.checkListen(); err != nil {
		return err
	}
	if err := c.checkCluster(); err != nil {
		return err
	}
	if err := c.checkSettings(); err != nil {
		return err
	}
	if err := c.checkUsers(); err != nil {
		return err
	}
	if c.TLS.Handshake <= 0 {
		c.TLS.Handshake = 10 * time.Second
	}
	if err := c.Snapshots.check(); err != nil {
		return err
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Metrics == nil {
		c.Metrics = prometheus.NewRegistry()
	}
	if min := 4*c.SegmentSize + 2*headReserve; c.HeadLimit < min {
		return fmt.Errorf("head limit of %d bytes is too small for segments of %d bytes: it must be at least %d", c.HeadLimit, c.SegmentSize, min)
	}
	return nil
}

// checkListen is Check for where clients are served.
func (c *Config) checkListen() error {
	if c.Network != nil && c.TLS.Listen != "" {
		return errors.New("TLS is not supported on a custom Network")
	}
	if c.Listen != "" || c.TLS.Listen == "" {
		if _, _, err := net.SplitHostPort(c.Listen); err != nil {
			return fmt.Errorf("listen address must be host:port: %w", err)
		}
	}
	for what, addr := range map[string]string{"TLS": c.TLS.Listen, "the primary port": c.PrimaryListen, "the readers' port": c.ReaderListen, "the sentinel": c.SentinelListen} {
		if addr == "" {
			continue
		}
		if _, _, err := net.SplitHostPort(addr); err != nil {
			return fmt.Errorf("listen address of %s must be host:port: %w", what, err)
		}
	}
	return nil
}

// checkUsers is Check for who may use the node.
func (c *Config) checkUsers() error {
	if c.ManagedUsers && (c.RequirePass != "" || c.ACLFile != "") {
		return errors.New("managed users, including the default user, are kept in etcd: neither requirepass nor aclfile can be given")
	}
	return c.Directives.Check(c.ManagedUsers || c.ACLFile != "")
}

// checkSettings validates the fields with a setting tag, and fills in their defaults.
func (c *Config) checkSettings() error {
	c.MaxClients = min(c.MaxClients, math.MaxInt32) // no limit on open files has room for more
	c.IOThreads = min(c.IOThreads, math.MaxInt32)
	fields := config.FieldsOf(c)
	for name, field := range fields.Sorted() {
		s, text := config.Lookup(name), fields.Text(name)
		if s == nil {
			return fmt.Errorf("the setting %s is not declared in internal/config", name)
		}
		if text == "" {
			fields.SetDefault(s)
			continue
		}
		if err := s.Kind.Validate(text); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if word, ok := field.(*string); ok && s.Kind.Type == config.TypeWord {
			*word = strings.ToLower(text)
		}
	}
	return nil
}

// users is what the configuration says of who may use the node.
func (c *Config) users() users.Config {
	return users.Config{RequirePass: c.RequirePass, File: c.ACLFile, Managed: c.ManagedUsers, AllChannels: c.ACLPubSubDefault == allChannels}
}
