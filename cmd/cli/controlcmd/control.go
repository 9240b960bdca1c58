package controlcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/daemon"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/backup"
	"github.com/redoubtdb/redoubt/control/plane"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/net/floating"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
	"github.com/redoubtdb/redoubt/internal/telemetry/certexpiry"
	"github.com/redoubtdb/redoubt/internal/telemetry/metricsserver"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/jobs/reshard"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/server/checkup"
	"github.com/redoubtdb/redoubt/server/clockvote"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/mover"
)

// options are the flags of `redoubt control`.
type options struct {
	conn                connect.Options
	etcds               etcdClusters
	access              accessOptions
	listen, floating    string
	tlsCert, tlsKey     string
	dir                 string
	names               []string
	selfSigned          string // file of the certificate, if that was made here
	id, tempDir         string
	leaderTTL           time.Duration
	hostGrace           time.Duration
	reshardRate         bytesize.Size
	storeAccess         storeAccessOptions
	endpointAddress     string
	former, dropped     []string // endpoint addresses
	mirrorStores        []string
	trust               trustOptions
	state               stateOptions
	metrics             daemon.Metrics
	logLevel, logFormat string
	serverDir           string
	clock               *wallclock.Clock                                 // nil without serverDir
	fitness             func() plane.Fitness                             // likewise
	unreachable         func(context.Context, etcdfence.NodeInfo) string // likewise
	outage              func(context.Context) *wire.Health               // likewise
}

const controlLong = `Runs a control plane until it is stopped. It serves the HTTP API that "redoubt cluster",
Terraform and other clients use, and reconciles clusters with their specifications on
the hosts whose agents ("redoubt agent") are registered. For high availability, run
several instances on the same etcd: all of them serve the API, and the elected leader
does the reconciliation.

The API is served only over TLS, with the certificate in --tls-cert-file, which is
reloaded when it changes. Without that flag, the first start creates a self-signed
certificate in --dir for local development; pass its file to clients as REDOUBT_API_CA.
It is replaced if it does not cover the --listen address or one of --tls-names.

The web console is at /console/. Everything except the console's static files and the
health checks requires a token. Create the first with "redoubt token create --bootstrap".

An etcd on which no control plane has run becomes a new installation, and keeps the
defaults of "redoubt server": clusters get the newest defaults_version, and
--encryption-key also encrypts them and a copy of the control plane's state in the
bucket. Every host then needs that key.

You can also set every flag as an environment variable (--listen as REDOUBT_LISTEN) or
under its name in a YAML file (--config).

` + exit.Help

const controlExample = `  redoubt control --etcd http://10.0.1.5:2379,http://10.0.2.5:2379,http://10.0.3.5:2379 \
    --store s3://shop-redoubt/prod --region eu-central-1 \
    --listen :8443 --tls-cert-file api.pem --tls-key-file api-key.pem

  redoubt control --config /etc/redoubt/control.yaml`

// New returns `redoubt control`.
func New() *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use: "control", Short: "Run the control plane, which manages clusters",
		Long: controlLong, Example: controlExample, Args: usage.NoArgs,
	}
	o.addFlags(cmd.Flags())
	src := flags.NewSources(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := src.Fill(cmd); err != nil {
			return err
		}
		if err := o.check(cmd); err != nil {
			return err
		}
		return runControl(cmd, &o)
	}
	cmd.AddCommand(newAdmit(src.Names))
	return cmd
}

