package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/internal/app/dev"
	"github.com/redoubtdb/redoubt/internal/app/recovery"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/node"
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
moment across all shards. The copy is standalone unless you pass --shards.

--encryption-key encrypts the log, the control plane's private keys, and the logs of new
clusters that name no other key. Pass it at every start; commands that are given the
directory find it themselves. The S3 endpoint encrypts nothing, so snapshots are plain
RDB files without --encrypt-snapshots (further clusters have their own such setting).

--shards or --cluster-enabled starts in cluster mode. --port then reaches some node, as
the address for cluster clients, and the nodes take the next free ports. Each node is a
process, which dev restarts if you kill it. "redoubt reshard" changes the number of
shards, and the directory remembers it. With --import or --from-dir, the data is divided
among the shards. --cluster-port instead serves cluster clients alongside standalone
ones, from one shard.

--tls serves TLS in addition to the plain ports. Certificates are issued by a CA that
dev creates in tls/ in the directory. Clients must trust tls/ca.crt, and need no
certificate of their own.

` + exitHelp

const devExample = `  redoubt dev
  redoubt dev --dir /tmp/try --port 7000 --replicas 2 --s3-port 9100
  redoubt dev --shards 3
  redoubt dev --dir /tmp/copy --import dump.rdb
  redoubt dev --dir /tmp/split --shards 3 --import a.rdb,b.rdb
  redoubt dev --config redis.conf --port 7000 --from redis://127.0.0.1:6379 --switch
  redoubt dev --dir ./restored --port 7000 --from-dir ./redoubt-data --at -10m
  redoubt dev --encryption-key file:$HOME/redoubt.key --encrypt-snapshots
  redoubt dev --tls --tls-port 7443
  redoubt dev --replicas 2 --primary-port 7000 --reader-port 7001
  redoubt dev --segment-age 1s --log-level info`

// slowStart is when a start that takes long is worth a word.
const slowStart = 3 * time.Second

// devOptions are the values of the flags of `redoubt dev` that are settings.
type devOptions struct {
	cfg                 dev.Config
	snapshots           snapshotOptions
	nodePorts           string
	logLevel, logFormat string
}

// fields says where the value of each of those flags is stored.
func (o *devOptions) fields() config.Fields {
	return config.Join(o.cfg.Fields(), o.snapshots.fields(),
		config.Fields{"node-ports": &o.nodePorts, "log-level": &o.logLevel, "log-format": &o.logFormat})
}

func newDev() *cobra.Command {
	var o devOptions
	c := &o.cfg
	cmd := &cobra.Command{
		Use: "dev", Short: "Run all of Redoubt in one process on this machine",
		Long: devLong, Example: devExample, Args: noArgs,
	}
	f := cmd.Flags()
	f.SortFlags = false
	fields := o.fields()
	for _, s := range config.DevFlags() {
		addSettingFlag(f, s, fields)
	}
	f.BoolVar(&c.Settings.ClusterEnabled, "cluster-enabled", false, "serve the Redis Cluster protocol on --port and the following ports")
	f.IntVar(&c.Shards, "shards", 0, "number of shards of a new directory; implies --cluster-enabled (default: one)")
	f.IntVar(&c.ClusterPort, "cluster-port", 0, "port for cluster clients of the first node, alongside --port; replicas use the following ports; 0 disables it")
	f.BoolVar(&c.Recover, "recover", false, "rebuild the data from s3/ after etcd/ was lost")
	f.StringVar(&c.From.Dir, "from-dir", "", "initialize a new directory from the directory of another dev")
	addAt(cmd, &c.From.At, &c.From.UpTo)
	f.StringSliceVar(&c.Import, "import", nil, "initialize a new directory from RDB or append-only files")
	follow := addDevFollow(cmd)
	f.BoolVar(&c.SkipUnsupported, "skip-unsupported", false, "with --import or --from: skip unsupported data, such as module values")
	f.BoolVar(&c.SkipUnsupportedIndexes, "skip-unsupported-indexes", false, "with --import or --from: skip and list search indexes that cannot be imported, but no keys")
	f.DurationVar(&c.ManagedLeaseTTL, "managed-lease-ttl", 0, "--lease-ttl for the clusters that the control plane creates")
	f.Lookup("managed-lease-ttl").Hidden = true // for tests
	confFile := f.String(configFlag, "", "redis.conf with the settings and users of the first cluster")
	explainConf := f.Bool("explain-config", false, "show how each line of --config is handled, then exit")
	// The variable by which the other commands find the directory. No others: a
	// Kubernetes service called redoubt sets REDOUBT_PORT to something else.
	src := sourcesOf("dir")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := src.fillFromEnv(cmd); err != nil {
			return err
		}
		log, level, err := newLoggerWithLevel(cmd.ErrOrStderr(), o.logLevel, o.logFormat)
		if err != nil {
			return usagef(cmd, "%w", err)
		}
		c.Logger, c.LogLevel, c.LogFlags = log, level, []string{"--log-level", o.logLevel, "--log-format", o.logFormat}
		if c.Shards == 0 && f.Changed("shards") {
			return usagef(cmd, "--shards must be at least 1")
		}
		if c.Settings.Databases < 1 {
			return usagef(cmd, "--%s must be at least 1", databasesFlag)
		}
		conf, password, err := devRedisConf(cmd, *confFile, c)
		if *explainConf {
			return conf.explain(cmd.OutOrStdout(), err)
		}
		if err = cmp.Or(err, follow.check(cmd, c, password)); err != nil {
			return err
		}
		conf.log(log)
		if c.From.Dir != "" {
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
		c.Metrics, c.Control = c.MetricsPort != 0, c.APIPort != 0
		if c.FirstNodePort, c.LastNodePort, err = portRange(o.nodePorts); err != nil {
			return usagef(cmd, "--node-ports: %w", err)
		}
		if c.Program, err = os.Executable(); err != nil {
			return fmt.Errorf("find this program: %w", err)
		}
		if c.Snapshots, err = o.snapshots.config(); err != nil {
			return err
		}
		return runDev(cmd, *c, follow)
	}
	return cmd
}

// defaultPort is what a flag says, or else a port if nobody has it: another dev may, and would share
// it without a word.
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

func runDev(cmd *cobra.Command, c dev.Config, follow *devFollow) error {
	ctx, out := cmd.Context(), cmd.OutOrStdout()
	began := time.Now()
	done := func() {}
	if c.From.Dir != "" || len(c.Import) > 0 {
		p := newProgress(cmd.ErrOrStderr(), "starting")
		c.Progress, done = p.snapshot, p.done
	}
	slow := time.AfterFunc(slowStart, func() {
		if c.Progress == nil || !isTerminal(cmd.ErrOrStderr()) {
			fmt.Fprintf(cmd.ErrOrStderr(), "redoubt: still starting: reading the data of %s\n", cmp.Or(c.From.Dir, c.Dir))
		}
	})
	d, err := dev.Start(ctx, c)
	slow.Stop()
	done()
	if err != nil {
		return startError(ctx, err, c.Dir)
	}
	if r := d.Recovered(); r != nil {
		fmt.Fprintln(out, describeRecoveries(r))
	}
	if in := d.Imported(); in != nil {
		describeImport(out, in, time.Since(began))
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

// startError adds what to do about it.
func startError(ctx context.Context, err error, dir string) error {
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
	return ignoreCanceled(ctx, err)
}

// printWelcome says where everything is, in lines to copy. What is kept in files is named
// by them: a terminal is scrolled back in, and copied from.
func printWelcome(w io.Writer, d *dev.Dev, c dev.Config, took time.Duration) {
	e := d.Endpoints()
	fmt.Fprintf(w, "Redoubt %s is ready after %s. Data is in %s\n\n", e.Version, span(took), c.Dir)
	clustered := e.ClusterEndpoint != ""
	if clustered {
		fmt.Fprintln(w, clusterAdvice(e, c))
	} else {
		fmt.Fprintln(w, connectAdvice(e.Primary, e.PasswordFile))
	}
	var rows [][]string
	for _, n := range e.Nodes {
		role := d.Role(n.ID)
		if clustered {
			rows = append(rows, []string{"  " + role.String(), n.ID, describeAddress(n.Address, n.TLSAddress), "shard " + strconv.Itoa(n.Shard)})
			continue
		}
		rows = append(rows, []string{"  " + role.String(), n.ID, n.Address, cliCommand(n.Address, "", e.PasswordFile, role)})
		if n.ClusterAddress != "" {
			rows = append(rows, []string{"", "cluster", n.ClusterAddress, clusterCLI(n.ClusterAddress, "", e.PasswordFile)})
		}
		if n.TLSAddress != "" {
			how := "with the certificates of --config"
			if e.TLSCA != "" {
				how = cliCommand(n.TLSAddress, e.TLSCA, e.PasswordFile, role)
			}
			rows = append(rows, []string{"", "over TLS", n.TLSAddress, how})
		}
	}
	for _, shared := range [][2]string{{"  primary port", e.Primary}, {"  reader port", e.Reader}} {
		if shared[1] != "" {
			rows = append(rows, []string{shared[0], "", shared[1], cliCommand(shared[1], "", e.PasswordFile, node.RolePrimary)})
		}
	}
	for _, n := range e.Nodes {
		if n.Sentinel != "" {
			rows = append(rows, []string{"  sentinel", n.ID, n.Sentinel, cliCommand(n.Sentinel, "", "", node.RolePrimary) + " sentinel get-master-addr-by-name " + e.Cluster})
		}
	}
	rows = append(rows, []string{"  etcd", "", "private socket", e.Etcd[0]})
	rows = append(rows, []string{"  s3", "", strings.TrimPrefix(e.S3.Endpoint, "http://"), e.S3.URL()})
	if e.API != nil {
		rows = append(rows, []string{"  api", "", strings.TrimPrefix(e.API.URL, "https://"), programName() + " cluster ls" + dirFlag(c.Dir)})
		rows = append(rows, []string{"  console", "", "in a browser", e.API.URL + "/console/    (its token is in " + e.API.TokenFile + ")"})
	}
	if e.Metrics != "" {
		rows = append(rows, []string{"  metrics", "", strings.TrimSuffix(strings.TrimPrefix(e.Metrics, "http://"), "/metrics"), "curl " + e.Metrics})
	}
	_ = table(w, rows) // stdout is gone: nobody reads the rest either
	fmt.Fprintf(w, `
