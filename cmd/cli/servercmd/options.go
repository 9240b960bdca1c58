package servercmd

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
	"github.com/redoubtdb/redoubt/server"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/setup"
)

// minQuota holds a few of the largest log entries.
const minQuota = 16 << 20

const badAddress = "--endpoint-address must be a host name or IP address without a port, such as db.example.com, not %q"

// options are the flags of `redoubt server`.
type options struct {
	setup.Request         // complete after check
	dir                   func() (home.Dir, error)
	token                 string
	conn                  connect.Options
	foreground, stopNodes bool
	logLevel, logFormat   string
}

// addDir adds --dir, which does not come from REDOUBT_DIR: that names the directory of a dev.
func addDir(cmd *cobra.Command) func() (home.Dir, error) {
	given := cmd.Flags().String("dir", "", "the server's directory (default: $"+home.Env+", or "+string(home.Default)+")")
	return func() (home.Dir, error) {
		path, err := filepath.Abs(cmp.Or(*given, string(home.Find())))
		return home.Dir(path), err
	}
}

// bind adds all flags of `redoubt server` to cmd.
func (o *options) bind(cmd *cobra.Command) *flags.Sources {
	o.addFlags(cmd.Flags())
	src := flags.NewSources(cmd.Flags())
	src.Shared = slices.Concat(home.NodeOptions, home.AuditOptions, home.ControlOptions, []string{"mirror-store", home.MovesSetting})
	o.dir = addDir(cmd)
	return src
}

// load completes the flags from the environment and the file, and checks them.
func (o *options) load(cmd *cobra.Command, src *flags.Sources) (*slog.Logger, error) {
	if err := cmp.Or(src.Fill(cmd), o.conn.Check(cmd)); err != nil {
		return nil, err
	}
	log, err := output.NewLogger(cmd.ErrOrStderr(), o.logLevel, o.logFormat)
	if err = cmp.Or(err, o.check()); err != nil {
		return nil, usage.Errorf(cmd, "%w", err)
	}
	return log, nil
}

// config returns the part of the configuration that the flags of the server's children depend on.
func (o *options) config(dir home.Dir, state home.State) server.Config {
	return server.Config{Dir: dir, LogLevel: o.logLevel, LogFormat: o.logFormat, PeerStores: peerStores(state.Settings.ControlConfig), Own: o.ownSettings(state.Settings)}
}

func (o *options) addFlags(set *pflag.FlagSet) {
	set.SortFlags = false
	set.BoolVar(&o.Init, "init", false, "start a new installation on this machine")
	set.BoolVar(&o.Rebuild, "rebuild", false, "with --init: rebuild the installation in --store after all of its servers were lost")
	set.StringVar(&o.Join, "join", "", "join the installation of the server at this host or host:port")
	set.StringVar(&o.token, "token", "", "join token (rdj_...)")
	set.BoolVar(&o.IgnoreClock, "ignore-clock", false, "with --init or --join: continue although this machine's clock differs from the bucket's or the other server's")
	set.BoolVar(&o.QuickStoreCheck, "quick-store-check", false, "with --init: run only the checks of \"store check --quick\"")
	set.Lookup("quick-store-check").Hidden = true // for tests
	flags.AddSettings(set, o.conn.Fields(), "store", "store-endpoint", "store-path-style", "store-ca", "store-encryption", "store-kms-key", "region")
	set.StringVar(&o.Key, "encryption-key", "", "with --init: the master key, as awskms:ARN or file:PATH (default: a new key file)")
	set.StringVar(&o.Shared.EndpointAddress, "endpoint-address", "", "DNS name, floating IP or load balancer in front of all servers, through which clients reach clusters and the API (default: the address of one server)")
	set.StringVar(&o.Self.Name, "name", "", "unique name of this server (default: the host name)")
	set.StringVar(&o.Self.Address, "address", "", "IP address at which clients and other servers reach this one (default: detected)")
	set.StringVar(&o.Self.AZ, "az", "", "availability zone of this server (default: its name)")
	set.Var(&o.Settings.Memory, "memory", "total memory for the nodes on this server (default: three quarters of its memory, or in a new installation about 95% of what remains after 4GiB, if that is more)")
	set.StringVar(&o.Settings.Ports, "ports", "", "port range for nodes and endpoints (default 6379-6479)")
	set.IntVar(&o.Settings.APIPort, "api-port", 0, fmt.Sprintf("port of the API and the web console (default %d)", setup.DefaultAPIPort))
	set.IntVar(&o.Self.EtcdPort, "etcd-port", 0, fmt.Sprintf("first of three ports between servers: etcd's clients, etcd's peers, and joins (default %d)", setup.DefaultEtcdPort))
	set.Var(&o.Settings.EtcdQuota, "etcd-quota", "size limit of etcd's database (default 8GiB)")
	set.StringVar(&o.Settings.MetricsListen, "metrics-listen", "", "address for /metrics and /healthz of the agent and its nodes, or off; the control plane and the server use the next two ports (default "+setup.DefaultMetrics+")")
	set.StringVar(&o.Settings.MetricsTokenFile, "metrics-token-file", "", "file with the bearer token that other machines need for /metrics")
	set.StringVar(&o.Settings.AgentConfig, "agent-config", "", "YAML file with further settings of redoubt agent, such as node-config")
	set.StringVar(&o.Settings.ControlConfig, "control-config", "", "YAML file with further settings of redoubt control, such as oidc-file")
	set.BoolVar(&o.foreground, "foreground", false, "run in this process instead of starting the systemd unit")
	set.BoolVar(&o.stopNodes, "stop-nodes-on-exit", false, "also stop the nodes and the relay when the server exits")
	set.StringVar(&o.logLevel, "log-level", "info", "log level: debug, info, warn or error")
	set.StringVar(&o.logFormat, "log-format", "text", "log format: text or json")
	set.String(flags.Config, "", "YAML configuration file whose keys are flag names")
}

