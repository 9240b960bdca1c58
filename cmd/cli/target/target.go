package target

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/auditlog"
	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/controlapi"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/internal/sys/child"
	"github.com/redoubtdb/redoubt/server/home"
)

// Help ends the help of every command that has a target.
const Help = `The command connects to a running "redoubt dev", found by its directory (--dir), or to
the cluster given by --cluster, --etcd and --store. You can also set these flags in the
environment (REDOUBT_CLUSTER, REDOUBT_ETCD, ...) or in the --config file, which can be a
node's. AWS credentials come from the standard AWS credential chain. On a machine of
"redoubt server", --cluster is enough.`

// ErrNoCluster means that a command on a server names no cluster.
var ErrNoCluster = errors.New("specify the cluster with --cluster; `redoubt cluster ls` lists them")

// Target says which shard of which cluster a command works on.
type Target struct {
	Dir               string
	Shard             int
	Conn              connect.Options
	Audit             auditlog.Options
	NoCluster         bool // the command works on all clusters
	OrInstallation    bool // on a server, it sets NoCluster if neither a cluster nor a running dev is selected
	NoEtcd            bool // the command does without etcd
	EtcdOptional      bool // it does so if etcd is unavailable
	NoStore           bool // the command does without object storage
	ReportsEtcdOutage bool // the command reports an unavailable additional etcd itself
	OnServer          bool // the connection is that of this machine's server
	DevPID            int  // of the dev that is worked on; 0: a real cluster
	Sources           *flags.Sources
	Log               *slog.Logger

	Encryption connect.Encryption
	Master     *masterkey.Keys

	apiFlags *controlapi.Options // nil: the command cannot go through the control plane
	API      *apiclient.Client   // nil: it does not

	// Prepare runs once the flags have their values, before the route is chosen. It may be nil.
	Prepare func(*cobra.Command) error

	verb       *Verb // nil: the command is none
	need       Need
	foreignAPI bool // see situation

	keyAdvice string // see connect.Options.UseServerKey
}

// AddFlags gives a command the flags that choose its target, and the reading
// of the environment and the configuration file before it runs.
func AddFlags(cmd *cobra.Command) *Target { return addFlags(cmd, nil) }

// addFlags is AddFlags with more connection flags, which may be nil.
func addFlags(cmd *cobra.Command, more *pflag.FlagSet) *Target {
	t := &Target{Log: slog.New(slog.DiscardHandler)}
	set := pflag.NewFlagSet("target", pflag.ContinueOnError)
	set.StringVar(&t.Dir, "dir", flags.DefaultDir, "data directory of a running redoubt dev")
	set.IntVar(&t.Shard, "shard", 0, "shard number")
	set.String(flags.Config, "", "YAML configuration file whose keys are flag names")
	t.Conn.AddFlags(set)
	t.Encryption.AddFlags(set)
	t.Audit.AddDirectFlags(cmd, set)
	set.AddFlagSet(more)
	t.Sources = flags.NewSources(set, flags.NodeNames()...)
	usage.SeparateFlags(cmd, set, "Cluster connection flags:")
	cmd.Flags().AddFlagSet(set)
	cmd.Long = strings.TrimSpace(cmd.Long) + "\n\n" + Help
	cmd.PreRunE = func(cmd *cobra.Command, args []string) (err error) {
		if err := t.Sources.Fill(cmd); err != nil {
			return err
		}
		if t.Prepare != nil {
			if err := t.Prepare(cmd); err != nil {
				return err
			}
		}
		if err := t.Route(cmd, args); err != nil || t.API != nil {
			return err
		}
		if err := t.Resolve(cmd); err != nil {
			return err
		}
		// A parent process takes all of its child's stderr for the error message.
		if _, isChild := os.LookupEnv(child.FenceEnv); !isChild {
			t.Conn.OnRetry = output.StoreNotice(cmd.ErrOrStderr())
		}
		if t.Master, err = t.Encryption.Open(cmd); errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%w\nTo run a command that needs no key, such as `snapshot create --from-node`, add --encryption-key= --encrypt-snapshots=false", err)
		}
		t.Conn.ShareKey(t.Master)
		return err
	}
	return t
}

