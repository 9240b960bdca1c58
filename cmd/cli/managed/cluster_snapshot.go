package managed

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
)

// inheritFromSnapshot fills in the parameters that --set and --unset leave alone. Without those flags the request has
// no parameters, and the control plane adds the snapshot's.
func inheritFromSnapshot(cmd *cobra.Command, c *apiclient.Client, in *spec.Cluster) error {
	name, _ := cmd.Flags().GetString("snapshot-name") // not every command has it
	changes, err := parameterChanges(cmd)
	if err != nil {
		return err
	}
	if name == "" || len(changes) == 0 {
		return nil
	}

	source, err := snapshotSource(cmd.Context(), c, name)
	if err != nil {
		return fmt.Errorf("--snapshot-name: %w", err)
	}
	in.Parameters, err = source.Inherited(cmd.Flag("parameter-group-name").Value.String())
	if err != nil {
		return err
	}
	for parameter, value := range changes {
		if _, inherited := in.Parameters[parameter]; value == nil && !inherited {
			return usage.Errorf(cmd, "--unset: the cluster inherits no parameter %q from snapshot %s", parameter, name)
		}
		delete(in.Parameters, parameter)
	}
	return nil
}

func snapshotSource(ctx context.Context, c *apiclient.Client, name string) (spec.ParameterSource, error) {
	source := spec.ParameterSource{Group: func(name string) (map[string]string, error) {
		group, err := c.ParameterGroups.Get(ctx, name)
		if _, missing := errors.AsType[*apiclient.NotFoundError](err); missing {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		return group.Spec.Settings(), nil
	}}
	s, err := c.Snapshots.Get(ctx, name)
	if err != nil {
		return source, err
	}
	var status spec.SnapshotStatus
	_ = json.Unmarshal(s.Status, &status) // a new snapshot has none
	source.Cluster, source.Recorded = status.ClusterConfiguration, status.Parameters
	if source.Cluster != nil {
		return source, nil
	}

	// The snapshot has not begun yet.
	cluster, err := c.Clusters.Get(ctx, s.Spec.ClusterName)
	if err != nil {
		return source, err
	}
	source.Cluster = &cluster.Spec
	return source, nil
}
