package regioncmd

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/managed"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/jobs/switchover"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
)

// NewSwitchover returns `redoubt switchover`.
func NewSwitchover() *cobra.Command {
	c := newCommand(&cobra.Command{
		Use: "switchover", Short: "Exchange the roles of the primary region and its standby",
		Long: `Waits until the standby has caught up, stops writes in the primary region, copies the rest
of the log, and lets the standby continue it. No acknowledged write is lost, and the two
regions never both accept writes. Afterwards, point your applications at the new primary.
It refuses a standby that "redoubt standby status" shows as unfit.

The mirrors of both regions do the work, and continue if this command is interrupted.
While a switchover is in progress, the command waits for that one. Add --if-generation
in a script that retries, or it may switch back.

In the standby, name the primary region's bucket with --peer. A control plane and a
redoubt dev know it.`,
		Example: `  redoubt switchover --cluster shop
  redoubt switchover --dir east
  redoubt switchover --cancel --cluster shop --etcd http://10.0.1.5:2379 --store s3://shop-east`,
	})
	cancel := c.Flags().Bool("cancel", false, "cancel a switchover that is not yet decided")
	c.Flags().DurationVar(&c.options.Timeout, "timeout", switchover.DefaultTimeout, "cancel the switchover unless it is decided within this time")
	c.Flags().BoolVar(&c.options.AllowClientChanges, "allow-client-changes", false, "switch over although the standby's ports, TLS setting or module-dialect differ")
	c.addGenerationFlag()
	c.verb = target.Verb{Owned: isManagedStandby}
	c.addOtherFlags("peer")
	badTimeout := usage.Errorf(c.Command, "--timeout must be greater than 0")
	c.managed = func(call managed.Call) error {
		switch {
		case c.options.Timeout <= 0:
			return badTimeout
		case *cancel:
			return call.CancelSwitchover(c.options.Generation)
		case c.Flags().Changed("timeout"):
			return call.Switchover(c.options.Generation, c.options.Timeout, c.options.AllowClientChanges)
		}
		return call.Switchover(c.options.Generation, 0, c.options.AllowClientChanges)
	}
	return c.runs(func(ctx context.Context, r *switchover.Region) error {
		if c.options.Timeout <= 0 {
			return badTimeout
		}
		do, outcome := r.Switchover, "complete. This region is now"
		if *cancel {
			do, outcome = r.Cancel, "cancelled. This region remains"
		}
		var found fitness.Findings
		c.options.Warn = func(f fitness.Findings) { found = f }
		s, err := c.request(ctx, do)
		c.warn(found)
		if err != nil {
			return managed.ExplainInterruptedSwitchover(ctx, err)
		}
		return c.print(s, "The switchover is %s the %s, in generation %d.", outcome, s.Role, s.Generation)
	})
}

// isManagedStandby reports whether the request belongs in the other region's bucket, which only the control plane knows.
func isManagedStandby(cmd *cobra.Command, s *target.Session, _ []string) (bool, error) {
	status, err := switchover.Open(switchover.Config{Cluster: s.History()}).Status(cmd.Context())
	if err != nil || !slices.Contains([]pairing.Phase{pairing.Following, pairing.Ready, pairing.TakingOver}, status.Phase) {
		return false, nil // the direct request reports an error that matters to it
	}
	return s.Managed(cmd.Context())
}
