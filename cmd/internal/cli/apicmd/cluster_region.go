package apicmd

import (
	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/controlapi"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/managed"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/usage"
)

func newClusterRegion() *cobra.Command {
	cmd := usage.Group("region", "Switch over to a standby region, or promote it, through the control plane",
		`Manages a cluster that has a --mirror-store, and its standby in the other region.
This is the former spelling of "redoubt standby", "switchover" and "promote".

`+exit.Help)
	var allow bool
	switchover := regionChangeCommand(func(c managed.Call, generation uint64) error { return c.Switchover(generation, 0, allow) }, "switchover",
		"Exchange the roles of the two regions without losing a write",
		"Starts a switchover in either region, and waits for it. Both control planes must be\nrunning. They cancel it if it is not decided within a minute.")
	managed.AddClientChangesFlag(switchover, &allow)
	cancel := regionChangeCommand(managed.Call.CancelSwitchover, "cancel",
		"Cancel a switchover that is not decided yet", "Cancels a switchover, so that the primary region accepts writes again.")
	detach := regionChangeCommand(managed.Call.Detach, "detach",
		"End the pair of two regions", "Ends the pair. The primary continues alone, and the standby stays read-only.")
	cmd.Hidden = true
	cmd.AddCommand(newClusterRegionShow(), switchover, cancel, newClusterRegionPromote(), detach)
	return cmd
}

func regionCommand(verb, short, long string) *cobra.Command {
	return &cobra.Command{
		Use: verb + " NAME", Short: short, Long: long + "\n\n" + exit.Help,
		Example: "  redoubt cluster region " + verb + " main", Args: usage.OneArg("name"),
	}
}

func newClusterRegionShow() *cobra.Command {
	cmd := regionCommand("show", "Show a cluster's role and the lag of its mirror", "Shows this region's role, the mirror's lag, and any switchover or promotion in progress.")
	a := controlapi.AddFlags(cmd)
	cmd.RunE = managed.Run(a, nil, managed.Call.ShowRegion)
	return cmd
}

func addGenerationFlag(cmd *cobra.Command) *uint64 {
	return cmd.Flags().Uint64("if-generation", 0, "fail unless the pair is in this generation (default: the current one)")
}

func regionChangeCommand(change func(managed.Call, uint64) error, verb, short, long string) *cobra.Command {
	cmd := regionCommand(verb, short, long)
	generation, w, a := addGenerationFlag(cmd), controlapi.AlwaysWait(cmd), controlapi.AddFlags(cmd)
	cmd.RunE = managed.Run(a, w, func(c managed.Call) error { return change(c, *generation) })
	return cmd
}

func newClusterRegionPromote() *cobra.Command {
	cmd := regionCommand("promote", "Make the standby the primary after the loss of a region",
		"Shows how far the standby's data reaches, asks for confirmation, and promotes it. Writes\nthat were not mirrored are lost. If both regions work, use a switchover instead.")
	cmd.Example += " --allow-data-loss"
	allow := cmd.Flags().Bool("allow-data-loss", false, "accept the loss of writes that were not mirrored")
	evict := cmd.Flags().Bool("allow-key-loss", false, "also accept that a standby with too little memory evicts keys")
	dryRun := cmd.Flags().Bool("dry-run", false, "only show how far the data reaches")
	yes := cmd.Flags().Bool("yes", false, "do not ask for confirmation")
	generation, w, a := addGenerationFlag(cmd), controlapi.AlwaysWait(cmd), controlapi.AddFlags(cmd)
	cmd.RunE = managed.Run(a, w, func(c managed.Call) error {
		return c.Promote(managed.Promotion{AllowDataLoss: *allow, AllowKeyLoss: *evict, DryRun: *dryRun, Yes: *yes}, *generation)
	})
	return cmd
}
