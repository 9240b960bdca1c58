package apicmd

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/controlapi"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/managed"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/resource"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

const clusterDeleteHelp = `Deletes a cluster with its data and its point-in-time history, unless it has deletion
protection. Its manual snapshots are kept. Without a final snapshot, this cannot be
undone. The command first prints what is lost. It does not ask for confirmation, so try it
with --dry-run.

The control plane keeps a final snapshot for 7 days, and the command prints how to restore
it. Standbys, drills and clusters that never became available get none.
--final-snapshot-name instead keeps one until you delete it. While a final snapshot fails,
the nodes stay stopped and nothing is deleted: repeat the command with
--skip-final-snapshot to cancel the snapshot.

If the cluster's creation did not succeed, data that existed before it is kept.
A mirror is always kept, also when its standby is deleted.

`

func newClusterDelete(r *resource.Kind[spec.Cluster, spec.Cluster]) *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete NAME", Aliases: []string{"rm", "remove"}, Short: "Delete a cluster and its data",
		Long:    clusterDeleteHelp + exit.Help,
		Example: "  redoubt cluster delete main --final-snapshot-name main-last --wait",
		Args:    usage.OneArg("name"),
	}
	var d wire.DeleteCluster
	cmd.Flags().StringVar(&d.FinalSnapshotName, "final-snapshot-name", "", "name of a snapshot to take before the deletion, which does not expire")
	cmd.Flags().BoolVar(&d.SkipFinalSnapshot, "skip-final-snapshot", false, "take no final snapshot, and cancel one that is unfinished or failing")
	resource.AddDryRun(cmd)
	w := controlapi.AddWait(cmd)
	a := controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		if d.SkipFinalSnapshot && d.FinalSnapshotName != "" {
			return usage.Errorf(cmd, "set either --final-snapshot-name or --skip-final-snapshot, not both")
		}
		d.DefaultFinalSnapshot = !d.SkipFinalSnapshot && d.FinalSnapshotName == ""
		return resource.PlanThen(cmd, func() (*wire.Plan, error) { return c.Clusters.PlanDeleteWith(cmd.Context(), args[0], d) }, func() error {
			gone, err := c.Clusters.DeleteWith(cmd.Context(), args[0], d)
			if err != nil {
				return err
			}
			err = r.Changed(cmd, c, a, w, args[0], gone, "is being deleted", "was deleted")
			// After a timeout or an interruption, the deletion continues, and this is the only chance to print the settings.
			if _, failed := errors.AsType[*apiclient.OperationError](err); d.DefaultFinalSnapshot && !failed {
				out := cmd.OutOrStdout()
				if *a.JSON {
					out = cmd.ErrOrStderr()
				}
				fmt.Fprint(out, describeFinalSnapshot(cmd, c, gone, w.Wait && err == nil))
			}
			return err
		})
	})
	return cmd
}

// describeFinalSnapshot says how to undo a deletion, or returns "" if it has no snapshot.
func describeFinalSnapshot(cmd *cobra.Command, c *apiclient.Client, gone *wire.Resource[spec.Cluster], finished bool) string {
	if gone.Deleting == nil || gone.Deleting.FinalSnapshotName == "" {
		return ""
	}
	name, kept := gone.Deleting.FinalSnapshotName, fmt.Sprintf("for %d days", spec.TemporaryDays)
	s, err := c.Snapshots.Get(cmd.Context(), name)
	if _, missing := errors.AsType[*apiclient.NotFoundError](err); missing || err == nil && s.Deleting != nil {
		return "" // the cluster never had data
	}
	if err == nil && !s.Spec.Temporary {
		kept = "until you delete it"
	}
	text := fmt.Sprintf("Final snapshot %s is kept %s. To restore the cluster, run:", name, kept)
	if !finished {
		text = fmt.Sprintf("Final snapshot %s will be kept %s. To restore the cluster once the deletion has finished, run:", name, kept)
	}
	status := managed.ReadClusterStatus(gone)
	text += "\n\n  " + restoreCommand(&gone.Spec, len(status.Shards), name) + "\n"
	if r := status.Region; r != nil && len(r.Inherited) > 0 {
		text += "\nThese came from the other region, and must be set again here: " + strings.Join(r.DescribeInherited(), ", ") + ".\n"
	}
	if gone.Spec.Mirrored() {
		text += "\nThe restored cluster is not mirrored, because mirror store " + gone.Spec.MirrorStore + " keeps the deleted cluster's copy.\n"
	}
	return text
}

// restoreCommand creates a cluster like c from its snapshot. The API adds the defaults' version and the encryption of
// snapshots. shards is the observed number, which a former standby's spec may lack.
func restoreCommand(c *spec.Cluster, shards int, snapshot string) string {
	words := []string{output.ProgramName(), "cluster", "create", c.Name}
	add := func(flag string, value, usual any) {
		if value != usual {
			words = append(words, "--"+flag, output.ShellQuote(fmt.Sprint(value)))
		}
	}
	usual := spec.NewCluster(c.Name)
	usual.Default()
	add("snapshot-name", snapshot, "")
	add("acl-name", c.ACLName, "")
	add("node-memory", c.NodeMemory.String(), "")
	add("num-shards", max(c.NumShards, shards), usual.NumShards)
	add("cluster-mode", c.ClusterMode, usual.ClusterMode)
	add("num-replicas-per-shard", c.NumReplicasPerShard, usual.NumReplicasPerShard)
	add("parameter-group-name", c.ParameterGroupName, usual.ParameterGroupName)
	for _, name := range slices.Sorted(maps.Keys(c.Parameters)) {
		add("set", name+"="+c.Parameters[name], "")
	}
	add("port", c.Port, 0)
	add("endpoint-ports", spec.FormatPorts(c.EndpointPorts), "")
	add("availability-zones", strings.Join(c.AvailabilityZones, ","), "")
	add("snapshot-retention-limit", c.SnapshotRetentionLimit, 0)
	add("snapshot-window", c.SnapshotWindow, usual.SnapshotWindow)
	add("maintenance-window", c.MaintenanceWindow, usual.MaintenanceWindow)
	add("default-user", c.DefaultUserName(), "")
	add("kms-key-arn", c.KMSKeyARN, "")
	if c.UpgradePolicy == spec.UpgradePinned {
		add("upgrade-policy", c.UpgradePolicy, "")
	}
	if !c.TLSEnabled {
		words = append(words, "--tls-enabled=false")
	}
	return strings.Join(append(words, "--wait"), " ")
}
