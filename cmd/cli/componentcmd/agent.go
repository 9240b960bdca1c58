package componentcmd

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/cmd/cli/auditlog"
	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/daemon"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/control/agent"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdauth"
	"github.com/redoubtdb/redoubt/internal/telemetry/certexpiry"
	"github.com/redoubtdb/redoubt/internal/telemetry/metricsserver"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

// agentOptions are the flags of `redoubt agent`.
type agentOptions struct {
	conn                connect.Options
	hostID, az          string
	address, bind       string
	floating            string
	memory              bytesize.Size
	ports               string
	dir, engines        string
	nodeConfig          string
	nodeSettings        map[string]string
	noClockFailover     bool
	peerStores          []string
	files               uint64
	hostTTL, grace      time.Duration
	logSize             bytesize.Size
	logFiles            int
	stopNodes           bool
	wrap                daemon.KeyWrap
	relayCert, relayKey string
	audit               auditlog.Options // of nodes
	metrics             daemon.Metrics
	logLevel, logFormat string
}

const agentLong = `Runs on each host and starts, monitors and stops the nodes that the control plane
assigns to it. Each node is a "redoubt node" process with its own directory,
<dir>/nodes/<node>, which holds its log file and configuration.

The host is registered with the control plane while its agent runs. Nodes do not depend
on the agent: SIGTERM, Ctrl-C and even kill -9 stop the agent but leave its nodes
running, and the next agent with the same --dir adopts them. To remove all nodes from a
host permanently, drain it through the control plane. --stop-nodes-on-exit is for local
development: the nodes fail over and stop with the agent.

If a node exits, the agent restarts it with exponential backoff, from half a second up
to a minute. If that node was the primary, the agent revokes its lease immediately, so
that another node takes over without waiting for the lease to expire.

A node's memory is limited by GOMEMLIMIT (90% of it), by maxmemory (up to 70%, which
parameter groups cannot override) and, if the agent has its own cgroup (systemd:
Delegate=yes), by memory.max.

Nodes inherit the agent's etcd, object storage and audit flags, its AWS_* environment
variables, and the settings in --node-config. No secrets appear on their command lines.
If the control plane has --etcd-issuer-cert, nodes authenticate to etcd with a
certificate for their cluster instead of the agent's.

You can also set every flag as an environment variable (--host-id as REDOUBT_HOST_ID) or
under its name in a YAML file (--config).

` + exit.Help

const agentExample = `  redoubt agent --host-id host-a1 --az eu-central-1a --address 10.0.1.17 \
    --memory 16GiB --ports 6379-6479 --dir /var/lib/redoubt \
    --etcd http://10.0.1.5:2379,http://10.0.2.5:2379,http://10.0.3.5:2379 \
    --store s3://shop-redoubt/prod --region eu-central-1 \
    --metrics-listen :9121 --metrics-token-file /etc/redoubt/metrics-token

  redoubt agent --config /etc/redoubt/agent.yaml --engines /opt/redoubt/engines`

// NewAgent returns `redoubt agent`.
func NewAgent() *cobra.Command {
	var o agentOptions
	cmd := &cobra.Command{
		Use: "agent", Short: "Run the nodes that are assigned to this host",
		Long: agentLong, Example: agentExample, Args: usage.NoArgs,
	}
	o.addFlags(cmd.Flags())
	src := flags.NewSources(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := src.Fill(cmd); err != nil {
			return err
		}
		cfg, err := o.config(cmd)
		if err != nil {
			return err
		}
		return runAgent(cmd, &o, cfg)
	}
	return cmd
}