func (o *options) addFlags(set *pflag.FlagSet) {
	set.SortFlags = false
	o.conn.AddBackendFlags(set)
	set.Var(&o.etcds, "etcd-cluster", "additional etcd cluster to register at startup, as NAME=URL,URL; can be repeated")
	set.StringVar(&o.listen, "listen", ":8443", "address to serve the API on")
	set.StringVar(&o.floating, "floating-address", "", "floating IP address, or its DNS name, on which to serve the API as well; separate several with commas")
	set.StringVar(&o.tlsCert, "tls-cert-file", "", "certificate file for the API (default: a self-signed certificate created in --dir)")
	set.StringVar(&o.tlsKey, "tls-key-file", "", "private key file for that certificate")
	set.StringVar(&o.dir, "dir", "./redoubt-control", "directory for the self-signed certificate")
	set.StringSliceVar(&o.names, "tls-names", nil, "additional host names and addresses for the self-signed certificate")
	o.access.addFlags(set)
	hostname, _ := os.Hostname()
	set.StringVar(&o.id, "id", hostname, "display name of this instance in the leader election")
	set.DurationVar(&o.leaderTTL, "leader-ttl", plane.DefaultTTL, "how long an unresponsive leader keeps its lease")
	set.DurationVar(&o.hostGrace, "host-grace", reconcile.DefaultHostGrace, "how long a host must be unavailable before its nodes are replaced")
	set.StringVar(&o.endpointAddress, "endpoint-address", "", "DNS name or load balancer in front of all hosts, through which clients reach clusters (default: the address of one host)")
	set.StringSliceVar(&o.former, "former-endpoint-addresses", nil, "earlier values of --endpoint-address that the clusters' certificates keep")
	set.StringSliceVar(&o.dropped, "dropped-endpoint-addresses", nil, "earlier values to remove from the endpoints' certificates now, instead of at their renewal")
	o.reshardRate = reshard.DefaultRate
	set.Var(&o.reshardRate, "reshard-rate", "bytes per second that the resharding of one cluster may copy; 0 is no limit")
	o.storeAccess.addFlags(set)
	set.StringSliceVar(&o.mirrorStores, "mirror-store", nil, "another region's store that clusters may name, as NAME=s3://bucket/prefix?region=REGION; the options are "+daemon.MirrorStoreOptions+"; can be repeated")
	set.StringVar(&o.tempDir, "temp-dir", "", "directory that holds snapshot files until they are uploaded (default: the system's temporary directory)")
	set.StringVar(&o.serverDir, "clock-witnesses", "", "set by \"redoubt server\": its directory, which names the machines and the bucket that the clock is compared with")
	o.trust.addFlags(set)
	set.BoolVar(&o.state.enabled, "backup-state", false, "keep an encrypted copy of resources, users, tokens and CAs in --store, for \"redoubt recover --all\"; needs --encryption-key (default: on in a new installation that has one)")
	o.metrics.AddFlags(set, "address for /metrics and /healthz")
	set.StringVar(&o.logLevel, "log-level", "info", "log level: debug, info, warn or error")
	set.StringVar(&o.logFormat, "log-format", "text", "log format: text or json")
	set.String(flags.Config, "", "YAML configuration file whose keys are flag names")
}

func (o *options) check(cmd *cobra.Command) error {
	if len(o.conn.Etcd) == 0 || o.conn.Store == "" {
		return usage.Errorf(cmd, "--etcd and --store must be given as flags, as environment variables or in the --config file")
	}
	if o.leaderTTL < time.Second {
		return usage.Errorf(cmd, "--leader-ttl must be at least 1s, not %v", o.leaderTTL)
	}
	if o.hostGrace < time.Second {
		return usage.Errorf(cmd, "--host-grace must be at least 1s, not %v", o.hostGrace)
	}
	if err := flags.CheckReshardRate(cmd, "--reshard-rate", o.reshardRate); err != nil {
		return err
	}
	if name := o.endpointAddress; strings.ContainsAny(name, "/ ") || strings.Contains(name, ":") && net.ParseIP(name) == nil {
		return usage.Errorf(cmd, "--endpoint-address must be a host name or IP address without a port, such as db.example.com, not %q: each cluster has its own ports", name)
	}
	if o.state.enabled && len(o.trust.wrap.Specs) == 0 {
		return usage.Errorf(cmd, "--backup-state needs --encryption-key, because the state contains private keys and password hashes")
	}
	if (o.tlsCert == "") != (o.tlsKey == "") {
		return usage.Errorf(cmd, "--tls-cert-file and --tls-key-file go together")
	}
	if _, _, err := net.SplitHostPort(o.listen); err != nil {
		return usage.Errorf(cmd, "--listen must be host:port or :port: %w", err)
	}
	if err := o.conn.Check(cmd); err != nil {
		return err
	}
	var err error
	o.access.MirrorStores, err = parseMirrorStores(o.mirrorStores, o.store(nil))
	if err := errors.Join(err, o.trust.check(&o.conn), o.etcds.check(o.conn.Etcd)); err != nil {
		return usage.Errorf(cmd, "%w", err)
	}
	return o.access.check(cmd)
}

