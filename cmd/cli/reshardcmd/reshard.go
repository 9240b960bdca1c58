package reshardcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/jobs/reshard"
)

// reshardOptions are the flags of `redoubt reshard`.
type reshardOptions struct {
	goal                   reshard.Goal
	rate                   bytesize.Size
	sample                 time.Duration
	yes, dryRun, addOnly   bool
	resume, cancel, status bool
	json                   *bool
}

// New returns `redoubt reshard`.
func New() *cobra.Command {
	cmd := &cobra.Command{
		Use: "reshard", Short: "Change the number of shards, or rebalance their slots",
		Long: `Moves hash slots between the shards of a running cluster in cluster mode. It prints a plan
and asks before it changes anything. Clients see a short pause and one MOVED for each
slot that moves.

--shards spreads the slots evenly over that many shards, and moves as few as possible.
redoubt dev starts and stops the nodes itself. Elsewhere, first start the nodes of each
new shard with "redoubt node --cluster-enabled --shard N". The nodes of a removed shard
exit by themselves. --rebalance keeps the shards, and evens out their memory or load.

--drain replaces the shards of a draining etcd cluster with new shards, and keeps their
number unless --shards is given. --shards alone removes those shards first.

The command continues through failovers and retries aborted moves. If it is interrupted,
moves in progress complete and no others start. Continue with --resume, or end with
--cancel, which leaves the slots where they are. Both take over from a running command.

` + exit.Help,
		Example: `  redoubt reshard --shards 5
  redoubt reshard --rebalance memory --dry-run
  redoubt reshard --config /etc/redoubt/node.yaml --shards 2 --rate 8MiB --yes
  redoubt reshard --drain
  redoubt reshard --resume`,
		Args: usage.NoArgs,
	}
	o, f := &reshardOptions{rate: reshard.DefaultRate}, cmd.Flags()
	f.IntVar(&o.goal.Shards, "shards", 0, "number of shards that the cluster is to have")
	f.BoolVar(&o.addOnly, "add-only", false, "with --shards: do nothing if the cluster already has at least that many")
	f.StringVar((*string)(&o.goal.Rebalance), "rebalance", "", "even out the shards by `memory|load`")
	f.BoolVar(&o.goal.Drain, "drain", false, "replace the shards that live in a draining etcd cluster with new ones")
	f.DurationVar(&o.sample, "sample", 5*time.Second, "with --rebalance load: how long to measure the load")
	f.Var(&o.rate, "rate", "bytes per second that all moves together may copy; 0 is no limit")
	f.BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
	f.BoolVar(&o.dryRun, "dry-run", false, "print the plan and change nothing")
	f.BoolVar(&o.resume, "resume", false, "continue the unfinished resharding, at its earlier rate unless --rate is given")
	f.BoolVar(&o.cancel, "cancel", false, "end the unfinished resharding; slots that have moved stay where they are")
	f.BoolVar(&o.status, "status", false, "show the last resharding")
	o.json = output.AddJSONFlag(cmd)
	t := target.AddFlags(cmd)
	t.NoStore = true
	resolve := cmd.PreRunE
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		if err := o.check(cmd); err != nil {
			return err
		}
		return resolve(cmd, args)
	}
	cmd.RunE = target.Run(t, func(cmd *cobra.Command, s *target.Session, _ []string) error {
		ctx, cancel := s.WhileRunning(cmd.Context())
		defer cancel()
		cfg := reshard.Config{Etcd: s.Etcd, Cluster: s.Conn.Cluster, Sample: o.sample}
		if s.DevPID != 0 {
			e, err := dev.ReadEndpoints(s.Dir)
			if err != nil {
				return err
			}
			if e.ClusterEndpoint == "" {
				return fmt.Errorf("%w: dev serves standalone clients; restart it with --cluster-enabled", reshard.ErrRefused)
			}
			if cfg.StartsNodes = true; o.goal.Shards > dev.MaxShards {
				return usage.Errorf(cmd, "redoubt dev runs at most %d shards", dev.MaxShards)
			}
		}
		switch err := o.run(ctx, cmd, reshard.Open(cfg)); {
		case errors.Is(err, reshard.ErrUnfinished):
			return fmt.Errorf("%w\nSee it with --status, continue it with --resume, or end it with --cancel", err)
		case errors.Is(err, reshard.ErrNone):
			return fmt.Errorf("%w: %w", admin.ErrNotFound, err)
		default:
			return err
		}
	})
	return cmd
}

