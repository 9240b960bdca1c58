package etcdcmd

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

// New returns `redoubt etcd`.
func New() *cobra.Command {
	cmd := usage.Group("etcd", "Register, list and retire etcd clusters",
		`Manages the etcd clusters that hold the logs of shards. Each one adds write capacity for
sharded clusters. The etcd that nodes get with --etcd is named "main", and holds the list
of the others.

`+exit.Help)
	cmd.AddCommand(newList(), newAdd(), newDrain(true), newDrain(false), newRemove())
	return cmd
}

func newList() *cobra.Command {
	return etcdCommand(&cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List etcd clusters with their health and shards",
		Long: `Lists the etcd clusters and the shards that each holds. An etcd cluster is healthy if it
answers a linearizable read, all its voting members are up, and it has no alarm.`,
		Example: "  redoubt etcd ls\n  redoubt etcd ls --config /etc/redoubt/node.yaml --json", Args: usage.NoArgs,
	}, func(ctx context.Context, r etcdRegistry, _ []string, text io.Writer) (any, error) {
		all, err := r.EtcdClusters(ctx)
		if err != nil {
			return nil, err
		}
		rows := [][]string{{"NAME", "STATE", "HEALTH", "ENDPOINTS", "SHARDS"}}
		for _, e := range all {
			state, health := "active", "healthy"
			if e.Draining {
				state = "draining"
			}
			if !e.Healthy {
				health = "unhealthy: " + e.Error
			}
			rows = append(rows, []string{e.Name, state, health, strings.Join(e.Endpoints, ","), describeShards(e.Shards)})
		}
		return all, output.Table(text, rows)
	})
}

func describeShards(shards []wire.EtcdShard) string {
	if len(shards) == 0 {
		return "no shards"
	}
	byCluster := map[string][]int{}
	for _, s := range shards {
		byCluster[s.Cluster] = append(byCluster[s.Cluster], s.Shard)
	}
	var parts []string
	for _, cluster := range slices.Sorted(maps.Keys(byCluster)) {
		parts = append(parts, admin.ShardList(byCluster[cluster])+" of "+cluster)
	}
	return strings.Join(parts, "; ")
}

func newAdd() *cobra.Command {
	return etcdCommand(&cobra.Command{
		Use: "add NAME URL...", Aliases: []string{"register"}, Short: "Register an etcd cluster, or change its endpoints",
		Long: `Registers a running etcd cluster, so that new shards can be placed on it. Existing shards
do not move. Give the client URLs of all its members, separated by commas or spaces. All
nodes must be able to reach it, with the CA and certificate that they use for the main
etcd. Run the command again after its members have changed.`,
		Example: "  redoubt etcd add second https://10.0.1.6:2379,https://10.0.2.6:2379,https://10.0.3.6:2379",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) < 2 {
				return usage.Errorf(cmd, "%s needs a name and the URLs of the members", cmd.CommandPath())
			}
			return nil
		},
	}, func(ctx context.Context, r etcdRegistry, args []string, text io.Writer) (any, error) {
		e, err := r.RegisterEtcd(ctx, args[0], flags.SplitList(strings.Join(args[1:], ",")))
		if err == nil {
			_, err = fmt.Fprintf(text, "etcd %s is registered.\n", e.Name)
		}
		return e, err
	})
}

func newDrain(drain bool) *cobra.Command {
	cmd := &cobra.Command{
		Use: "drain NAME", Short: "Start to retire an etcd cluster",
		Long: `Stops placing new shards on an etcd cluster. Resharding then replaces its shards with new
ones elsewhere. The control plane does that for its clusters; for others, start the nodes
of the new shards and run "redoubt reshard --drain". The command does not wait:
"redoubt etcd ls" shows the shards that are left.`,
		Example: "  redoubt etcd drain second", Args: usage.OneArg("name"),
	}
	state := "is draining"
	if !drain {
		cmd.Use, cmd.Short, cmd.Example = "undrain NAME", "Allow new shards on a draining etcd cluster again", "  redoubt etcd undrain second"
		cmd.Long = `Reverses "redoubt etcd drain", so that new shards can be placed on the etcd cluster again.
Shards that have been replaced do not move back.`
		state = "accepts new shards"
	}
	return etcdCommand(cmd, func(ctx context.Context, r etcdRegistry, args []string, text io.Writer) (any, error) {
		e, err := r.DrainEtcd(ctx, args[0], drain)
		if err == nil {
			_, err = fmt.Fprintf(text, "etcd %s %s. It holds %s.\n", e.Name, state, describeShards(e.Shards))
		}
		return e, err
	})
}

func newRemove() *cobra.Command {
	return etcdCommand(&cobra.Command{
		Use: "remove NAME", Aliases: []string{"rm", "delete"}, Short: "Unregister an etcd cluster that has no shards",
		Long: `Unregisters an etcd cluster, after which you can shut it down. One that still holds shards
is refused: drain it first. Also remove it from the control plane's --etcd-cluster, which
would register it again.`,
		Example: "  redoubt etcd remove second", Args: usage.OneArg("name"),
	}, func(ctx context.Context, r etcdRegistry, args []string, text io.Writer) (any, error) {
		err := r.RemoveEtcd(ctx, args[0])
		if err == nil {
			_, err = fmt.Fprintf(text, "etcd %s is removed.\n", args[0])
		}
		return map[string]string{"removed": args[0]}, err
	})
}
