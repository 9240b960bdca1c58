package componentcmd

import (
	"context"
	"errors"
	"os"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/daemon"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/control/relay"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/internal/telemetry/certexpiry"
	"github.com/redoubtdb/redoubt/internal/telemetry/metricsserver"
	"github.com/redoubtdb/redoubt/relay/endpoint"
	"github.com/redoubtdb/redoubt/server/relayguard"
)

// relayOptions are the flags of `redoubt relay`.
type relayOptions struct {
	conn                connect.Options
	hostID              string
	address, bind       string
	floating            string
	maxClients          int
	only                clusterEndpointOptions
	sidecar             sidecarOptions
	wrap                daemon.KeyWrap
	metrics             daemon.Metrics
	logLevel, logFormat string
}

const relayLong = `Forwards clients to a cluster's primary. Their connections survive a crash of the
primary, and each command runs exactly once.

With --nodes, the relay runs next to your application and serves one cluster on --listen.
It learns all nodes from the given nodes or endpoints, and needs no access to etcd or S3.
Clients log in through it as usual. For cluster mode, add --shard-port: cluster clients
then see each shard as one node that never fails, on a local port of its own.

With --etcd, it serves the primary and reader ports of all clusters that the control
plane manages. The agent starts such a relay on each host, and leaves it running when
the agent exits. To upgrade it, stop it: the agent starts a new one.

With --etcd and --cluster-endpoint, it needs no control plane, and serves one port from
which cluster clients discover a cluster in cluster mode.

` + exit.Help

const relayExample = `  redoubt relay --nodes 10.0.1.17:6379,10.0.2.17:6379
  redoubt relay --nodes 10.0.1.17:6379,10.0.2.17:6379 --shard-port 7000
  redoubt relay --host-id host-a1 --bind 10.0.1.17 --etcd http://10.0.1.5:2379
  redoubt relay --cluster-endpoint shop:6379 --etcd http://10.0.1.5:2379`

// NewRelay returns `redoubt relay`.
func NewRelay() *cobra.Command {
	var o relayOptions
	cmd := &cobra.Command{
		Use: "relay", Short: "Proxy clients to the primary, through failovers",
		Long: relayLong, Example: relayExample, Args: usage.NoArgs,
	}
	o.addFlags(cmd.Flags())
	src := flags.NewSources(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := src.Fill(cmd); err != nil {
			return err
		}
		if err := o.sidecar.checkMode(src); err != nil {
			return usage.Errorf(cmd, "%w", err)
		}
		if len(o.sidecar.nodes) > 0 {
			return runSidecar(cmd, &o)
		}
		if len(o.conn.Etcd) == 0 {
			return usage.Errorf(cmd, "--nodes or --etcd must be given as a flag, as an environment variable or in the --config file")
		}
		if err := etcdfence.CheckName(o.hostID); err != nil {
			return usage.Errorf(cmd, "--host-id: %w", err)
		}
		if err := o.conn.Check(cmd); err != nil {
			return err
		}
		if _, err := o.only.cluster(); err != nil && o.only != (clusterEndpointOptions{}) {
			return usage.Errorf(cmd, "%w", err)
		}
		if err := o.wrap.Open(); err != nil {
			return usage.Errorf(cmd, "%w", err)
		}
		return runRelay(cmd, &o)
	}
	return cmd
}

func (o *relayOptions) addFlags(set *pflag.FlagSet) {
	hostname, _ := os.Hostname()
	set.SortFlags = false
	o.sidecar.addFlags(set)
	o.conn.AddEtcdFlags(set)
	set.StringVar(&o.hostID, "host-id", hostname, "unique name of this host")
	set.StringVar(&o.address, "address", "", "address at which clients reach this host (default: --bind)")
	set.StringVar(&o.bind, "bind", "", "address to listen on (default: all interfaces)")
	set.StringVar(&o.floating, "floating-address", "", "floating IP address, or its DNS name, to listen on as well as --bind")
	set.IntVar(&o.maxClients, "maxclients", endpoint.DefaultMaxClients, "maximum number of client connections per port; 0 takes as many as the nodes admit")
	o.only.addFlags(set)
	o.wrap.AddFlags(set)
	o.metrics.AddFlags(set, "address for /metrics and /healthz")
	set.StringVar(&o.logLevel, "log-level", "info", "log level: debug, info, warn or error")
	set.StringVar(&o.logFormat, "log-format", "text", "log format: text or json")
	set.String(flags.Config, "", "YAML configuration file whose keys are flag names")
}

func runRelay(cmd *cobra.Command, o *relayOptions) (err error) {
	ctx := cmd.Context()
	log, err := output.NewLogger(cmd.ErrOrStderr(), o.logLevel, o.logFormat)
	if err != nil {
		return usage.Errorf(cmd, "%w", err)
	}
	o.conn.WarnPlaintextEtcd(log)
	o.conn.EtcdLog = log
	cli, err := o.conn.DialEtcd(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, connect.CloseEtcd(cli)) }()
	registry := metricsserver.NewRegistry()
	cfg := endpoint.Config{ID: o.hostID, Bind: o.bind, Shared: o.floating, Address: o.address, Version: buildinfo.Version(), MaxClients: o.maxClients, Etcd: cli, Logger: log, Metrics: registry}
	if o.only.endpoint != "" {
		h, err := endpoint.Open(cfg)
		if err != nil {
			return err
		}
		return errors.Join(o.serve(ctx, registry, func() error { return serving(h) }, func() { o.only.hold(ctx, h, log) }), h.Close())
	}
	r, err := relay.Open(cfg)
	if err != nil {
		return err
	}
	r.Keys = o.wrap.Keys
	return errors.Join(o.serve(ctx, registry, r.Healthy, func() { r.Run(ctx) }, relayguard.Route(r.Withdraw)), r.Close())
}

// serve offers metrics and the health check while run runs.
func (o *relayOptions) serve(ctx context.Context, registry *prometheus.Registry, healthy func() error, run func(), routes ...metricsserver.Route) error {
	registry.MustRegister(o.conn.CertificateMetrics(certexpiry.File("cluster-endpoint-cert", o.only.certFile)))
	m, err := o.metrics.Start(ctx, registry, healthy, routes...)
	if err != nil {
		return err
	}
	run()
	return m.Close()
}
