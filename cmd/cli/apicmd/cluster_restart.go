package apicmd

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/controlapi"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/resource"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
)

func newClusterRestart(r *resource.Kind[spec.Cluster, spec.Cluster]) *cobra.Command {
	cmd := &cobra.Command{
		Use: "restart NAME", Short: "Restart a cluster's nodes one at a time",
		Long: `Restarts each replica, and then the primary after a planned failover. The nodes start with
their server's current settings. A node without a replica is replaced instead, which needs
memory for a second one. In cluster mode, it then restarts and takes its shard back.

` + exit.Help,
		Example: "  redoubt cluster restart main --wait",
		Args:    usage.OneArg("name"),
	}
	w := controlapi.AddWait(cmd)
	a := controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		now, err := c.Clusters.Get(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		next, err := c.Clusters.Patch(cmd.Context(), args[0], now.Version, map[string]any{"restarted_at": time.Now().UTC()})
		if err != nil {
			return err
		}
		return r.Changed(cmd, c, a, w, args[0], next, "is restarting", "was restarted")
	})
	return cmd
}
