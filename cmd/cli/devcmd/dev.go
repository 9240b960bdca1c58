package devcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/cmd/cli/componentcmd"
	"github.com/redoubtdb/redoubt/cmd/cli/describe"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/snapshot"
)

const devLong = `Runs all of Redoubt in one process, with no configuration: etcd, an S3 endpoint, a
primary and its replicas. The nodes replicate only through etcd and S3, as they do in
production. All data is in one directory. It is ready once it prints its addresses.

Connect applications to the primary port (--primary-port, by default 6400), which
follows the primary through failovers. A node's own port answers writes with READONLY
while that node is a replica.

It includes a control plane with one host in each of three zones. "redoubt cluster",
"redoubt user" and similar commands find it through the directory; Terraform uses the
settings that dev prints. The nodes of further clusters are separate processes on
127.0.0.1 (--node-ports). They stop with dev and restart with the next dev on the same
directory. If dev is killed, they keep running, unusable, until the next dev stops them.

Ctrl-C shuts down cleanly, and kill -9 loses no acknowledged write. Start it again with
the same --dir to get your data back. Deleting the directory deletes the data.

etcd listens on a socket that other accounts on this machine cannot reach. To use
etcdctl or add a node, use the unix:// URL that dev prints.

If etcd/ in the directory is lost but s3/ is intact, --recover rebuilds the first
cluster up to the last sealed segment ("redoubt recover" does this for other clusters).
--import initializes a new directory from a redis-server's dump.rdb, appendonlydir or
data directory.

--from copies a running Redis or Valkey into a new directory and replicates its writes.
Meanwhile dev serves reads and refuses writes. With --switch it then pauses writes on
the source, applies the remaining ones, compares the data, and starts accepting writes.
After a restart it resumes where it stopped; after the switch, --from has no effect.

--config applies the settings and users of a redis.conf to the first cluster, and gives
its requirepass to --from. Pass it at every start. Flags override the file: while that
Redis is running on this machine, choose another --port.

--from-dir initializes a new directory from the first cluster of another one, in its
current state or at the point in time given by --at. The other dev may be running and
is not changed. So that both can run, ports that you do not give are chosen at random,
and there is no control plane without --api-port. A sharded source is copied at one
moment across all shards. The copy is standalone unless you pass --shards. An encrypted
source needs its key in --encryption-key, which then encrypts the copy too.

--standby-of makes a new directory the standby region of a running dev, whose password
and encryption key it takes. Pass the same --config, if any. Ports are chosen as with
--from-dir. Both directories remember the pair; see "redoubt switchover".

If --import, --from, --from-dir or --standby-of fails, fix the cause and repeat the
command. If the attempt has created the directory, dev refuses to start there without
that flag until the data is loaded.

--encryption-key encrypts the log and the snapshots, the control plane's private keys,
and new clusters that name no other key. Pass it at every start, also with --recover and
--from-dir. While dev runs, other commands find it through --dir. With
--encrypt-snapshots=false, the first cluster's snapshots are plain RDB files (further
clusters have their own such setting). A key that you add to an existing directory
encrypts from the first write. Older data stays readable, and dev prints how to delete
it. In a pair, add the key to the standby first.

--shards or --cluster-enabled starts in cluster mode. --port then reaches some node, as
the address for cluster clients, and the nodes take the next free ports. Each node is a
process, which dev restarts if you kill it. "redoubt reshard" changes the number of
shards, and the directory remembers it. With --import or --from-dir, the data is divided
among the shards. --cluster-port instead serves cluster clients alongside standalone
ones, from one shard.

--tls serves TLS in addition to the plain ports. Certificates are issued by a CA that
dev creates in tls/ in the directory. Clients must trust tls/ca.crt, and need no
certificate of their own.

` + exit.Help

const devExample = `  redoubt dev
  redoubt dev --dir /tmp/try --port 7000 --replicas 2 --s3-port 9100
  redoubt dev --shards 3
  redoubt dev --dir /tmp/copy --import dump.rdb
  redoubt dev --dir /tmp/split --shards 3 --import a.rdb,b.rdb
  redoubt dev --config redis.conf --port 7000 --from redis://127.0.0.1:6379 --switch
  redoubt dev --dir ./restored --port 7000 --from-dir ./redoubt-data --at -10m
  redoubt dev --dir ./standby --port 7000 --standby-of ./redoubt-data
  redoubt dev --encryption-key file:$HOME/redoubt.key
  redoubt dev --tls --tls-port 7443
  redoubt dev --replicas 2 --primary-port 7000 --reader-port 7001
  redoubt dev --segment-age 1s --log-level info`

// slowStart is how long startup may take before a message is printed.
const slowStart = 3 * time.Second

