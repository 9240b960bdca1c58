package componentcmd

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/telemetry/certexpiry"
	"github.com/redoubtdb/redoubt/internal/telemetry/metricsserver"
	"github.com/redoubtdb/redoubt/relay/endpoint"
)

// sidecarOptions are the flags with which `redoubt relay` runs next to an application, without access to etcd.
type sidecarOptions struct {
	nodes      []string
	listen     string
	shardPort  int
	shardHost  string
	nodeTLS    bool
	nodeFiles  tlsfiles.Client
	serverName string
	files      tlsfiles.Server
	login      loginOptions

	names []string // of these flags
}

func (o *sidecarOptions) addFlags(to *pflag.FlagSet) {
	set := new(pflag.FlagSet)
	set.StringSliceVar(&o.nodes, "nodes", nil, "HOST:PORT of one or more nodes or endpoints of a cluster, used instead of --etcd")
	set.StringVar(&o.listen, "listen", endpoint.DefaultSidecarListen, "with --nodes: address for clients")
	set.IntVar(&o.shardPort, "shard-port", 0, "with --nodes, for cluster mode: serve each shard at this port plus its number")
	set.StringVar(&o.shardHost, "shard-host", "", "host at which clients are told to reach the shards' ports (default: the IP address that they connected to)")
	set.BoolVar(&o.nodeTLS, "node-tls", false, "connect to the nodes' TLS ports; implied by the other --node- flags")
	set.StringVar(&o.nodeFiles.CAFile, "node-ca", "", "CA file for verifying the nodes (default: the system's CAs)")
	set.StringVar(&o.nodeFiles.CertFile, "node-cert", "", "client certificate file for the nodes")
	set.StringVar(&o.nodeFiles.KeyFile, "node-key", "", "private key file for --node-cert")
	set.StringVar(&o.serverName, "node-server-name", "", "name that every node's certificate must list (default: the host of its address)")
	set.StringVar(&o.files.CertFile, "tls-cert-file", "", "certificate file with which --listen serves TLS")
	set.StringVar(&o.files.KeyFile, "tls-key-file", "", "private key file for --tls-cert-file")
	set.StringVar(&o.files.CACertFile, "tls-ca-cert-file", "", "CA file; if given, clients must present a certificate that it has signed")
	o.login.addFlags(set)
	set.VisitAll(func(f *pflag.Flag) { o.names = append(o.names, f.Name) })
	to.AddFlagSet(set)
}

// checkMode refuses a flag of the other kind of relay. It ignores the environment, which other commands may share.
func (o *sidecarOptions) checkMode(src *flags.Sources) error {
	for _, name := range src.Names {
		given := src.From[name] == flags.FromFlag || src.From[name] == flags.FromFile
		common := name == "maxclients" || strings.HasPrefix(name, "metrics-") || strings.HasPrefix(name, "log-")
		switch own := slices.Contains(o.names, name); {
		case !given || common || own == (len(o.nodes) > 0):
		case name == "nodes":
			return errors.New("--nodes is empty")
		case own:
			return fmt.Errorf("--%s needs --nodes", name)
		case name == "bind":
			return errors.New("--bind cannot be combined with --nodes: use --listen")
		default:
			return fmt.Errorf("--%s cannot be combined with --nodes", name)
		}
	}
	return nil
}

func (o *sidecarOptions) config() (endpoint.SidecarConfig, error) {
	cfg := endpoint.SidecarConfig{Nodes: strings.Fields(strings.Join(o.nodes, " ")), Listen: strings.TrimSpace(o.listen), NodeServerName: o.serverName}
	if err := endpoint.CheckNodes(cfg.Nodes); err != nil {
		return cfg, fmt.Errorf("--nodes: %w", err)
	}
	if _, _, err := net.SplitHostPort(cfg.Listen); err != nil {
		return cfg, fmt.Errorf("--listen: %q is not HOST:PORT, such as %s or [::1]:6379", o.listen, endpoint.DefaultSidecarListen)
	}
	cfg.ShardPort, cfg.ShardHost = o.shardPort, o.shardHost
	if err := cfg.CheckShardPorts(); err != nil {
		return cfg, fmt.Errorf("--shard-port and --shard-host: %w", err)
	}
	if files := o.nodeFiles; o.nodeTLS || o.serverName != "" || files != (tlsfiles.Client{}) {
		if (files.CertFile == "") != (files.KeyFile == "") {
			return cfg, errors.New("--node-cert and --node-key go together")
		}
		files.CAFlag, files.CertFlag = "--node-ca", "--node-cert"
		cfg.NodeTLS = &files
	}
	if files := o.files; files != (tlsfiles.Server{}) {
		if files.CertFile == "" || files.KeyFile == "" {
			return cfg, errors.New("serving TLS needs --tls-cert-file and --tls-key-file; the CA of the nodes is --node-ca")
		}
		if files.CACertFile == "" {
			files.AuthClients = "no"
		}
		cfg.TLS = &files
	}
	return cfg, o.login.check(cfg)
}

func runSidecar(cmd *cobra.Command, o *relayOptions) error {
	cfg, err := o.sidecar.config()
	if err == nil {
		cfg.Logger, err = output.NewLogger(cmd.ErrOrStderr(), o.logLevel, o.logFormat)
	}
	if err != nil {
		return usage.Errorf(cmd, "%w", err)
	}
	login, stopLogin, err := o.sidecar.login.open(cmd.Context())
	if err != nil {
		return err
	}
	defer stopLogin()
	cfg.Login = login

	registry := metricsserver.NewRegistry()
	registry.MustRegister(certexpiry.Collector(
		certexpiry.CAFile("node-ca", o.sidecar.nodeFiles.CAFile), certexpiry.File("node-cert", o.sidecar.nodeFiles.CertFile),
		certexpiry.CAFile("tls-ca-cert-file", o.sidecar.files.CACertFile), certexpiry.File("tls-cert-file", o.sidecar.files.CertFile),
	))
	cfg.MaxClients, cfg.Metrics = o.maxClients, registry
	s, err := endpoint.OpenSidecar(cfg)
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("%w: choose another address with --listen", err)
	}
	if err != nil {
		return err
	}
	m, err := o.metrics.Start(cmd.Context(), registry, func() error { return sidecarHealth(s.Healthy(), errors.Join(s.CutOff(), s.LoginProblem())) })
	if err == nil {
		<-cmd.Context().Done()
	}
	return errors.Join(err, m.Close(), s.Close())
}

// sidecarHealth returns what /healthz shows.
func sidecarHealth(unhealthy, degraded error) error {
	if unhealthy != nil || degraded == nil {
		return unhealthy
	}
	return fmt.Errorf("%w: %w", metricsserver.ErrDegraded, degraded)
}
