package devcmd

import (
	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/dev"
)

// NewChild is the command of a node that `redoubt dev` runs as a child process. Its argument identifies the node
// in process listings.
func NewChild() *cobra.Command {
	cmd := &cobra.Command{
		Use: dev.ChildCommand + " NODE", Short: "Run one node for redoubt dev", Hidden: true, Args: usage.OneArg("node ID"),
		Long: `In cluster mode, "redoubt dev" starts this command for each of its nodes and sends it the
node's configuration on stdin. It exits when dev does. To run a node yourself, use
"redoubt node".

` + exit.Help,
		Example: "  redoubt " + dev.ChildCommand + " dev-1",
	}
	level := cmd.Flags().String("log-level", "warn", "debug, info, warn or error")
	format := cmd.Flags().String("log-format", "text", "text or json")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		log, level, err := output.NewLoggerWithLevel(cmd.ErrOrStderr(), *level, *format)
		if err != nil {
			return usage.Errorf(cmd, "%w", err)
		}
		return dev.RunChild(cmd.Context(), log, level)
	}
	return cmd
}
