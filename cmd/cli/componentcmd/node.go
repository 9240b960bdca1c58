package componentcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/auditlog"
	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/daemon"
	"github.com/redoubtdb/redoubt/cmd/cli/describe"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/telemetry/certexpiry"
	"github.com/redoubtdb/redoubt/internal/telemetry/metricsserver"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/region/writable"
	"github.com/redoubtdb/redoubt/snapshot"
)

// nodeOptions are the values of the flags of `redoubt node`.
type nodeOptions struct {
	cfg node.Config // only the fields with a setting tag; runNode fills in the others

	conn                connect.Options
	encryption          connect.Encryption
	peerStores          []string
	listen              string
	tls                 tlsOptions
	snapshots           SnapshotOptions
	audit               auditlog.Options
	metrics             daemon.Metrics
	logLevel, logFormat string
	redis               flags.RedisConf
}

const nodeLong = `Runs one node of a shard against your own etcd cluster and object storage. Give all
nodes of a shard the same --cluster, --shard, --etcd and --store, and each its own
--node-id. The first node creates the shard. The primary is elected through etcd, so
you can start any number of nodes in any order.

On SIGTERM or Ctrl-C, a primary fails over to another node and exits; a second signal
exits at once. No acknowledged write is lost in either case, or after kill -9.

Every flag can also be set as an environment variable (--head-limit as
REDOUBT_HEAD_LIMIT) or under its name in a YAML file (--config). Flags override
variables, and variables override the file. Sizes are written as 8MiB, 256mb
(1024-based) or 1000. The file may also be a redis.conf; --explain-config shows how
each of its lines is handled.

AWS credentials come from the usual sources: AWS_ACCESS_KEY_ID and
AWS_SECRET_ACCESS_KEY, ~/.aws, or the instance role.

--tls-port serves TLS in addition to the port of --listen, or instead of it if that
port is 0. Certificate files are reloaded when they change. As in Redis, clients must
present a certificate unless --tls-auth-clients says otherwise.

The node logs to stderr: by default, only warnings and errors (see --log-level).

` + exit.Help

const nodeExample = `  redoubt node --cluster shop --node-id n1 --az eu-central-1a \
    --etcd https://10.0.1.5:2379,https://10.0.2.5:2379,https://10.0.3.5:2379 \
    --etcd-ca ca.crt --etcd-cert node.crt --etcd-key node.key \
    --store s3://shop-redoubt/prod --region eu-central-1 \
    --listen 0.0.0.0:6379 --announce 10.0.1.17:6379

  redoubt node --config /etc/redoubt/node.yaml --node-id n2 --listen 0.0.0.0:0 \
    --tls-port 6379 --tls-cert-file node.crt --tls-key-file node.key \
    --tls-auth-clients no --announce db2.example.com:6379

  redoubt node --config /etc/redoubt/node.yaml --node-id n2`

// NewNode returns `redoubt node`.
func NewNode() *cobra.Command {
	var o nodeOptions
	cmd := &cobra.Command{
		Use: "node", Short: "Run one node against an etcd cluster and object storage",
		Long: nodeLong, Example: nodeExample, Args: usage.NoArgs,
	}
	o.addFlags(cmd.Flags())
	src := flags.NewSources(cmd.Flags())
	explain := cmd.Flags().Bool("explain-config", false, "show how each line of a redis.conf is handled, then exit")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		err := src.Fill(cmd)
		o.redis = src.Redis
		if twice := o.redis.Directives.Check(o.cfg.ACLFile != "" || o.cfg.ManagedUsers); twice != nil {
			err = errors.Join(err, usage.Errorf(nil, "%w", twice))
		}
		if *explain {
			return o.redis.Explain(cmd.OutOrStdout(), err)
		}
		if err != nil {
			return err
		}
		if err := o.check(cmd); err != nil {
			return err
		}
		if err := runNode(cmd, &o); !errors.Is(err, node.ErrRestart) {
			return err
		} else if cmd.Context().Err() != nil {
			return nil
		}
		return restartProcess()
	}
	return cmd
}

// fields says where the value of each flag is stored.
func (o *nodeOptions) fields() config.Fields {
	return config.Join(
		config.FieldsOf(&o.cfg), o.conn.Fields(), o.encryption.Fields(), o.tls.fields(), o.snapshots.Fields(), o.audit.Fields(), o.metrics.Fields(),
		config.Fields{"peer-store": &o.peerStores, "listen": &o.listen, "log-level": &o.logLevel, "log-format": &o.logFormat},
	)
}

func (o *nodeOptions) addFlags(set *pflag.FlagSet) {
	set.SortFlags = false
	fields := o.fields()
	for s := range config.In(config.Node) {
		flags.AddSetting(set, s, fields)
	}
	set.String(flags.Config, "", "configuration file: YAML with flag names as keys, or a redis.conf")
}