func (o *agentOptions) addFlags(set *pflag.FlagSet) {
	o.logSize = 16 << 20
	hostname, _ := os.Hostname()
	set.SortFlags = false
	o.conn.AddBackendFlags(set)
	set.StringVar(&o.hostID, "host-id", hostname, "unique name of this host")
	set.StringVar(&o.az, "az", "", "availability zone of this host")
	set.StringVar(&o.address, "address", "", "IP address at which clients reach this host's nodes")
	set.StringVar(&o.bind, "bind", "", "address that the nodes listen on (default: --address)")
	set.StringVar(&o.floating, "floating-address", "", "floating IP address, or its DNS name, on which the relay also serves the endpoints")
	set.Var(&o.memory, "memory", "total memory available to the nodes on this host")
	set.StringVar(&o.ports, "ports", "6379-6479", "port range available to the nodes")
	set.StringVar(&o.dir, "dir", "/var/lib/redoubt", "directory for the nodes' files")
	set.StringVar(&o.engines, "engines", "", "directory with one redoubt binary per version, each named after its version (default: only this binary)")
	set.StringVar(&o.nodeConfig, "node-config", "", "YAML file with redoubt node settings for all nodes on this host")
	set.StringToStringVar(&o.nodeSettings, "node-settings", nil, "set by \"redoubt server\": the installation's tuning, as name=value pairs, which overrides --node-config")
	set.BoolVar(&o.noClockFailover, "no-clock-failover", false, "set by \"redoubt server\", which itself moves a primary whose clock is ahead: the nodes request no such failover")
	set.StringSliceVar(&o.peerStores, "peer-store", nil, "the control plane's --mirror-store values, in which nodes look for a promotion of the other region")
	set.Uint64Var(&o.files, "nofile", 65536, "limit on open files, and therefore connections, for each node")
	set.DurationVar(&o.grace, "grace", 30*time.Second, "time allowed for a node to fail over and stop")
	set.DurationVar(&o.hostTTL, "host-ttl", fleet.DefaultTTL, "how long the host stays registered after the agent's last heartbeat")
	set.Var(&o.logSize, "log-size", "size at which a node's log file is rotated")
	set.IntVar(&o.logFiles, "log-files", 4, "number of rotated log files to keep for each node")
	set.BoolVar(&o.stopNodes, "stop-nodes-on-exit", false, "stop the nodes when the agent exits")
	o.wrap.AddFlags(set)
	set.StringVar(&o.relayCert, "relay-etcd-cert", "", "etcd client certificate file for the host's relay, issued for the name "+etcdauth.Relay+" (default: --etcd-cert)")
	set.StringVar(&o.relayKey, "relay-etcd-key", "", "private key file for that certificate")
	o.audit.AddFlags(set)
	o.metrics.AddFlags(set, "address for /metrics and /healthz of the agent and its nodes; /nodes lists the nodes for Prometheus's http_sd_configs")
	set.StringVar(&o.logLevel, "log-level", "info", "log level of the agent and its nodes: debug, info, warn or error")
	set.StringVar(&o.logFormat, "log-format", "text", "log format: text or json")
	set.String(flags.Config, "", "YAML configuration file whose keys are flag names")
}

