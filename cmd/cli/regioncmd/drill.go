package regioncmd

import (
	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/managed"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
)

func newDrill() *cobra.Command {
	c := newCommand(&cobra.Command{
		Use: "drill", Short: "Create a writable copy of a standby, to test applications",
		Long: `Creates a managed cluster from the standby's latest data, on another port. It accepts the
same logins and CA file. It needs nothing from the primary region and cannot write to
it, and the standby keeps following. Delete the copy with "redoubt cluster delete".`,
		Example: `  redoubt standby drill --cluster shop`,
	})
	drill := managed.AddDrillFlags(c.Command)
	c.verb.Need = func([]string) target.Need { return target.OnlyAPI }
	c.managed = func(call managed.Call) error { return call.Drill(drill) }
	return c.runs(nil) // it has no direct route
}