func nodeFlagSet() *pflag.FlagSet {
	var o nodeOptions
	set := pflag.NewFlagSet("node", pflag.ContinueOnError)
	o.addFlags(set)
	return set
}

// check reports missing flags. Their values are validated by node.Config.Check.
func (o *nodeOptions) check(cmd *cobra.Command) error {
	missing := o.conn.Missing(true, true)
	if o.cfg.NodeID == "" {
		missing = append(missing, "--node-id")
	}
	if len(missing) > 0 {
		return usage.Errorf(cmd, "%s must be given, as a flag, a variable or in the --config file", strings.Join(missing, ", "))
	}
	return o.conn.Check(cmd)
}

// config returns the part of the node's configuration that needs no connection.
func (o *nodeOptions) config(cmd *cobra.Command) (cfg node.Config, err error) {
	cfg = o.cfg
	if cfg.Listen, cfg.TLS, err = o.tls.config(o.listen); err != nil {
		return cfg, usage.Errorf(cmd, "%w", err)
	}
	cfg.Cluster, cfg.Directives = o.conn.Cluster, o.redis.Directives
	cfg.EncryptionKeys, cfg.EncryptSnapshots = o.encryption.Specs, o.encryptsSnapshots(cmd.Flags())
	cfg.Snapshots, err = o.snapshots.Config()
	return cfg, err
}

// encryptsSnapshots lets a master key imply encrypt-snapshots. That does not hold for a managed node, because control
// planes omit the setting if the cluster's spec has it off.
func (o *nodeOptions) encryptsSnapshots(set *pflag.FlagSet) bool {
	if set.Changed("encrypt-snapshots") || o.cfg.ManagedParameters {
		return o.encryption.Snapshots
	}
	return len(o.encryption.Specs) > 0
}

func runNode(cmd *cobra.Command, o *nodeOptions) (err error) {
	ctx := cmd.Context()
	// What an agent starts as /proc/self/exe would be listed as "exe". Where there is no
	// such file, there was no such start.
	_ = os.WriteFile("/proc/self/comm", []byte(filepath.Base(os.Args[0])), 0)
	log, level, err := output.NewLoggerWithLevel(cmd.ErrOrStderr(), o.logLevel, o.logFormat)
	if err != nil {
		return usage.Errorf(cmd, "%w", err)
	}
	o.redis.Log(log)
	cfg, err := o.config(cmd)
	if err != nil {
		return err
	}
	master, err := o.encryption.Open(cmd)
	if err != nil {
		return err
	}
	o.conn.ShareKey(master)
	registry := metricsserver.NewRegistry()
	registry.MustRegister(o.conn.CertificateMetrics(certexpiry.CAFile("tls-ca-cert-file", cfg.TLS.Files.CACertFile)))
	store, err := o.conn.OpenStore(ctx, log, node.NewStoreMetrics(registry))
	if err != nil {
		return err
	}
	o.conn.WarnPlaintextEtcd(log)
	o.conn.EtcdLog = log
	cli, err := o.conn.DialEtcd(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, connect.CloseEtcd(cli)) }()
	cfg.Etcd, cfg.Store, cfg.Snapshots.Args = cli, store, o.conn.Args()
	cfg.Logger, cfg.LogLevel, cfg.Metrics = log, level, registry
	if cfg.PeerStores, err = openPeerStores(ctx, o.peerStores, cfg.Cluster, log); err != nil {
		return usage.Errorf(cmd, "%w", err)
	}
	if err := cfg.Check(); err != nil {
		return usage.Errorf(cmd, "%w", err)
	}
	if cfg.Audit, err = o.audit.Open(cmd, &o.conn, "node "+o.cfg.NodeID, log, registry); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cfg.Audit.Close()) }()
	cfg.PaceCollector = true
	n, err := node.New(cfg)
	if errors.Is(err, tlsfiles.ErrSettings) {
		return usage.Errorf(cmd, "%w", err)
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.Close()) }()
	writes := &writable.Cached{Check: func(ctx context.Context) error { return writable.Shard(ctx, cli, cfg.Cluster, cfg.Shard) }}
	m, err := o.metrics.Start(ctx, registry, func() error { return node.CheckReady(n) },
		metricsserver.Route{Pattern: "GET /writable", Handler: writes, Health: true})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.Close()) }()
	err = n.Run(ctx)
	if errors.Is(err, snapshot.ErrDataLeft) {
		err = fmt.Errorf("%w.\nIf etcd lost its data, run `redoubt recover --all` (see `redoubt recover --help`); otherwise check --etcd and --cluster.\nNothing has been changed", err)
	}
	return exit.IgnoreCanceled(ctx, describe.OwnerError(err))
}
