package dev

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/snapshot"
)

// What every dev is called.
const (
	Cluster = "dev"       // name of the cluster
	Shard   = 0           // number of its first shard
	Bucket  = "redoubt"   // bucket of its S3 endpoint
	Region  = "us-east-1" // what the endpoint is told to be in
)

// MaxReplicas is how many replicas a shard may have.
const MaxReplicas = 5

// ErrConfig: the Config cannot be run. The message says which flag of
// `redoubt dev` to change.
var ErrConfig = errors.New("dev: bad configuration")

// Config says what a Dev runs. A port of 0 takes a free one.
type Config struct {
	Dir         string `setting:"dir"`          // where the data is; made if need be
	Bind        string `setting:"bind"`         // address that clients, S3 and metrics are served on
	Port        int    `setting:"port"`         // of the first node; its replicas get the next ones
	Replicas    int    `setting:"replicas"`     // nodes beside the first
	PrimaryPort int    `setting:"primary-port"` // that reaches the primary, whichever node that is; 0: none
	ReaderPort  int    `setting:"reader-port"`  // that reaches a replica; 0: none
	S3Port      int    `setting:"s3-port"`      // of the S3 endpoint
	Metrics     bool   // whether to serve /metrics and /healthz
	MetricsPort int    `setting:"metrics-port"`  // of these
	TLS         bool   `setting:"tls"`           // whether nodes serve TLS as well
	TLSPort     int    `setting:"tls-port"`      // of the first node; its replicas get the next ones
	Sentinel    int    `setting:"sentinel-port"` // port on which the first node answers as a Redis Sentinel; its replicas get the next ones; 0: none

	// Shards is the number of shards of a new directory, and implies Settings.ClusterEnabled; 0: one. In cluster mode
	// the nodes are child processes, Port reaches any of them, and their own ports are the next free ones.
	Shards int
	// ClusterPort is where the first node serves cluster clients alongside its standalone port; its replicas get
	// the next ones; 0: none.
	ClusterPort int
	// Defaulted names the flags among primary-port and reader-port that were not given. Cluster mode drops those ports.
	Defaulted []string

	// Control runs a control plane and a host agent in each of three zones, whose
	// nodes are child processes.
	Control bool
	APIPort int    `setting:"api-port"` // of the API
	Program string // redoubt: what child processes run
	// FirstNodePort and LastNodePort are what those nodes may serve on.
	FirstNodePort, LastNodePort int

	// Recover rebuilds the shard from object storage before the nodes start.
	// Only for a directory whose etcd/ was lost.
	Recover bool
	// Import are Redis's files that the cluster begins with. Only for a new directory.
	Import []string
	// From is another dev that the cluster begins with. Only for a new directory.
	From From
	// Follows says that the caller fills the cluster with Dev.Follow.
	Follows bool
	Pair    Pair
	// SkipUnsupported has Import and Dev.Follow leave out what has no equivalent.
	SkipUnsupported bool
	// SkipUnsupportedIndexes is SkipUnsupported for search indexes only.
	SkipUnsupportedIndexes bool
	// AllowIncomplete lets Import be only some of a cluster's files.
	AllowIncomplete bool
	// Progress is told how far Import or From has come. May be nil.
	Progress func(snapshot.Progress)

	// EncryptionKeys are master keys as --encryption-key takes them: of the first cluster, of the
	// control plane's private keys and, the first one, of new clusters that name no other.
	EncryptionKeys   []string `setting:"encryption-key"`
	EncryptSnapshots bool     `setting:"encrypt-snapshots"` // of the first cluster
	// PlainSnapshots keeps a key from implying EncryptSnapshots.
	PlainSnapshots bool

	// Passed on to the nodes; zero values take the nodes' defaults.
	SegmentSize        int64         `setting:"segment-size"`
	HeadLimit          int64         `setting:"head-limit"`
	SegmentAge         time.Duration `setting:"segment-age"`
	LeaseTTL           time.Duration `setting:"lease-ttl"`
	RequirePass        string        `setting:"requirepass"`
	EnableDebugCommand string        `setting:"enable-debug-command"`

	// ManagedLeaseTTL is LeaseTTL for the nodes of further clusters.
	ManagedLeaseTTL time.Duration

	Snapshots node.SnapshotConfig // without Args and Env
	Settings  Settings

	Logger   *slog.Logger   // default: nothing is logged
	LogLevel *slog.LevelVar // Logger's, which CONFIG SET loglevel changes for all nodes; nil: it stays
	LogFlags []string       // give a child process a logger like Logger

	peer      peer                            // set by check
	freeBytes func(dir string) (int64, error) // of tests; default: what the file system says
}

