package servercmd

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/server/operator"
)

func newDrain() *cobra.Command {
	cmd := &cobra.Command{
		Use: "drain NAME", Short: "Move all nodes off a server", Args: usage.OneArg("name"),
		Long: `Moves a server's nodes to other servers, and places no new ones on it. Each node stops
once its replacement is ready, and stays if no server can take it. The server's etcd
member, control plane and relay keep running. The command does not wait for the moves.`,
		Example: "  redoubt server drain db-3 --dry-run\n  redoubt server drain db-3",
	}
	p := addDryRun(cmd)
	return onInstallation(cmd, func(ctx context.Context, in *operator.Installation, args []string) error {
		return p.conclude(in.Drain(ctx, args[0], p.Preview), "Server "+args[0]+" is draining. `redoubt server ls` shows how many nodes it still has.")
	})
}

func newUndrain() *cobra.Command {
	cmd := &cobra.Command{
		Use: "undrain NAME", Short: "Allow nodes on a drained server again", Args: usage.OneArg("name"),
		Long: `Reverses "redoubt server drain". Nodes move back only if that spreads a shard over more
zones.`,
		Example: "  redoubt server undrain db-3",
	}
	return onInstallation(cmd, func(ctx context.Context, in *operator.Installation, args []string) error {
		return conclude(cmd, in.Undrain(ctx, args[0]), "Server "+args[0]+" can get nodes again.")
	})
}
