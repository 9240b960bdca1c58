package regioncmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/managed"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/jobs/switchover"
	"github.com/redoubtdb/redoubt/region/pairing"
)

// recentReport is the age up to which a heartbeat suggests that the primary region is running.
const recentReport = 15 * time.Second

// NewPromote returns `redoubt promote`.
func NewPromote() *cobra.Command {
	c := newCommand(&cobra.Command{
		Use: "promote", Short: "Make a standby the primary after the other region is lost",
		Long: `Shows how far the standby's data reaches, and then makes it the primary. Later writes in
the other region are lost. If that region is available, use "redoubt switchover" instead.

The old primary region accepts writes until its mirror can read this region's bucket. It
then becomes the standby, and "redoubt changes --lost" there lists the lost writes.

A promotion cannot be cancelled. If the command is interrupted, run it again.`,
		Example: `  redoubt promote --dir west --dry-run
  redoubt promote --cluster shop --allow-data-loss`,
	})
	allow := c.Flags().Bool("allow-data-loss", false, "accept the loss of the writes that have not reached this region")
	c.Flags().BoolVar(&c.options.AllowKeyLoss, "allow-key-loss", false, "also accept that a standby with too little memory evicts keys")
	dryRun := c.Flags().Bool("dry-run", false, "only show how far the data reaches")
	yes := c.Flags().Bool("yes", false, "do not ask for confirmation on a terminal")
	asks := func() bool { return !*yes && !*c.asJSON && output.IsTerminal(c.OutOrStdout()) }
	c.addGenerationFlag()
	c.check = checkNotDeleted
	c.managed = func(call managed.Call) error {
		return call.Promote(managed.Promotion{AllowDataLoss: *allow, AllowKeyLoss: c.options.AllowKeyLoss, DryRun: *dryRun, Yes: !asks()}, c.options.Generation)
	}
	return c.runs(func(ctx context.Context, r *switchover.Region) error {
		plan, err := r.PlanPromotion(ctx)
		switch {
		case err != nil:
		case !*c.asJSON:
			err = printPlan(c.OutOrStdout(), plan, time.Now())
			c.warn(plan.Findings)
		case *dryRun:
			err = output.JSON(c.OutOrStdout(), plan)
		}
		if err != nil || *dryRun {
			return err
		}
		if !*allow {
			return usage.Errorf(c.Command, "nothing was changed: a promotion can lose acknowledged writes, so it requires --allow-data-loss")
		}
		if asks() {
			if err := output.Confirm(ctx, c.Command, "Promote this region?"); err != nil {
				return err
			}
		}
		c.options.Generation = cmp.Or(c.options.Generation, plan.Generation)
		s, err := c.request(ctx, r.Promote)
		if err != nil {
			return err
		}
		result := "This region is now the primary, in generation %d. Point your applications at it.\n" +
			"Once the other region has rejoined, `redoubt changes --lost` there lists the lost writes."
		if s.Phase == pairing.Detached {
			result = "This region is now an independent cluster, in generation %d. It had left the pair, so the other region keeps accepting writes."
		}
		return c.print(struct {
			*switchover.Status
			Plan *switchover.Plan `json:"plan"`
		}{s, plan}, "\n"+result, s.Generation)
	})
}

func printPlan(w io.Writer, p *switchover.Plan, now time.Time) error {
	text := "This region's data reaches:\n"
	for _, s := range p.Shards {
		text += fmt.Sprintf("  shard %d: entry %d, of %s\n", s.Shard, s.Seq, output.Time(s.Time))
	}
	if !p.CompleteUntil.IsZero() {
		text += fmt.Sprintf("It has every write that was acknowledged before %s (%s ago).\n", output.Time(p.CompleteUntil), output.Duration(max(0, now.Sub(p.CompleteUntil))))
	}
	if age := max(0, now.Sub(p.Heartbeat)); age < recentReport {
		text += fmt.Sprintf("The primary region was running %s ago. If it still is, `redoubt switchover` loses nothing.\n", output.Duration(age))
	}
	_, err := io.WriteString(w, text)
	return err
}
