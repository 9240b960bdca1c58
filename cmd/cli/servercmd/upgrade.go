package servercmd

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/server/operator"
)

func newUpgrade() *cobra.Command {
	cmd := &cobra.Command{
		Use: "upgrade", Short: "Restart all servers on the new version, one at a time", Args: usage.NoArgs,
		Long: `Restarts every server that does not run this program's version yet. Install the package
on all servers first. Nothing restarts unless every server is ready, has this version
installed and would start with its files, and health is not critical.

Servers without a vote restart first, and etcd's leader last. Each hands over its
primaries, and restarts its relay, whose clients reconnect. After each restart, the
command waits up to three minutes until redundancy is as it was before. It stops at the
first problem. After a problem or an interruption, repeat it: upgraded servers do not
restart again.

Once all servers run the new version, every cluster that is not pinned gets a rolling
upgrade. The command does not wait for that.`,
		Example: "  redoubt server upgrade --dry-run\n  redoubt server upgrade",
	}
	p := addDryRun(cmd)
	return onInstallation(cmd, func(ctx context.Context, in *operator.Installation, _ []string) error {
		err := in.Upgrade(ctx, buildinfo.Version(), p.Preview)
		return p.conclude(err, "All servers run Redoubt "+buildinfo.Version()+". Clusters that are not pinned follow, one at a time.\n"+
			"An unhealthy or rolled-back cluster stops that, and `redoubt server ls` then names it.")
	})
}
