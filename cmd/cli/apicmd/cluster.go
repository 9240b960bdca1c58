package apicmd

import (
	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/controlapi"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/managed"
	"github.com/redoubtdb/redoubt/cmd/cli/resource"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

// NewCluster returns `redoubt cluster`.
func NewCluster() *cobra.Command {
	cmd := usage.Group("cluster", "Create, update and delete clusters through the control plane",
		`Manages the clusters of a control plane ("redoubt control"): creates them, updates them
in place and deletes them. You can also give a cluster's name as --cluster NAME.
Failovers, snapshots, imports and standby regions have their own top-level commands.

`+exit.Help)
	r := managed.Clusters()
	cmd.AddCommand(r.List(), r.Get(), newClusterConnection(), r.Create(), r.Update(), newClusterDelete(r), newClusterRestart(r), newClusterRotateCA(r))
	return cmd
}

func newClusterRotateCA(r *resource.Kind[spec.Cluster, spec.Cluster]) *cobra.Command {
	cmd := &cobra.Command{
		Use: "rotate-ca NAME", Short: "Rotate a cluster's certificate authority",
		Long: `Creates a new certificate authority (CA) for a cluster by incrementing its
ca_generation. When the operation finishes, ca_certificate contains both the old and the
new CA: distribute it to all clients. After the control plane's --ca-overlap, nodes
present certificates from the new CA and the old CA is removed. This cannot be undone.

` + exit.Help,
		Example: "  redoubt cluster rotate-ca main --wait\n  redoubt cluster connection main --ca-file ca.pem",
		Args:    usage.OneArg("name"),
	}
	resource.AddDryRun(cmd)
	w := controlapi.AddWait(cmd)
	a := controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		now, err := c.Clusters.Get(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		return resource.Patch(cmd, r.Resources(c), args[0], now.Version, map[string]any{"ca_generation": now.Spec.CAGeneration + 1}, func(next *wire.Resource[spec.Cluster]) error {
			return r.Changed(cmd, c, a, w, args[0], next, "is getting a new CA", "has a new CA: distribute its ca_certificate to all clients")
		})
	})
	return cmd
}