func runControl(cmd *cobra.Command, o *options) (err error) {
	ctx := cmd.Context()
	log, err := output.NewLogger(cmd.ErrOrStderr(), o.logLevel, o.logFormat)
	if err != nil {
		return usage.Errorf(cmd, "%w", err)
	}
	certificate, err := o.certificate(log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, certificate.Close()) }()
	o.conn.WarnPlaintextEtcd(log)
	o.conn.EtcdLog = log
	cli, err := o.conn.DialEtcd(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, connect.CloseEtcd(cli)) }()
	registry := metricsserver.NewRegistry()
	registry.MustRegister(o.conn.CertificateMetrics(
		certexpiry.File("tls-cert-file", certificate.Settings().CertFile), certexpiry.File("etcd-issuer-cert", o.trust.issuerCert)))
	if err := o.access.open(cmd, &o.conn, o.id, log, registry); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, o.access.Audit.Close()) }()
	if err := o.found(ctx, cmd.Flags(), cli); err != nil {
		return exit.IgnoreCanceled(ctx, err)
	}
	release, err := o.state.open(ctx, cli, o.store(log), o.trust.wrap.Specs)
	if err != nil {
		return err
	}
	defer release()
	if o.serverDir != "" {
		var stopWatching func()
		if o.clock, stopWatching, err = clockvote.WatchClock(ctx, home.Dir(o.serverDir)); err != nil {
			return fmt.Errorf("--clock-witnesses: %w", err)
		}
		defer stopWatching()
		report, stopAsking, err := mover.WatchFitness(ctx, home.Dir(o.serverDir))
		if err != nil {
			return fmt.Errorf("--clock-witnesses: %w", err)
		}
		defer stopAsking()
		o.unreachable = mover.Unreachable(home.Dir(o.serverDir))
		o.outage = func(ctx context.Context) *wire.Health { return checkup.Outage(ctx, home.Dir(o.serverDir)) }
		o.fitness = func() plane.Fitness {
			r := report()
			return plane.Fitness{Problem: r.Withdrawn, MovesOff: r.MovesOff}
		}
	}
	p, err := o.open(ctx, cli, log, registry)
	if err != nil {
		return exit.IgnoreCanceled(ctx, err)
	}
	stopRegistering := o.etcds.register(ctx, cli, log)
	defer stopRegistering()
	stop, err := o.storeAccess.start(cmd, o.conn.Store, cli, log, registry)
	if err != nil {
		return err
	}
	defer stop()
	ln, err := new(net.ListenConfig).Listen(ctx, "tcp", o.listen)
	if err != nil {
		return fmt.Errorf("API: %w", err)
	}
	for address := range strings.SplitSeq(o.floating, ",") {
		ln = floating.Extend(ln, address, log)
	}
	s := api.ServeOn(ctx, ln, p.API(), certificate.Config, log)
	defer func() { err = errors.Join(err, s.Close()) }()
	m, err := o.metrics.Start(ctx, registry, func() error { return nil })
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.Close()) }()
	fmt.Fprintf(cmd.OutOrStdout(), "The control plane of Redoubt %s serves https://%s\n", buildinfo.Version(), s.Addr())
	if o.selfSigned != "" {
		fmt.Fprintf(cmd.OutOrStdout(), "Its certificate is self-signed: REDOUBT_API_CA=%s\n", o.selfSigned)
	}
	fmt.Fprintln(cmd.OutOrStdout(), "The web console is at /console/ on that address")
	// Either ends the other: a process that does half of it would not be replaced.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-s.Done():
			cancel()
		case <-ctx.Done():
		}
	}()
	return p.Reconcile(ctx)
}