// options are the values of the flags of `redoubt dev` that are settings.
type options struct {
	cfg                 dev.Config
	snapshots           componentcmd.SnapshotOptions
	nodePorts           string
	logLevel, logFormat string
}

// fields says where the value of each of those flags is stored.
func (o *options) fields() config.Fields {
	return config.Join(o.cfg.Fields(), o.snapshots.Fields(),
		config.Fields{"node-ports": &o.nodePorts, "log-level": &o.logLevel, "log-format": &o.logFormat})
}

// New returns `redoubt dev`.
func New() *cobra.Command {
	var o options
	c := &o.cfg
	cmd := &cobra.Command{
		Use: "dev", Short: "Run all of Redoubt in one process on this machine",
		Long: devLong, Example: devExample, Args: usage.NoArgs,
	}
	f := cmd.Flags()
	f.SortFlags = false
	fields := o.fields()
	for _, s := range config.DevFlags() {
		flags.AddSetting(f, s, fields)
	}
	f.BoolVar(&c.Settings.ClusterEnabled, "cluster-enabled", false, "serve the Redis Cluster protocol on --port and the following ports")
	f.IntVar(&c.Shards, "shards", 0, "number of shards of a new directory; implies --cluster-enabled (default: one)")
	f.IntVar(&c.ClusterPort, "cluster-port", 0, "port for cluster clients of the first node, alongside --port; replicas use the following ports; 0 disables it")
	f.BoolVar(&c.Recover, "recover", false, "rebuild the data from s3/ after etcd/ was lost")
	f.StringVar(&c.From.Dir, "from-dir", "", "initialize a new directory from the directory of another dev")
	flags.AddAt(cmd, &c.From.At, &c.From.UpTo)
	f.StringSliceVar(&c.Import, "import", nil, "initialize a new directory from RDB or append-only files")
	f.StringVar(&c.Pair.StandbyOf, "standby-of", "", "run as the standby region of the dev in this directory, or of the cluster in s3://bucket/prefix")
	f.StringVar(&c.Pair.MirrorTo, "mirror-to", "", "copy the first cluster to s3://bucket/prefix, which may be a standby's")
	f.StringVar(&c.Pair.Endpoint, "peer-endpoint", "", "URL of the other region's S3 endpoint")
	f.StringVar(&c.Pair.Credentials, "peer-credentials", "", "AWS credentials file, or key file of Google or Azure, for the other region's bucket")
	follow := addFollowFlags(cmd)
	f.BoolVar(&c.SkipUnsupported, "skip-unsupported", false, "with --import or --from: skip unsupported data, such as module values")
	f.BoolVar(&c.SkipUnsupportedIndexes, "skip-unsupported-indexes", false, "with --import or --from: skip and list search indexes that cannot be imported, but no keys")
	f.BoolVar(&c.AllowIncomplete, "allow-incomplete", false, "with --import: import the files even if they hold only some shards of a cluster")
	f.DurationVar(&c.ManagedLeaseTTL, "managed-lease-ttl", 0, "--lease-ttl for the clusters that the control plane creates")
	f.Lookup("managed-lease-ttl").Hidden = true // for tests
	confFile := f.String(flags.Config, "", "redis.conf with the settings and users of the first cluster")
	explainConf := f.Bool("explain-config", false, "show how each line of --config is handled, then exit")
	// The variable by which the other commands find the directory. No others: a
	// Kubernetes service called redoubt sets REDOUBT_PORT to something else.
	src := flags.SourcesOf("dir")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := src.FillFromEnv(cmd); err != nil {
			return err
		}
		log, level, err := output.NewLoggerWithLevel(cmd.ErrOrStderr(), o.logLevel, o.logFormat)
		if err != nil {
			return usage.Errorf(cmd, "%w", err)
		}
		c.Logger, c.LogLevel, c.LogFlags = log, level, []string{"--log-level", o.logLevel, "--log-format", o.logFormat}
		if c.Shards == 0 && f.Changed("shards") {
			return usage.Errorf(cmd, "--shards must be at least 1")
		}
		if c.Settings.Databases < 1 {
			return usage.Errorf(cmd, "--%s must be at least 1", flags.Databases)
		}
		conf, password, err := componentcmd.ReadDevConfig(cmd, *confFile, c)
		if *explainConf {
			return conf.Explain(cmd.OutOrStdout(), err)
		}
		if err = cmp.Or(err, follow.check(cmd, c, password)); err != nil {
			return err
		}
		conf.Log(log)
		if c.Second() {
			for name, port := range map[string]*int{"port": &c.Port, "tls-port": &c.TLSPort, "s3-port": &c.S3Port, "api-port": &c.APIPort} {
				if !f.Changed(name) {
					*port = 0 // the default is the other dev's
				}
			}
		} else if !f.Changed("port") && strconv.Itoa(c.Port) == f.Lookup("port").DefValue {
			c.PrimaryPort = defaultPort(f, "primary-port", c.PrimaryPort, c.Bind, 6400)
			c.ReaderPort = defaultPort(f, "reader-port", c.ReaderPort, c.Bind, 6401)
			c.Defaulted = slices.DeleteFunc([]string{"primary-port", "reader-port"}, f.Changed)
		}
		c.PlainSnapshots = f.Changed("encrypt-snapshots") && !c.EncryptSnapshots
		c.Metrics, c.Control = c.MetricsPort != 0, c.APIPort != 0
		if c.FirstNodePort, c.LastNodePort, err = flags.PortRange(o.nodePorts); err != nil {
			return usage.Errorf(cmd, "--node-ports: %w", err)
		}
		if c.Program, err = os.Executable(); err != nil {
			return fmt.Errorf("find this program: %w", err)
		}
		if c.Snapshots, err = o.snapshots.Config(); err != nil {
			return err
		}
		return runDev(cmd, *c, follow)
	}
	return cmd
}