func (o *options) check() (err error) {
	s := &o.Settings
	switch metrics, _, _ := setup.MetricsAddresses(s.MetricsListen); {
	case o.Init && o.Join != "":
		return errors.New("use --init on the first machine and --join on the others, not both")
	case o.Rebuild && !o.Init:
		return errors.New("--rebuild goes with --init")
	case o.Init && o.conn.Store == "":
		return errors.New("--init needs --store, such as s3://bucket/prod")
	case o.Join != "" && o.token == "":
		return errors.New("--join needs --token: `redoubt server token` on a server prints the whole command")
	case s.APIPort < 0 || s.APIPort > 65535:
		return fmt.Errorf("--api-port must be between 1 and 65535, not %d", s.APIPort)
	case s.EtcdQuota != 0 && s.EtcdQuota < minQuota:
		return fmt.Errorf("--etcd-quota must be at least %v", bytesize.Size(minQuota))
	case metrics == "" && s.MetricsListen != "" && s.MetricsListen != setup.MetricsOff:
		return fmt.Errorf("--metrics-listen must be host:port, [IPv6]:port, :port or off, not %q", s.MetricsListen)
	}
	o.Self.Address, o.Shared.EndpointAddress = plainAddress(o.Self.Address), plainAddress(o.Shared.EndpointAddress)
	if name := o.Shared.EndpointAddress; strings.ContainsAny(name, "/ :") && net.ParseIP(name) == nil {
		return fmt.Errorf(badAddress, name)
	}
	if _, _, err := flags.PortRange(s.Ports); err != nil && s.Ports != "" {
		return fmt.Errorf("--ports: %w", err)
	}
	if o.Join != "" {
		o.Join = joinAddress(o.Join)
		if o.Token, err = roster.ParseToken(o.token); err != nil {
			return err
		}
	}
	for _, path := range []*string{&s.MetricsTokenFile, &s.AgentConfig, &s.ControlConfig} {
		if *path == "" || *path == setup.NoFile {
			continue
		}
		if *path, err = filepath.Abs(*path); err == nil {
			_, err = os.Stat(*path)
		}
		if err != nil {
			return err
		}
	}
	return o.readStore()
}

func (o *options) readStore() error {
	s, c := &o.Shared, &o.conn
	s.Store, s.StoreEndpoint, s.StorePathStyle, s.Region = strings.TrimRight(c.Store, "/"), c.Endpoint, c.PathStyle, c.Region
	s.StoreEncryption, s.StoreKMSKey = c.Encryption, c.KMSKey
	if file := c.StoreTLS().CAFile; file != "" {
		ca, err := textfile.ReadPEM(file)
		if err != nil {
			return fmt.Errorf("--store-ca: %w", err)
		}
		s.StoreCA = string(ca)
	}
	return nil
}

// plainAddress removes the brackets that an IPv6 address has in a URL. Any other text stays as it is.
func plainAddress(text string) string {
	inner := strings.TrimSuffix(strings.TrimPrefix(text, "["), "]")
	if text == "["+inner+"]" && net.ParseIP(inner) != nil {
		return inner
	}
	return text
}

// joinAddress turns a host, host:port or URL into host:port.
func joinAddress(text string) string {
	text = strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(text), "https://"), "/")
	if _, _, err := net.SplitHostPort(text); err == nil {
		return text
	}
	return net.JoinHostPort(strings.Trim(text, "[]"), strconv.Itoa(setup.DefaultJoinPort))
}
