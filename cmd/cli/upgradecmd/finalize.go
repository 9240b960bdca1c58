package upgradecmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/etcd/etcderr"
	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

const finalizeTimeout = 30 * time.Second

func newFinalize() *cobra.Command {
	cmd := &cobra.Command{
		Use: "finalize", Short: "Let an upgraded cluster write the new format", Args: usage.NoArgs,
		Long: `Lets all shards of a cluster rise to the format level that its nodes read, which enables
the commands that need that level. This cannot be undone: the cluster can no longer
return to a release that reads only a lower level. The command fails while the nodes read
different levels.

Without this command, an upgrade is finalized seven days after the last node's. In a
pair of regions, the level rises once both have finalized.

` + exit.Help,
		Example: "  redoubt upgrade finalize --cluster shop\n  redoubt upgrade finalize --cluster shop --after 30d",
	}
	after := cmd.Flags().String("after", "0", "finalize after this time instead of now, such as 12h or 30d")
	asJSON := output.AddJSONFlag(cmd)
	t := target.AddFlagsWithAPI(cmd)
	t.NoStore = true
	cmd.RunE = target.Run(t, func(cmd *cobra.Command, s *target.Session, _ []string) error {
		delay, err := moment.ParseDuration(*after)
		if err != nil {
			return usage.Errorf(cmd, "--after: %w", err)
		}
		done, err := finalize(cmd.Context(), s, delay)
		switch out := cmd.OutOrStdout(); {
		case err != nil:
		case *asJSON:
			err = output.JSON(out, done)
		case done.Waiting != "":
			_, err = fmt.Fprintf(out, "Cluster %s: %s.\n", s.Conn.Cluster, done.Waiting)
		case done.Changed:
			_, err = fmt.Fprintf(out, "The upgrade of cluster %s is finalized. Its shards will rise to format level %d.\nThis cannot be undone.\n", s.Conn.Cluster, done.Level)
		default:
			_, err = fmt.Fprintf(out, "Cluster %s has nothing to finalize: its nodes read no format level above %d.\n", s.Conn.Cluster, done.Level)
		}
		return err
	})
	return cmd
}

func finalize(ctx context.Context, s *target.Session, after time.Duration) (*wire.Finalization, error) {
	ctx, cancel := context.WithTimeout(ctx, finalizeTimeout)
	defer cancel()
	if s.API != nil {
		return s.API.Clusters.FinalizeUpgrade(ctx, s.Conn.Cluster, wire.FinalizeUpgrade{After: after.String()})
	}
	if after == 0 {
		if err := checkRollback(ctx, s); err != nil {
			return nil, err
		}
	}
	done, err := admin.FinalizeUpgrade(ctx, s.Etcd, s.Conn.Cluster, s.Fence().Cluster, after)
	return (*wire.Finalization)(&done), err
}

// checkRollback is the API's check, for a managed cluster that is finalized through etcd. A user that may read only its
// cluster's keys cannot tell; the control plane then abandons the rollback.
func checkRollback(ctx context.Context, s *target.Session) error {
	c, err := store.Attach(s.Etcd, store.Options{}).Clusters.Get(ctx, s.Conn.Cluster)
	if errors.Is(err, store.ErrNotFound) || etcderr.Denied(err) {
		return nil
	} else if err != nil {
		return err
	}
	return spec.CheckFinalization(c.Spec.EngineVersion, c.Status)
}