// config validates the flags and builds the configuration. runAgent sets Etcd, Logger and Metrics.
func (o *agentOptions) config(cmd *cobra.Command) (agent.Config, error) {
	var none agent.Config
	if missing := o.missing(); len(missing) > 0 {
		return none, usage.Errorf(cmd, "%s must be given as a flag, as an environment variable or in the --config file", strings.Join(missing, ", "))
	}
	if err := o.conn.Check(cmd); err != nil {
		return none, err
	}
	if err := o.audit.Check(cmd); err != nil {
		return none, err
	}
	if err := etcdfence.CheckName(o.hostID); err != nil {
		return none, usage.Errorf(cmd, "--host-id: %w", err)
	}
	for name, value := range map[string]string{"address": o.address, "bind": o.bind} {
		if _, err := netip.ParseAddr(value); err != nil && value != "" {
			return none, usage.Errorf(cmd, "--%s: %q is not an IP address", name, value)
		}
	}
	for name, value := range o.nodeSettings {
		if err := spec.CheckClusterParameter(name, value); err != nil {
			return none, usage.Errorf(cmd, "--node-settings: %s: %w", name, err)
		}
	}
	first, last, err := flags.PortRange(o.ports)
	if err != nil {
		return none, usage.Errorf(cmd, "--ports: %w", err)
	}
	flags, err := o.nodeFlags()
	if err != nil {
		return none, usage.Errorf(cmd, "%w", err)
	}
	if err := o.wrap.Open(); err != nil {
		return none, usage.Errorf(cmd, "%w", err)
	}
	relayFlags, err := o.relayFlags()
	if err != nil {
		return none, usage.Errorf(cmd, "%w", err)
	}
	var nodeEnv []string
	if o.conn.EtcdMembersFile != "" {
		file, err := filepath.Abs(o.conn.EtcdMembersFile)
		if err != nil {
			return none, usage.Errorf(cmd, "--etcd-members-file: %w", err)
		}
		// An older node ignores the variable, but would reject the key in its configuration file.
		nodeEnv, relayFlags["etcd-members-file"] = []string{"REDOUBT_ETCD_MEMBERS_FILE=" + file}, file
	}
	if stores, err := parsePeerStores(o.peerStores); err != nil {
		return none, usage.Errorf(cmd, "%w", err)
	} else if len(stores) > 0 {
		nodeEnv = append(nodeEnv, "REDOUBT_PEER_STORE="+strings.Join(o.peerStores, ","))
	}
	if o.noClockFailover {
		nodeEnv = append(nodeEnv, "REDOUBT_NO_CLOCK_FAILOVER=true")
	}
	engines, err := agent.OwnEngine(buildinfo.Version())
	if err != nil {
		return none, err
	}
	engines.Dir = o.engines
	return agent.Config{
		HostID: o.hostID, AZ: o.az, Address: o.address, Bind: o.bind, Memory: o.memory,
		FirstPort: first, LastPort: last, Dir: o.dir,
		Engines: engines, Version: buildinfo.Version(),
		NodeFlags: flags, NodeSettings: o.nodeSettings, NodeEnv: nodeEnv, StopNodes: o.stopNodes, Grace: o.grace, HostTTL: o.hostTTL,
		LogSize: int64(o.logSize), LogFiles: o.logFiles,
		Keys: o.wrap.Keys, RelayFlags: relayFlags, DialEtcd: o.dialAsNode, OpenStore: nodeStore(flags),
	}, nil
}

// dialAsNode is agent.Config's DialEtcd.
func (o *agentOptions) dialAsNode(ctx context.Context, file string) (*clientv3.Client, error) {
	conn := o.conn
	conn.EtcdCert, conn.EtcdKey = file, file
	// This bounds the look at the members: a failover is not to wait for one that is silent.
	ctx, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	return conn.DialEtcd(ctx)
}

// relayFlags returns the flags that only the relay gets.
func (o *agentOptions) relayFlags() (map[string]string, error) {
	flags := map[string]string{}
	if o.floating != "" {
		flags["floating-address"] = o.floating
	}
	if len(o.wrap.Specs) > 0 {
		flags["encryption-key"] = strings.Join(o.wrap.Specs, ",")
	}
	if o.relayCert+o.relayKey == "" {
		return flags, nil
	}
	if o.relayCert == "" || o.relayKey == "" || o.conn.EtcdCert == "" {
		return nil, errors.New("--relay-etcd-cert, --relay-etcd-key and --etcd-cert go together")
	}
	name, err := daemon.EtcdUser(o.relayCert, o.relayKey)
	if err != nil {
		return nil, fmt.Errorf("--relay-etcd-cert: %w", err)
	}
	if name != etcdauth.Relay {
		return nil, fmt.Errorf("--relay-etcd-cert must be for the name %s, not %q", etcdauth.Relay, name)
	}
	if flags["etcd-cert"], err = filepath.Abs(o.relayCert); err == nil {
		flags["etcd-key"], err = filepath.Abs(o.relayKey)
	}
	return flags, err
}

func (o *agentOptions) missing() []string {
	var names []string
	for _, f := range []struct {
		name  string
		given bool
	}{
		{"--etcd", len(o.conn.Etcd) > 0}, {"--store", o.conn.Store != ""}, {"--host-id", o.hostID != ""}, {"--az", o.az != ""},
		{"--address", o.address != ""}, {"--memory", o.memory > 0}, {"--dir", o.dir != ""},
	} {
		if !f.given {
			names = append(names, f.name)
		}
	}
	return names
}

