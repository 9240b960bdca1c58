package managed

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

// Drill holds the flags of `redoubt standby drill`.
type Drill struct {
	name *string
	set  *pflag.FlagSet // fields of the cluster
}

// AddDrillFlags adds those flags to a command.
func AddDrillFlags(cmd *cobra.Command) *Drill {
	d := &Drill{
		name: cmd.Flags().String("name", "", "name of the copy (default: the cluster's, followed by -drill)"),
		set:  pflag.NewFlagSet("drill", pflag.ContinueOnError),
	}
	d.set.Var(new(bytesize.Size), "node-memory", "total memory for each node (default: the standby's)")
	d.set.Int("num-replicas-per-shard", 0, "number of replicas per shard")
	d.set.Int("port", 0, "port of the copy; 0 picks a free port")
	cmd.Flags().AddFlagSet(d.set)
	return d
}

// Drill creates a writable copy of the standby.
func (c Call) Drill(d *Drill) error {
	source, err := c.client.Clusters.Get(c.cmd.Context(), c.cluster)
	if err != nil {
		return err
	}
	s, status := &source.Spec, ReadClusterStatus(source)
	if status.Region == nil || status.Region.Role != spec.RoleStandby {
		return fmt.Errorf("cluster %s is not a standby here: run the drill in the standby region", c.cluster)
	}
	in := spec.Cluster{
		Name: cmp.Or(*d.name, c.cluster+"-drill"), Drill: true, RestoreFrom: c.cluster, EngineVersion: s.EngineVersion,
		NumShards: max(1, len(status.Shards)), ClusterMode: s.ClusterMode, NodeMemory: s.NodeMemory,
		ACLName: s.ACLName, ParameterGroupName: s.ParameterGroupName, TLSEnabled: s.TLSEnabled,
	}
	if in.NumShards > 1 {
		in.ClusterMode = spec.ModeEnabled
	}
	r := Clusters()
	r.Prepare, r.CreateOnServer = nil, nil
	if err := r.RunCreate(c.cmd, c.client, c.login, c.waiter, d.set, in.Name, in); err != nil || *c.login.JSON {
		return err
	}
	_, err = fmt.Fprintf(c.cmd.OutOrStdout(), "`redoubt cluster connection %[1]s` prints its URL, and `redoubt cluster delete %[1]s` ends the drill.\n", in.Name)
	return err
}
