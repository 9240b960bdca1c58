package etcdcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/auditlog"
	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/controlapi"
	"github.com/redoubtdb/redoubt/cmd/cli/controlcmd"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/control/etcdregistry"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/server/home"
)

const etcdTargetHelp = `With --etcd, the command works directly on the main etcd and needs no control plane. If
etcd requires authentication, use the control plane's certificate. Otherwise the command
goes through the control plane at --api, with an admin token. You can also set these flags
in the environment or in the --config file, which can be a node's or the control plane's.
Without any of them, it uses a running "redoubt dev", found by its directory (--dir).`

// directTimeout bounds a command that works directly on etcd.
const directTimeout = 30 * time.Second

// etcdRegistry is the API's client, or an etcdregistry.Registry.
type etcdRegistry interface {
	EtcdClusters(context.Context) ([]wire.EtcdCluster, error)
	RegisterEtcd(ctx context.Context, name string, endpoints []string) (*wire.EtcdCluster, error)
	DrainEtcd(ctx context.Context, name string, drain bool) (*wire.EtcdCluster, error)
	RemoveEtcd(ctx context.Context, name string) error
}

// etcdTarget says how the registry of etcd clusters is reached.
type etcdTarget struct {
	api   *controlapi.Options
	conn  connect.Options
	audit auditlog.Options
}

// etcdCommand completes a subcommand of `redoubt etcd`. run writes its result as text, and returns it for --json.
func etcdCommand(cmd *cobra.Command, run func(ctx context.Context, r etcdRegistry, args []string, text io.Writer) (any, error)) *cobra.Command {
	asJSON := output.AddJSONFlag(cmd)
	var t etcdTarget
	t.addFlags(cmd)
	cmd.Long += "\n\n" + exit.Help + "\n\n" + etcdTargetHelp
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return t.use(cmd, func(ctx context.Context, r etcdRegistry) error {
			text := cmd.OutOrStdout()
			if *asJSON {
				text = io.Discard
			}
			result, err := run(ctx, r, args, text)
			if err != nil || !*asJSON {
				return err
			}
			return output.JSON(cmd.OutOrStdout(), result)
		})
	}
	return cmd
}

func (t *etcdTarget) addFlags(cmd *cobra.Command) {
	var set *pflag.FlagSet
	t.api, set = controlapi.LoginFlags()
	set.StringVar(&t.api.Dir, "dir", flags.DefaultDir, "data directory of a running redoubt dev")
	set.String(flags.Config, "", "YAML configuration file whose keys are flag names")
	if auditlog.ChangesData(cmd) {
		t.conn.AddBackendFlags(set) // those of the store are for the audit log
	} else {
		t.conn.AddEtcdFlags(set)
	}
	t.audit.AddDirectFlags(cmd, set)
	t.api.Sources = flags.NewSources(set, append(controlcmd.FlagNames(), flags.NodeNames()...)...)
	usage.SeparateFlags(cmd, set, "Connection flags:")
	cmd.Flags().AddFlagSet(set)
}

// use opens the registry for work. Of --etcd, a token and --dir, what is given closer to the command line wins.
func (t *etcdTarget) use(cmd *cobra.Command, work func(context.Context, etcdRegistry) error) error {
	if err := t.api.Sources.Fill(cmd); err != nil {
		return err
	}
	from := t.api.Sources.From
	other := max(controlapi.LoginSource(from), from["dir"])
	switch {
	case from["etcd"] == flags.FromFlag && other == flags.FromFlag:
		return usage.Errorf(cmd, "--etcd bypasses the control plane, while --api, --token and --dir select one: use one or the other")
	case from["etcd"] != flags.FromDefault && from["etcd"] >= other:
		return t.direct(cmd, work)
	case other == flags.FromDefault:
		if _, err := dev.ReadEndpoints(t.api.Dir); errors.Is(err, dev.ErrNotRunning) && !home.Find().IsServer() {
			return usage.Errorf(cmd, "give the main etcd with --etcd, or an admin token for the control plane with REDOUBT_TOKEN")
		}
	}
	c, err := t.api.Open(cmd)
	if err != nil {
		return err
	}
	defer c.Close()
	return controlapi.Explain(work(cmd.Context(), c))
}

func (t *etcdTarget) direct(cmd *cobra.Command, work func(context.Context, etcdRegistry) error) (err error) {
	if err := t.conn.Check(cmd); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), directTimeout)
	defer cancel()
	main, err := t.conn.DialEtcd(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, connect.CloseEtcd(main)) }()
	if _, err := admin.ProbeEtcd(ctx, main, etcdset.Main, etcdkeys.Etcds); err != nil {
		return fmt.Errorf("etcd at %s: %w%s", strings.Join(t.conn.EtcdURLs(), ", "), err, t.conn.PlaintextHint(ctx))
	}
	return t.audit.RunDirect(cmd, &t.conn, func() error { return work(ctx, etcdregistry.Registry{Main: main}) })
}