// Resolve fills in the connection to a running dev, unless a cluster is named.
func (t *Target) Resolve(cmd *cobra.Command) error {
	if t.Shard < 0 || t.Shard > 9999 {
		return usage.Errorf(cmd, "--shard must be between 0 and 9999, not %d", t.Shard)
	}
	if t.Conn.Cluster != "" || t.NoCluster {
		var err error
		if t.OnServer, err = connect.UseServer(cmd, t.Sources); err != nil {
			return err
		}
	}
	if err := t.Conn.Check(cmd); err != nil {
		return err
	}
	useDir, err := chooseTarget(t.Sources.From)
	if err != nil {
		return usage.Errorf(cmd, "%w", err)
	}
	if !useDir {
		missing := slices.DeleteFunc(t.Conn.Missing(!t.NoEtcd && !t.EtcdOptional, !t.NoStore), func(flag string) bool { return t.NoCluster && flag == "--cluster" })
		if len(missing) > 0 {
			return usage.Errorf(cmd, "connecting to a cluster also requires %s", strings.Join(missing, ", ")+t.serverHint())
		}
		if !t.NoStore && !t.OnServer && len(t.Conn.Etcd) == 0 { // another etcd is another installation
			t.keyAdvice = t.Conn.UseServerKey()
		}
		return nil
	}
	e, err := dev.ReadEndpoints(t.Dir)
	if errors.Is(err, dev.ErrNotRunning) {
		if home.Find().IsServer() && t.Sources.From["dir"] == flags.FromDefault {
			if t.OrInstallation && !t.NoCluster {
				t.NoCluster = true
				return t.Resolve(cmd)
			}
			return usage.Errorf(cmd, "%w", ErrNoCluster)
		}
		return fmt.Errorf("%w.\nStart it with `redoubt dev --dir %s`, point --dir at one that is running,\nor connect to a cluster with --cluster, --etcd and --store%s", err, t.Dir,
			cmp.Or(t.serverHint(), ".\nFor an installation of `redoubt server`, run this command on one of its servers"))
	}
	if err != nil {
		return err
	}
	t.DevPID = e.PID
	if t.Sources.From["encryption-key"] == flags.FromDefault {
		t.Encryption.Specs = e.EncryptionKey
	}
	if t.Sources.From["encrypt-snapshots"] == flags.FromDefault {
		t.Encryption.Snapshots = e.EncryptSnapshots
	}
	s := e.StoreConfig()
	t.Conn = connect.Options{
		Cluster: e.Cluster, Etcd: e.Etcd, Store: s.URL, Endpoint: s.Endpoint, Region: s.Region,
		PathStyle: s.PathStyle, AccessKey: s.AccessKey, SecretKey: s.SecretKey,
	}
	return nil
}

// serverHint continues an error for a user who has set up the API on a workstation, and runs a command that cannot use it.
func (t *Target) serverHint() string {
	if t.apiFlags != nil || os.Getenv("REDOUBT_API") == "" {
		return ""
	}
	hint := ".\nThis command does not use REDOUBT_API. For an installation, run it as root on one of the servers"
	if t.OrInstallation {
		hint += ".\nFrom here, `redoubt cluster ls` and the web console show the health"
	}
	return hint
}

// chooseTarget decides whether the directory of a dev or a cluster is meant:
// what is given closer to the command line wins.
func chooseTarget(from map[string]flags.Source) (useDir bool, err error) {
	cluster := max(from["cluster"], from["etcd"], from["store"])
	switch dir := from["dir"]; {
	case cluster == flags.FromDefault || dir > cluster:
		return true, nil
	case dir == cluster:
		return false, errors.New("--dir selects a redoubt dev, while --cluster, --etcd and --store select a cluster: use one or the other")
	}
	return false, nil
}