// open makes the control plane.
func (o *options) open(ctx context.Context, cli *clientv3.Client, log *slog.Logger, registry prometheus.Registerer) (*plane.Plane, error) {
	own, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find this program: %w", err)
	}
	octx, cancel := withReachTimeout(ctx)
	defer cancel()
	return plane.Open(octx, plane.Config{
		ID: o.id, Etcd: cli, TTL: o.leaderTTL, Logger: log, Metrics: registry, Access: o.access.Access,
		Policy: reconcile.Policy{HostGrace: o.hostGrace, EndpointAddress: o.endpointAddress, FormerAddresses: strings.Join(o.former, " "), DroppedAddresses: strings.Join(o.dropped, " "), ReshardRate: cmp.Or(int64(o.reshardRate), -1)},
		Keys:   o.trust.wrap.Keys, CAOverlap: o.trust.overlap, EtcdIssuer: o.trust.issuer(), EtcdAuth: o.trust.etcdAuth,
		Backup: backup.Config{Program: own, Args: o.childFlags(), TempDir: o.tempDir, Store: o.store(log)},
		State:  o.state.keeper, Clock: o.clock, Fitness: o.fitness, Unreachable: o.unreachable,
		Outage: o.outage,
	})
}

// store is the object storage of all clusters.
func (o *options) store(log *slog.Logger) s3segments.Config {
	return s3segments.Config{URL: o.conn.Store, Endpoint: o.conn.Endpoint, Region: o.conn.Region, PathStyle: o.conn.PathStyle,
		Encryption: o.conn.Encryption, KMSKey: o.conn.KMSKey, DialTLS: o.conn.StoreTLS().Dial, Logger: log}
}

// childFlags returns the connection flags for child processes.
func (o *options) childFlags() []string {
	flags := []string{"--etcd", strings.Join(o.conn.Etcd, ","), "--store", o.conn.Store}
	for _, f := range [][2]string{
		{"--etcd-ca", o.conn.EtcdCA}, {"--etcd-cert", o.conn.EtcdCert}, {"--etcd-key", o.conn.EtcdKey}, {"--etcd-members-file", o.conn.EtcdMembersFile},
		{"--store-endpoint", o.conn.Endpoint}, {"--store-ca", o.conn.StoreCA}, {"--region", o.conn.Region},
		{"--store-encryption", o.conn.Encryption}, {"--store-kms-key", o.conn.KMSKey},
	} {
		if f[1] != "" {
			flags = append(flags, f[0], f[1])
		}
	}
	if o.conn.PathStyle {
		flags = append(flags, "--store-path-style")
	}
	return flags
}

// certificate returns the API's certificate. The caller closes it.
func (o *options) certificate(log *slog.Logger) (*tlsfiles.Keeper, error) {
	cert, key := o.tlsCert, o.tlsKey
	if cert == "" {
		var err error
		names, hostname := o.hostNames()
		if cert, key, err = api.SelfSigned(o.dir, names, hostname, log); err != nil {
			return nil, err
		}
		o.selfSigned = cert
	}
	return tlsfiles.Keep(tlsfiles.Server{CertFile: cert, KeyFile: key, AuthClients: "no"}, 0, log)
}

// hostNames returns the names that a self-signed certificate requires, and separately the host name, which may change
// whenever a container starts.
func (o *options) hostNames() (names, hostname []string) {
	names = append([]string{"localhost", "127.0.0.1", "::1"}, o.names...)
	if host, _, err := net.SplitHostPort(o.listen); err == nil && host != "" && !slices.Contains(names, host) {
		names = append(names, host)
	}
	if host, err := os.Hostname(); err == nil && !slices.Contains(names, host) {
		hostname = []string{host}
	}
	return names, hostname
}

// FlagNames returns the keys that a control plane's configuration file may have.
func FlagNames() []string {
	set := pflag.NewFlagSet("control", pflag.ContinueOnError)
	new(options).addFlags(set)
	return flags.NewSources(set).Names
}
