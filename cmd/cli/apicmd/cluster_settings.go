package apicmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/controlapi"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/wire"
)

// NewSettings returns `redoubt settings`. installation reads those of this machine's installation.
func NewSettings(installation func(*cobra.Command) (wire.Settings, error)) *cobra.Command {
	cmd := &cobra.Command{
		Use: "settings [CLUSTER]", Short: "Show each effective setting and its source",
		Long: `Shows the settings of a cluster's nodes. Without a cluster, and run on a server,
it shows those of the installation and all its servers. Each source overrides the
ones below it:

  inherited     the other region of a pair, or the source of a drill
  cluster       redoubt cluster update --set
  group         the cluster's parameter group
  installation  redoubt server set
  machine       one server's flags and files
  default       shown only with --all

CONFIG SET can change notify-keyspace-events and diagnostic settings, such as
the slow log, on one node. Such a value is not shown.

` + exit.Help,
		Example: "  redoubt settings shop\n  redoubt settings shop --all\n  redoubt settings",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return usage.OneArg("cluster")(cmd, args)
		},
	}
	all := cmd.Flags().Bool("all", false, "also show the settings that have their default")
	cluster := cmd.Flags().String("cluster", "", "name of the cluster, instead of the argument")
	a := controlapi.AddFlags(cmd)
	show := func(s wire.Settings, err error) error {
		if err != nil {
			return err
		}
		s.Items = slices.DeleteFunc(s.Items, func(s wire.Setting) bool { return !*all && s.Source == wire.FromDefault && len(s.Machines) == 0 })
		if *a.JSON {
			return output.JSON(cmd.OutOrStdout(), s)
		}
		return printSettings(cmd.OutOrStdout(), s)
	}
	ofCluster := controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		return show(c.Settings(cmd.Context(), args[0]))
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if cmd.Flags().Changed("cluster") {
			args = slices.Compact(append(args, *cluster))
		}
		switch {
		case len(args) > 1:
			return usage.Errorf(cmd, "name one cluster, not both %s and %s", args[0], args[1])
		case len(args) == 1:
			return ofCluster(cmd, args)
		case a.Sources.From["api"] == flags.FromFlag || a.Sources.From["dir"] == flags.FromFlag:
			return usage.Errorf(cmd, "name a cluster: only an installation's own servers show its settings")
		}
		return show(installation(cmd))
	}
	return cmd
}

func printSettings(w io.Writer, all wire.Settings) error {
	rows := [][]string{{"NAME", "VALUE", "SOURCE"}}
	for _, s := range all.Items {
		source := s.Source
		if s.Detail != "" {
			source += " (" + s.Detail + ")"
		}
		if len(s.Machines) > 0 {
			source += " on " + strings.Join(s.Machines, ", ")
		}
		rows = append(rows, []string{s.Name, cmp.Or(s.Value, "-"), source})
	}
	err := output.Table(w, rows)
	if err == nil && all.Applying {
		_, err = fmt.Fprintln(w, "\nA change is not finished, so some processes may still run with earlier values.")
	}
	return err
}