List what is in object storage:
  AWS_SHARED_CREDENTIALS_FILE=%s AWS_REGION=%s \
    aws --profile default --endpoint-url %s s3 ls --recursive %s/

In another terminal:
`, shellQuote(e.S3.CredentialsFile), e.S3.Region, e.S3.Endpoint, e.S3.URL())
	if clustered {
		printClusterCommands(w, e, c.Dir)
	} else {
		fmt.Fprintf(w, "  %[1]s status%[2]s\n  %[1]s snapshot create%[2]s --name first\n  %[1]s failover%[2]s\n", programName(), dirFlag(c.Dir))
	}
	if e.API != nil {
		printAPI(w, e.API, dirFlag(c.Dir))
	}
	if len(e.EncryptionKey) > 0 && !e.EncryptSnapshots {
		fmt.Fprint(w, "\nThe log is encrypted, snapshots are not: --encrypt-snapshots encrypts them.\n")
	}
	fmt.Fprint(w, "\nCtrl-C stops it; nothing that was acknowledged is lost, not even by kill -9.\n")
	if ip := net.ParseIP(c.Bind); c.RequirePass == "" && c.Settings.Directives == nil && ip != nil && !ip.IsLoopback() {
		fmt.Fprintf(w, "\nWarning: on %s only local clients are accepted while there is no password; set --requirepass.\n", c.Bind)
	}
}

// connectAdvice tells applications where to connect. primary is the address of the primary port, or "" if there is none.
func connectAdvice(primary, passwordFile string) string {
	if primary == "" {
		return "Connect to the primary below. After a failover its port answers writes with READONLY;\n" +
			"start with --primary-port for a port that follows the primary.\n"
	}
	return fmt.Sprintf("Connect applications to %s, which follows the primary through failovers:\n  %s\n",
		primary, cliCommand(primary, "", passwordFile, node.RolePrimary))
}

// printAPI says how another cluster is made.
func printAPI(w io.Writer, a *dev.API, dir string) {
	fmt.Fprintf(w, `
