package regioncmd

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/managed"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/jobs/switchover"
	"github.com/redoubtdb/redoubt/region/pairing"
)

// NewStandby returns `redoubt standby`.
func NewStandby() *cobra.Command {
	cmd := usage.Group("standby", "Create, inspect or detach a standby in another region",
		`A standby is a read-only copy of a cluster, with its own etcd and bucket. It has the same
cluster name and master key. Each region's control plane, or "redoubt mirror", copies to
the other's bucket. "redoubt switchover" and "redoubt promote" make it the primary.

`+exit.Help)
	cmd.AddCommand(newCreate(), newStatus(), newDrill(), newDetach())
	return cmd
}

func newCreate() *cobra.Command {
	c := newCommand(&cobra.Command{
		Use: "create", Short: "Make an empty region the standby of a cluster",
		Long: `Run this command in the new region. It pairs the two buckets, waits for the first copy
from the primary region's mirror, and creates the shards.

With --mirror-store, the control plane creates the cluster and starts its nodes. The
flags are those of "redoubt cluster create". Unless they say otherwise, the standby gets
its source's ports, TLS setting and cluster mode. The command warns if a port is taken.

For nodes that you run yourself, use --from, and start them afterwards. Run the command
again after an interruption, or to rebuild a standby whose etcd was lost.
For redoubt dev, use "redoubt dev --standby-of" instead.

If the source is lost or deleted, use --mirror-store none or --from-mirror. The standby
then has what was mirrored, and "redoubt promote" makes it an independent cluster.`,
		Example: `  redoubt standby create --cluster shop --mirror-store east
  redoubt standby create --cluster shop --etcd http://10.1.1.5:2379 --store s3://shop-west --from s3://shop-east --from-region us-east-1`,
	})
	c.addOtherFlags("from")
	alone := c.Flags().Bool("from-mirror", false, "use only the mirror in this region's bucket, because its source is gone")
	c.verb.DirectFlags = append(c.verb.DirectFlags, "from-mirror")
	standby := managed.AddStandbyFlags(c.Command)
	c.verb.APIFlags = standby.Flags
	c.managed = func(call managed.Call) error { return call.CreateStandby(standby) }
	return c.runs(func(ctx context.Context, r *switchover.Region) error {
		if *alone {
			return c.adoptMirror(ctx, r)
		}
		if c.other.URL == "" {
			return usage.Errorf(c.Command, "specify the primary region's bucket with --from, or for a managed cluster with --mirror-store")
		}
		s, err := c.request(ctx, r.CreateStandby)
		if err != nil {
			return err
		}
		if s.Role != pairing.RoleStandby {
			return fmt.Errorf("this region is the primary, and its standby is at %s", s.PeerStore)
		}
		return c.print(s, "This region is the standby of %s, with %s.\nStart its nodes, and run `redoubt mirror` here with --to naming the primary region's bucket.",
			s.PeerStore, output.Plural(len(s.Shards), "shard", "shards"))
	})
}

func (c *command) adoptMirror(ctx context.Context, r *switchover.Region) error {
	if c.other.URL != "" {
		return usage.Errorf(c.Command, "--from and --from-mirror cannot be combined")
	}
	s, err := c.request(ctx, r.AdoptMirror)
	if err != nil {
		return err
	}
	if s.Role != pairing.RoleStandby {
		return pairing.Refuse("this region has already been promoted")
	}
	return c.print(s, "This region is a standby without a source, with %s.\nStart its nodes, and run `redoubt promote`.", output.Plural(len(s.Shards), "shard", "shards"))
}

func newStatus() *cobra.Command {
	c := newCommand(&cobra.Command{
		Use: "status", Short: "Show a region's role in its pair",
		Long: `Shows the region's role, and what a switchover or promotion is waiting for. With --peer,
it also shows the other region's phase. "redoubt status" shows the lag.`,
		Example: `  redoubt standby status --dir west`,
	})
	c.addOtherFlags("peer")
	c.managed = managed.Call.ShowRegion
	return c.runs(func(ctx context.Context, r *switchover.Region) error {
		s, err := r.Status(ctx)
		if err != nil {
			return err
		}
		if *c.asJSON || s.Role == pairing.RoleNone {
			return c.print(s, "The cluster is not paired with another region.")
		}
		return printStatus(c.OutOrStdout(), s)
	})
}

func printStatus(w io.Writer, s *switchover.Status) error {
	rows := [][2]string{
		{"Role", string(s.Role)},
		{"Phase", fmt.Sprintf("%s since %s", s.Phase, output.Time(s.Since))},
		{"Generation", fmt.Sprint(s.Generation)},
		{"Other region", fmt.Sprintf("%s (%s)", s.PeerStore, cmp.Or(string(s.PeerPhase), s.PeerError, "run this command there to see its phase"))},
	}
	if !s.Settled {
		rows = append(rows, [2]string{"In progress", s.Waiting})
	}
	if s.Cancelled != "" {
		rows = append(rows, [2]string{"Last switchover", "cancelled: " + s.Cancelled})
	}
	for _, f := range s.Findings {
		rows = append(rows, [2]string{"Fitness", string(f.Severity) + ": " + f.Message})
	}
	for _, shard := range s.Shards {
		rows = append(rows, [2]string{fmt.Sprintf("Shard %d", shard.Shard), fmt.Sprintf("%s, sealed up to entry %d", shard.Mode, shard.Seq)})
	}
	return output.Details(w, rows)
}

func newDetach() *cobra.Command {
	c := newCommand(&cobra.Command{
		Use: "detach", Short: "Dissolve a pair of regions",
		Long: `Dissolves the pair from either region, even if the other one is lost. It deletes nothing.
The primary continues alone, and its mirror copies until you stop it. The standby stays
read-only. Promoting a standby that has left the pair makes it an independent cluster,
and never stops the other region. A detach cannot be undone: to pair the regions again,
delete the standby and create a new one.`,
		Example: `  redoubt standby detach --dir east`,
	})
	c.Flags().Bool("dry-run", false, "check the request and print its effects, but change nothing")
	c.addGenerationFlag()
	c.addOtherFlags("peer")
	c.managed = func(call managed.Call) error { return call.Detach(c.options.Generation) }
	return c.runs(func(ctx context.Context, r *switchover.Region) error {
		s, err := c.request(ctx, r.PlanDetach)
		if err != nil {
			return err
		}
		return managed.ExplainDetach(c.Command, "", s.Phase, func() error { return c.detach(ctx, r) })
	})
}

func (c *command) detach(ctx context.Context, r *switchover.Region) error {
	s, err := c.request(ctx, r.Detach)
	if err != nil {
		return err
	}
	if s.Role == pairing.RoleStandby {
		return c.print(s, "This region has left the pair, and stays read-only.")
	}
	return c.print(s, "This region has left the pair, and continues without a standby.")
}
