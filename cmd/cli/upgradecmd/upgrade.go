package upgradecmd

import (
	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
)

// New returns `redoubt upgrade`.
func New() *cobra.Command {
	cmd := usage.Group("upgrade", "Finalize or roll back the upgrade of a cluster",
		`An upgraded cluster keeps writing a format that the previous release reads, until the
upgrade is finalized. "redoubt status" shows whether a format level is waiting.

To start an upgrade, install the new package and run "redoubt server upgrade".

`+exit.Help)
	cmd.AddCommand(newFinalize(), newRollback())
	return cmd
}
