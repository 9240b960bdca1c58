package upgradecmd

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/controlapi"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
)

func newRollback() *cobra.Command {
	cmd := &cobra.Command{
		Use: "rollback", Short: "Take a managed cluster back to the previous release", Args: usage.NoArgs,
		Long: `Returns a cluster's nodes to the version before its last upgrade, one at a time and with
all data. Every host needs that version's program, and no format level that it cannot
read may be finalized. "redoubt server" then upgrades no further cluster to the version
that was rolled back. To try it again, use "redoubt cluster update --engine-version".

Without a control plane, restart the nodes with the previous program.
With Helm, use "helm rollback".

` + exit.Help,
		Example: "  redoubt upgrade rollback --cluster shop --wait",
	}
	name := cmd.Flags().String("cluster", "", "cluster to roll back")
	w := controlapi.AddWait(cmd)
	a := controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, _ []string) error {
		if *name == "" {
			return usage.Errorf(cmd, "specify the cluster with --cluster; `redoubt cluster ls` lists them")
		}
		now, err := c.Clusters.Get(cmd.Context(), *name)
		if err != nil {
			return err
		}
		var status spec.ClusterStatus
		_ = json.Unmarshal(now.Status, &status) // a new cluster has none
		to, err := rollbackTarget(now.Spec.EngineVersion, status)
		if err != nil {
			return fmt.Errorf("cluster %s cannot be rolled back: %w", *name, err)
		}
		fmt.Fprint(cmd.ErrOrStderr(), sidecarWarning(now.Spec, to))
		next, err := c.Clusters.Patch(cmd.Context(), *name, now.Version, map[string]any{"engine_version": to})
		if err != nil {
			return err
		}
		operation, err := controlapi.OperationOf(cmd.Context(), c, *name, next)
		if err != nil {
			return err
		}
		if err := w.Follow(cmd, c, operation); err != nil {
			return err
		}
		if *a.JSON {
			return output.JSON(cmd.OutOrStdout(), next)
		}
		return w.Report(cmd.OutOrStdout(), "Cluster "+*name, "is rolling back to "+to, "was rolled back to "+to, operation)
	})
	return cmd
}

// rollbackTarget returns the version before the upgrade to asked. Repeating a rollback goes no further back.
func rollbackTarget(asked string, s spec.ClusterStatus) (string, error) {
	switch u := s.Upgrade; {
	case s.EngineVersion != "" && spec.CompareEngines(asked, s.EngineVersion) > 0:
		return "", fmt.Errorf("no node has %s yet; to cancel that upgrade, use `redoubt cluster update --engine-version %s --upgrade-policy pinned`", asked, s.EngineVersion)
	case u.RollbackObstacle != "":
		return "", errors.New(u.RollbackObstacle)
	case u.PreviousEngineVersion != "":
		return u.PreviousEngineVersion, nil
	case u.RolledBackFrom != "":
		return s.EngineVersion, nil
	}
	return "", errors.New("it was not upgraded, or the upgrade is finalized and the previous version cannot read its format level")
}

// sidecarWarning is for a cluster in cluster mode. Sidecars do not register, so none is known to be in use.
func sidecarWarning(c spec.Cluster, to string) string {
	if c.ClusterMode != spec.ModeEnabled {
		return ""
	}
	return "Warning: if " + to + " has no `redoubt relay --shard-port`, its nodes refuse sidecars in cluster mode. " +
		"Point their applications at the cluster's endpoint.\n"
}