// check reports what is wrong, in terms of the command's flags, and fills in
// defaults.
func (c *Config) check() error {
	if c.Bind == "" {
		c.Bind = "127.0.0.1"
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	bad := func(format string, args ...any) error {
		return fmt.Errorf("%w: %s", ErrConfig, fmt.Sprintf(format, args...))
	}
	if err := c.checkPair(); err != nil {
		return bad("%v", err)
	}
	if len(c.EncryptionKeys) > 0 && !c.PlainSnapshots { // a standby has its key by now
		c.EncryptSnapshots = true
	}
	switch {
	case c.Dir == "":
		return bad("no directory, give --dir")
	case c.Replicas < 0 || c.Replicas > MaxReplicas:
		return bad("--replicas must be between 0 and %d, not %d", MaxReplicas, c.Replicas)
	case c.Recover && len(c.Import) > 0:
		return bad("--recover and --import: data comes from one or the other")
	case c.EncryptSnapshots && len(c.EncryptionKeys) == 0:
		return bad("--encrypt-snapshots needs --encryption-key")
	case net.ParseIP(c.Bind) == nil:
		return bad("--bind must be an IP address, not %q", c.Bind)
	}
	for _, p := range []struct {
		flag string
		port int
	}{{"--port", c.Port}, {"--tls-port", c.TLSPort}, {"--primary-port", c.PrimaryPort}, {"--reader-port", c.ReaderPort}, {"--sentinel-port", c.Sentinel}, {"--cluster-port", c.ClusterPort}, {"--s3-port", c.S3Port}, {"--metrics-port", c.MetricsPort}, {"--api-port", c.APIPort}} {
		if p.port < 0 || p.port > math.MaxUint16 {
			return bad("%s must be between 0 and 65535, not %d", p.flag, p.port)
		}
	}
	if n := c.LastNodePort - c.FirstNodePort + 1; c.Control && (c.FirstNodePort < 1 || c.LastNodePort > math.MaxUint16 || n < len(zones)) {
		return bad("--node-ports must be a range of %d ports or more, not %d-%d", len(zones), c.FirstNodePort, c.LastNodePort)
	}
	if err := cmp.Or(c.checkFrom(), c.checkCluster()); err != nil {
		return bad("%v", err)
	}
	return c.checkClashes()
}

// checkClashes finds two listeners that were given the same port.
func (c *Config) checkClashes() error {
	taken := map[int]string{}
	take := func(port int, flag string) error {
		if port == 0 {
			return nil
		}
		if port > math.MaxUint16 {
			return fmt.Errorf("%w: port %d for %s does not exist, change --port, --tls-port, --sentinel-port or --replicas", ErrConfig, port, flag)
		}
		if other, ok := taken[port]; ok {
			return fmt.Errorf("%w: port %d is wanted for %s and for %s", ErrConfig, port, other, flag)
		}
		taken[port] = flag
		return nil
	}
	var errs []error
	nodes := c.Replicas + 1
	if c.Settings.ClusterEnabled {
		nodes = 1 // only the endpoint is fixed
	}
	for i := range nodes {
		what := "--port"
		if i > 0 {
			what = fmt.Sprintf("replica %d (--port and the next ones)", i)
		}
		errs = append(errs, take(portAfter(c.Port, i), what))
	}
	for i := range nodes {
		errs = append(errs, take(portAfter(c.ClusterPort, i), "--cluster-port and the next ones"))
		if c.TLS {
			errs = append(errs, take(portAfter(c.TLSPort, i), "--tls-port and the next ones"))
		}
		errs = append(errs, take(portAfter(c.Sentinel, i), "--sentinel-port and the next ones"))
	}
	errs = append(errs, take(c.PrimaryPort, "--primary-port"), take(c.ReaderPort, "--reader-port"), take(c.S3Port, "--s3-port"))
	if c.Metrics {
		errs = append(errs, take(c.MetricsPort, "--metrics-port"))
	}
	if c.Control {
		errs = append(errs, take(c.APIPort, "--api-port"))
		for port := c.FirstNodePort; port <= c.LastNodePort; port++ {
			errs = append(errs, take(port, "--node-ports"))
		}
	}
	return errors.Join(errs...)
}

// portAfter is the port of the i-th node when that of the first is given.
func portAfter(first, i int) int {
	if first == 0 {
		return 0
	}
	return first + i
}

// nodeID is the id of a shard's i-th node.
func nodeID(shard, i int) string {
	if shard == Shard {
		return "dev-" + strconv.Itoa(i+1)
	}
	return fmt.Sprintf("dev-s%d-%d", shard, i+1)
}

// isNodeID reports whether a node of some dev has, or had, this id in a shard.
func isNodeID(shard int, id string) bool {
	for i := range MaxReplicas + 1 {
		if id == nodeID(shard, i) {
			return true
		}
	}
	return false
}

// nodeConfig is the configuration of a shard's i-th node, less what it connects to.
func (c *Config) nodeConfig(shard, i int) node.Config {
	cfg := c.Settings.Config
	to, from := config.FieldsOf(&cfg), config.FieldsOf(c)
	for name := range to {
		if _, ok := from[name]; ok {
			to.Copy(name, from)
		}
	}
	cfg.Shard, cfg.NodeID, cfg.AZ = shard, nodeID(shard, i), "local"
	cfg.Listen = net.JoinHostPort(c.Bind, strconv.Itoa(portAfter(c.Port, i)))
	cfg.PrimaryListen, cfg.ReaderListen, cfg.SentinelListen = c.listenAt(c.PrimaryPort), c.listenAt(c.ReaderPort), c.listenAt(portAfter(c.Sentinel, i))
	cfg.ClusterListen = c.listenAt(portAfter(c.ClusterPort, i))
	cfg.Logger, cfg.LogLevel = c.Logger, c.LogLevel
	return cfg
}

// complete adds what is the same for every node of a dev, in its own process or in a child.
func complete(cfg *node.Config, e Endpoints, disk *disk) {
	cfg.Cluster, cfg.EmbeddedEtcd, cfg.RefuseWrites = Cluster, true, disk.refuse
	cfg.EncryptionKeys, cfg.EncryptSnapshots = e.EncryptionKey, e.EncryptSnapshots
	cfg.MaxBatch = 512 << 10 // measured best for a single member
}

// listenAt is the address of a port that all nodes share, "" for none.
func (c *Config) listenAt(port int) string {
	if port == 0 {
		return ""
	}
	return net.JoinHostPort(c.Bind, strconv.Itoa(port))
}

// reachable is the address a client on this machine uses for one listened on.
func reachable(addr string) string {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return addr
	}
	switch ip := net.ParseIP(host); {
	case ip == nil || !ip.IsUnspecified():
		return addr
	case ip.To4() == nil:
		return net.JoinHostPort("::1", port)
	}
	return net.JoinHostPort("127.0.0.1", port)
}