func (o *reshardOptions) check(cmd *cobra.Command) error {
	given, chosen := cmd.Flags().Changed, 0
	for _, set := range []bool{given("shards") || o.goal.Drain, given("rebalance"), o.resume, o.cancel, o.status} {
		if set {
			chosen++
		}
	}
	if err := flags.CheckReshardRate(cmd, "--rate", o.rate); err != nil {
		return err
	}
	switch {
	case given("shard"):
		return usage.Errorf(cmd, "resharding concerns the whole cluster: remove --shard, or use --shards for their number")
	case o.addOnly && (!given("shards") || o.goal.Drain):
		return usage.Errorf(cmd, "--add-only needs --shards, and cannot be combined with --drain")
	case chosen == 0:
		return usage.Errorf(cmd, "specify what to do, such as --shards 3 or --rebalance memory")
	case chosen > 1 && o.goal.Drain:
		return usage.Errorf(cmd, "--drain cannot be combined with --rebalance, --resume, --cancel or --status")
	case chosen > 1:
		return usage.Errorf(cmd, "use only one of --shards, --rebalance, --resume, --cancel and --status")
	case o.sample <= 0:
		return usage.Errorf(cmd, "--sample must be greater than 0")
	case o.dryRun && (o.resume || o.cancel):
		return usage.Errorf(cmd, "--resume and --cancel have no dry run; --status shows the unfinished resharding")
	case o.resume || o.cancel || o.status:
		return nil
	}
	if err := o.goal.Check(); err != nil {
		return usage.Errorf(cmd, "%w", err)
	}
	return nil
}

func (o *reshardOptions) run(ctx context.Context, cmd *cobra.Command, c *reshard.Coordinator) (err error) {
	out := cmd.OutOrStdout()
	var at reshard.Progress
	switch {
	case o.status:
		if at, err = c.Status(ctx); err != nil {
			return err
		} else if *o.json {
			return output.JSON(out, at)
		}
		return printReshardStatus(out, at)
	case o.cancel:
		err = c.Cancel(ctx)
	case o.resume && cmd.Flags().Changed("rate"):
		err = c.Resume(ctx, new(int64(o.rate)))
	case o.resume:
		err = c.Resume(ctx, nil)
	default:
		if at.Job, err = o.plan(ctx, cmd, c); err != nil {
			return err
		}
		if o.dryRun || at.Job.Empty() {
			if at.TotalSlots, at.TotalBytes = at.Job.Total(); *o.json {
				return output.JSON(out, at)
			}
			return nil
		}
		err = c.Start(ctx, at.Job, int64(o.rate))
	}
	if err != nil {
		return err
	}
	return o.finish(ctx, cmd, c)
}

// plan makes and prints the plan, and asks for confirmation.
func (o *reshardOptions) plan(ctx context.Context, cmd *cobra.Command, c *reshard.Coordinator) (*reshard.Job, error) {
	if o.addOnly {
		shards, err := c.Shards(ctx)
		if err != nil {
			return nil, err
		}
		if shards >= o.goal.Shards {
			if !*o.json {
				_, err = fmt.Fprintf(cmd.OutOrStdout(), "The cluster already has %s.\n", output.Plural(shards, "shard", "shards"))
			}
			return &reshard.Job{Goal: o.goal}, err
		}
	}
	p := output.NewProgress(cmd.ErrOrStderr(), "measuring the shards")
	job, err := c.Plan(ctx, o.goal)
	if p.Done(); err != nil {
		return nil, err
	}
	asks := !o.yes && !o.dryRun && !job.Empty()
	if !*o.json {
		err = printReshardPlan(cmd.OutOrStdout(), job, int64(o.rate))
	} else if asks {
		err = printReshardPlan(cmd.ErrOrStderr(), job, int64(o.rate))
	}
	if err == nil && asks {
		slots, _ := job.Total()
		err = output.Confirm(ctx, cmd, "Move "+output.Plural(slots, "slot", "slots")+"?")
	}
	return job, err
}

// finish runs the job that the coordinator has claimed.
func (o *reshardOptions) finish(ctx context.Context, cmd *cobra.Command, c *reshard.Coordinator) error {
	began, show := time.Now(), newReshardProgress(cmd.ErrOrStderr())
	at, err := c.Finish(ctx, show.update)
	show.line.Done()
	switch {
	case errors.Is(err, reshard.ErrTakenOver):
		return err
	case err != nil:
		// Not a part of the error, which is replaced after Ctrl-C.
		fmt.Fprintln(cmd.ErrOrStderr(), "The resharding is unfinished, and all slots are served. Continue it with --resume, or end it with --cancel.")
		return err
	case *o.json:
		return output.JSON(cmd.OutOrStdout(), at)
	}
	_, err = io.WriteString(cmd.OutOrStdout(), describeReshardResult(at, time.Since(began), c.StartsNodes()))
	return err
}