Make another cluster:
  %s cluster create%s shop --node-memory 256MiB --acl-name open-access --tls-enabled=false --wait

Or by Terraform, with this to paste:
provider "redoubt" {
  endpoint = %s
  ca_file  = %s
  token    = trimspace(file(%s))
}

or, where no provider block says so, with these in the environment:
  export REDOUBT_API=%s REDOUBT_API_CA=%s
  export REDOUBT_TOKEN=$(cat %s)
`, programName(), dir, hclString(a.URL), hclString(a.CAFile), hclString(a.TokenFile),
		shellQuote(a.URL), shellQuote(a.CAFile), shellQuote(a.TokenFile))
}

// hclString is a string as Terraform reads it.
func hclString(s string) string {
	return strings.NewReplacer("${", "$${", "%{", "%%{").Replace(strconv.Quote(s))
}

// programName is how to run this program once more: `go run` leaves nothing on
// the search path.
func programName() string {
	if exe, err := os.Executable(); err == nil && strings.Contains(exe, "go-build") {
		return "go run ./cmd/redoubt"
	}
	return "redoubt"
}

// cliCommand is a redis-cli command for a node, over TLS if ca names a file.
func cliCommand(addr, ca, passwordFile string, role node.Role) string {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return ""
	}
	cmd := "redis-cli -p " + port
	if host != "127.0.0.1" {
		cmd = "redis-cli -h " + host + " -p " + port
	}
	if ca != "" {
		cmd += " --tls --cacert " + shellQuote(ca)
	}
	if passwordFile != "" { // not as an argument, which everybody on the machine can see
		cmd = `REDISCLI_AUTH="$(cat ` + shellQuote(passwordFile) + `)" ` + cmd
	}
	if role != node.RolePrimary {
		cmd += "    (reads, after READONLY)"
	}
	return cmd
}

// dirFlag is the flag that names a directory, "" for the default.
func dirFlag(dir string) string {
	if filepath.Clean(dir) == filepath.Clean(defaultDir) {
		return ""
	}
	return " --dir " + shellQuote(dir)
}

// shellQuote quotes a word for a POSIX shell where it needs it.
func shellQuote(s string) string {
	plain := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("-_./:=@%+,", r)
	}
	if s != "" && strings.IndexFunc(s, func(r rune) bool { return !plain(r) }) < 0 {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