// defaultPort returns the flag's value if it was given, or else port if that is free. Another dev could otherwise
// share the port silently.
func defaultPort(set *pflag.FlagSet, name string, given int, bind string, port int) int {
	if set.Changed(name) {
		return given
	}
	ln, err := net.Listen("tcp", net.JoinHostPort(bind, strconv.Itoa(port)))
	if err != nil || ln.Close() != nil {
		return 0
	}
	return port
}

func runDev(cmd *cobra.Command, c dev.Config, follow *followOptions) error {
	ctx, out := cmd.Context(), cmd.OutOrStdout()
	began := time.Now()
	done := func() {}
	if c.From.Dir != "" || len(c.Import) > 0 {
		p := output.NewProgress(cmd.ErrOrStderr(), "starting")
		c.Progress, done = p.Snapshot, p.Done
	}
	slow := time.AfterFunc(slowStart, func() {
		if c.Progress == nil || !output.IsTerminal(cmd.ErrOrStderr()) {
			fmt.Fprintf(cmd.ErrOrStderr(), "redoubt: still starting: reading the data of %s\n", cmp.Or(c.From.Dir, c.Pair.StandbyOf, c.Dir))
		}
	})
	d, err := dev.Start(ctx, c)
	slow.Stop()
	done()
	if err != nil {
		return ExplainStartError(ctx, err, c.Dir)
	}
	if r := d.Recovered(); r != nil {
		fmt.Fprintln(out, describe.Recoveries(r, false))
	}
	if in := d.Imported(); in != nil {
		describe.Import(out, in, time.Since(began))
	}
	printWelcome(out, d, c, time.Since(began))
	g, running := errgroup.WithContext(ctx)
	g.Go(func() error { return follow.run(running, cmd, d) })
	g.Go(func() error {
		select {
		case <-running.Done():
			return nil
		case <-d.Failed():
			return d.Err()
		}
	})
	if err = g.Wait(); err == nil {
		fmt.Fprintln(cmd.ErrOrStderr(), "redoubt: stopping")
	}
	return errors.Join(err, d.Close())
}

// ExplainStartError adds advice to an error of dev.Start for the data directory dir.
func ExplainStartError(ctx context.Context, err error, dir string) error {
	if errors.Is(err, snapshot.ErrDataLeft) {
		return fmt.Errorf("%w.\nThe log head in %s is gone. To rebuild the data from the objects in %s, up to the\nlast sealed segment, start with --recover. To start empty, remove the directory",
			err, filepath.Join(dir, "etcd"), filepath.Join(dir, "s3"))
	}
	if errors.Is(err, snapshot.ErrOtherHistory) {
		return fmt.Errorf("%w.\nHere that is %s. If you have no other copy, start with --recover: the data continues from the end of\n%s, and the diverged entries in %s are set aside",
			err, filepath.Join(dir, "etcd"), filepath.Join(dir, "s3"), filepath.Join(dir, "etcd"))
	}
	if errors.Is(err, recovery.ErrKnown) {
		return fmt.Errorf("%w.\nThe directory %s has data: start without --import, --from-dir and --recover, or choose another with --dir", err, dir)
	}
	if errors.Is(err, syscall.ENOSPC) {
		return fmt.Errorf("%w.\nThe disk of %s is full. Free some space and start again; no acknowledged write is lost", err, dir)
	}
	return exit.IgnoreCanceled(ctx, err)
}
