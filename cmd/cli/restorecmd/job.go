package restorecmd

import (
	"log/slog"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/control/restorejob"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// A restore passes all of its data through a small heap, so it collects garbage less often than other commands. The
// soft limit keeps that garbage within its share of the server. The keys that it replays are outside the heap.
const (
	gcPercent = 300
	heapLimit = 256 << 20
)

// NewJob returns the command that a control plane runs for a live restore.
func NewJob() *cobra.Command {
	cmd := &cobra.Command{
		Use: restorejob.Command, Short: "Plan or apply a live restore for a control plane", Hidden: true,
		Long: `Control planes run this command; operators use "redoubt restore". It reads its job from
standard input, and runs only while that is open.

` + exit.Help,
		Example: "  redoubt " + restorejob.Command + " --cluster shop",
		Args:    usage.NoArgs,
	}
	cmd.RunE = target.Run(target.AddFlags(cmd), func(cmd *cobra.Command, s *target.Session, _ []string) error {
		debug.SetGCPercent(gcPercent)
		debug.SetMemoryLimit(min(debug.SetMemoryLimit(-1), heapLimit))
		return restorejob.Serve(cmd.Context(), cmd.InOrStdin(), cmd.OutOrStdout(), func(log *slog.Logger) *clusterlog.Cluster {
			s.Log = log
			return s.History()
		})
	})
	return cmd
}