// nodeFlags returns the flags that all nodes of the host get.
func (o *agentOptions) nodeFlags() (map[string]any, error) {
	values := map[string]any{}
	if o.nodeConfig != "" {
		settings, err := flags.ReadConfig(o.nodeConfig)
		if err != nil {
			return nil, fmt.Errorf("--node-config: %w", err)
		}
		known := nodeFlagSet()
		for _, s := range settings {
			if known.Lookup(s.Key) == nil && o.engines == "" { // there, nodes may be newer than this agent
				return nil, fmt.Errorf("--node-config: %s: line %d: %w", o.nodeConfig, s.Line, flags.UnknownKey(s.Key, flags.NodeNames()))
			}
			if values[s.Key], err = flags.FileValue(known.Lookup(s.Key), s); err != nil {
				return nil, fmt.Errorf("--node-config: %s: line %d: %s: %w", o.nodeConfig, s.Line, s.Key, err)
			}
		}
	}
	values["etcd"], values["store"] = o.conn.Etcd, o.conn.Store
	values["log-level"], values["log-format"] = o.logLevel, o.logFormat
	if o.conn.PathStyle {
		values["store-path-style"] = true
	}
	for name, value := range map[string]string{
		"store-endpoint": o.conn.Endpoint, "region": o.conn.Region, "store-encryption": o.conn.Encryption, "store-kms-key": o.conn.KMSKey,
	} {
		if value != "" {
			values[name] = value
		}
	}
	for pair := range slices.Chunk(o.audit.ChildFlags(), 2) {
		values[strings.TrimPrefix(pair[0], "--")] = pair[1]
	}
	// Nodes do not run in the agent's directory.
	paths := map[string]string{"etcd-ca": o.conn.EtcdCA, "etcd-cert": o.conn.EtcdCert, "etcd-key": o.conn.EtcdKey, "store-ca": o.conn.StoreCA}
	if file := o.audit.File; file != auditlog.Stderr && file != auditlog.Off {
		paths["audit-log"] = file
	}
	for name, path := range paths {
		if path == "" {
			continue
		}
		abs, err := filepath.Abs(path)
		if err != nil {
			return nil, fmt.Errorf("--%s: %w", name, err)
		}
		values[name] = abs
	}
	return values, nil
}

func runAgent(cmd *cobra.Command, o *agentOptions, cfg agent.Config) (err error) {
	ctx := cmd.Context()
	log, err := output.NewLogger(cmd.ErrOrStderr(), o.logLevel, o.logFormat)
	if err != nil {
		return usage.Errorf(cmd, "%w", err)
	}
	if err := agent.LimitFiles(o.files); err != nil {
		log.Warn("cannot raise the open-file limit for nodes to --nofile", "err", err)
	}
	o.conn.WarnPlaintextEtcd(log)
	o.conn.EtcdLog = log
	cli, err := o.conn.DialEtcd(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, connect.CloseEtcd(cli)) }()
	if cfg.EtcdUser, err = daemon.EtcdUser(o.conn.EtcdCert, o.conn.EtcdKey); err != nil {
		return fmt.Errorf("--etcd-cert: %w", err)
	}
	registry := metricsserver.NewRegistry()
	registry.MustRegister(o.conn.CertificateMetrics(certexpiry.File("relay-etcd-cert", o.relayCert)))
	cfg.Etcd, cfg.Logger, cfg.Metrics = cli, log, registry
	a, err := agent.Open(cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, a.Close()) }()
	m, err := o.metrics.Start(ctx, registry, a.Healthy, a.Routes()...)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.Close()) }()
	if err = a.Run(ctx); errors.Is(err, rpctypes.ErrPermissionDenied) {
		err = fmt.Errorf("%w: --etcd-cert is for the name %q; this host needs one for %s, and `redoubt control admit %s`", err, cfg.EtcdUser, etcdauth.Host(o.hostID), o.hostID)
	}
	if left := a.Running(); len(left) > 0 {
		fmt.Fprintf(cmd.OutOrStdout(), "The agent has stopped; %d of its nodes keep running: %s.\nThe next agent that uses %s will adopt them.\n",
			len(left), strings.Join(left, ", "), o.dir)
	}
	return err
}
