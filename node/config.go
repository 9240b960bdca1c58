package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/node/internal/channel"
	"github.com/redoubtdb/redoubt/node/internal/engine"
	"github.com/redoubtdb/redoubt/node/internal/eviction"
	"github.com/redoubtdb/redoubt/node/internal/server"
	"github.com/redoubtdb/redoubt/s3segments"
)

// Config is what a node needs to run. Etcd and Store stay the caller's to
// close, after the node.
type Config struct {
	Cluster string // name of the database
	Shard   int    // number of the shard, from 0
	NodeID  string // unique in the cluster
	AZ      string // availability zone, for people and placement

	Listen   string // address for clients, host:port; port 0 picks one; "" with TLS: TLS alone
	Announce string // address that others are told, default the one listened on
	TLS      TLSConfig

	// PrimaryListen and ReaderListen are addresses at which clients reach the primary, or a replica,
	// wherever it is; "": none. Nodes of a host may share them.
	PrimaryListen, ReaderListen string

	SentinelListen string // address to answer as a Redis Sentinel does, host:port; port 0 picks one; "": nowhere

	// Network replaces the operating system's TCP, for tests. It excludes TLS and implies NoEventLoops. Nil: TCP.
	Network Network

	Etcd  *clientv3.Client
	Store *s3segments.Store
	// EmbeddedEtcd says that etcd and all nodes of the shard run in this process. No other node can then hold
	// entries that etcd has lost, so a starting node does not wait for one.
	EmbeddedEtcd bool

	// RefuseWrites is asked before each write; its error is the reply. It must be quick. Nil: none is.
	RefuseWrites func() error

	LeaseTTL    time.Duration // of the leader key, whole seconds; default 2 s
	HeadLimit   int64         // bytes of log that etcd may hold; default 256 MiB
	SegmentSize int64         // bytes of log after which a segment is sealed; default 8 MiB
	SegmentAge  time.Duration // age of the oldest entry after which one is sealed; default 10 s
	MaxBatch    int           // bytes of commands committed in one entry; default 512 KiB

	Databases          int    // default 16
	MaxClients         int    // default 10000, or fewer where the limit on open files is low
	MaxMemory          string // bytes that the data may take ("4gb"); default "0": no limit
	MaxMemoryPolicy    string // which keys are evicted beyond that, as in redis.conf; default noeviction: none
	MaxMemoryClients   string // bytes all clients may take ("256mb"), or percent of maxmemory ("10%"); default a tenth of the memory, "0": no limit
	RequirePass        string // password of the default user; "" lets everybody in who reaches the port
	ProtectedMode      string // yes or no: let nobody in from elsewhere while the default user needs no password; default yes
	ACLPubSubDefault   string // channels of new users: resetchannels or allchannels; default resetchannels
	ACLFile            string // file with the node's users, for ACL LOAD and ACL SAVE
	ManagedUsers       bool   // the users are those that etcd has for the cluster, on every node
	ManagedParameters  bool   // settings follow those that etcd has for the cluster, on every node
	ReplicaFreshReads  bool   // as a replica, answer no stale reads to clients that have not said CLIENT FRESH OFF
	NoEventLoops       bool   // each connection has a goroutine, as over TLS and on systems other than Linux
	EnableDebugCommand string // no, yes or local; default no

	// EncryptionKeys are master keys, awskms:ARN or file:PATH. The log is encrypted under the first, once all the shard's
	// nodes have it; the others open what is still under them. EncryptSnapshots encrypts snapshots as well.
	EncryptionKeys   []string
	EncryptSnapshots bool

	Snapshots SnapshotConfig // that are made by themselves; default: none

	Logger   *slog.Logger          // default: nothing is logged
	LogLevel *slog.LevelVar        // Logger's, which CONFIG SET loglevel changes; nil: it stays
	Audit    *audit.Log            // of failed logins and administrative commands; nil: none
	Metrics  prometheus.Registerer // default: not exported

	Directives *Directives // further users and parameters; nil: none
}

// Network carries a node's connections with clients and with other nodes. Its methods behave as
// net.Listen and net.Dialer.DialContext do, and its addresses are of type *net.TCPAddr.
type Network interface {
	Listen(network, address string) (net.Listener, error)
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// listenForClients opens the node's own ports.
func (c *Config) listenForClients() (server.Listeners, error) {
	if c.Network == nil {
		return c.listen()
	}
	plain, err := c.Network.Listen("tcp", c.Listen)
	return server.Listeners{Plain: plain}, err
}

// dialer connects to other nodes.
func (c *Config) dialer() channel.Dialer {
	if c.Network == nil {
		return new(net.Dialer)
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
	switch c.EnableDebugCommand {
	case "":
		c.EnableDebugCommand = "no"
	case "no", "yes", "local":
	default:
		return fmt.Errorf("enable-debug-command must be no, yes or local, not %q", c.EnableDebugCommand)
	}
	if err := c.checkUsers(); err != nil {
		return err
	}
	setDefault(&c.LeaseTTL, etcdfence.DefaultLeaseTTL)
	setDefault(&c.HeadLimit, etcdfence.DefaultHeadLimit)
	setDefault(&c.SegmentSize, 8<<20)
	setDefault(&c.SegmentAge, 10*time.Second)
	setDefault(&c.TLS.Handshake, 10*time.Second)
	setDefault(&c.Databases, 16)
	setDefault(&c.MaxClients, 10000)
	if err := c.checkMemory(); err != nil {
		return err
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
	switch c.ProtectedMode {
	case "":
		c.ProtectedMode = "yes"
	case "no", "yes":
	default:
		return fmt.Errorf("protected-mode must be no or yes, not %q", c.ProtectedMode)
	}
	switch c.ACLPubSubDefault {
	case "":
		c.ACLPubSubDefault = resetChannels
	case resetChannels, allChannels:
	default:
		return fmt.Errorf("acl-pubsub-default must be %s or %s, not %q", resetChannels, allChannels, c.ACLPubSubDefault)
	}
	if c.ManagedUsers && (c.RequirePass != "" || c.ACLFile != "") {
		return errors.New("managed users are kept in etcd, the default user among them: neither requirepass nor aclfile can be given")
	}
	return c.Directives.Check(c.ManagedUsers || c.ACLFile != "")
}

// checkMemory is Check for maxmemory, maxmemory-policy and maxmemory-clients.
func (c *Config) checkMemory() error {
	if c.MaxMemory == "" {
		c.MaxMemory = "0"
	}
	if _, err := parseMemory(c.MaxMemory); err != nil {
		return fmt.Errorf("maxmemory: %w", err)
	}
	if c.MaxMemoryPolicy == "" {
		c.MaxMemoryPolicy = eviction.Policy{}.String()
	}
	if _, err := oneOf(eviction.Policies()...)(c.MaxMemoryPolicy); err != nil {
		return fmt.Errorf("maxmemory-policy: %w", err)
	}
	if c.MaxMemoryClients == "" {
		return nil
	}
	if _, err := parseMemoryOrShare(c.MaxMemoryClients); err != nil {
		return fmt.Errorf("maxmemory-clients: %w", err)
	}
	return nil
}

// users is what the configuration says of who may use the node.
func (c *Config) users() engine.UsersConfig {
	return engine.UsersConfig{RequirePass: c.RequirePass, File: c.ACLFile, Managed: c.ManagedUsers, AllChannels: c.ACLPubSubDefault == allChannels}
}

func setDefault[T int | int64 | time.Duration](v *T, d T) {
	if *v <= 0 {
		*v = d
	}
}
