// Package repaircmd is `redoubt repair`.
package repaircmd

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

var actions = map[string]etcdfence.RepairAction{"primary": etcdfence.KeepPrimary, "log": etcdfence.KeepLog}

// New returns `redoubt repair`.
func New() *cobra.Command {
	cmd := &cobra.Command{
		Use: "repair", Short: "Resolve a difference between a shard's primary and its log",
		Long: `Keeps one version of a shard's data, after saving the other in the bucket. Use it when
the primary differs from the log, or when nodes cannot apply a log entry.

--keep primary publishes the primary's memory as a snapshot, which the replicas load.
Writes pause while that memory is read.

--keep log makes the primary step down and reload. Effects that cannot be applied are
left out. Unless a replica can take over, the shard is unavailable meanwhile.

If nothing differs, nothing changes. A repair that has begun continues if you interrupt
the command. In a sharded cluster, name the shard with --shard.

` + exit.Help,
		Example: "  redoubt repair --keep log\n  redoubt repair --cluster shop --shard 3 --keep primary",
		Args:    usage.NoArgs,
	}
	keep := cmd.Flags().String("keep", "", "version to keep: primary or log (required)")
	asJSON := output.AddJSONFlag(cmd)
	t := target.AddFlags(cmd)
	t.NoStore = true
	cmd.RunE = target.Run(t, func(cmd *cobra.Command, s *target.Session, _ []string) error {
		if actions[*keep] == "" {
			return usage.Errorf(cmd, "specify --keep primary or --keep log")
		}
		ctx, cancel := s.WhileRunning(cmd.Context())
		defer cancel()
		s, err := s.FailoverShard(ctx, "")
		if errors.Is(err, etcdfence.ErrSharded) {
			return fmt.Errorf("%w: choose a shard with --shard", etcdfence.ErrSharded)
		} else if err != nil {
			return err
		}
		p := output.NewProgress(cmd.ErrOrStderr(), "checking the shard")
		r, err := s.AdminShard().Repair(ctx, actions[*keep], func(step string) { p.Set("%s", step) })
		p.Done()
		switch {
		case err != nil && r.Node == "":
			return err
		case *asJSON:
			return errors.Join(err, output.JSON(cmd.OutOrStdout(), r))
		}
		return errors.Join(err, printResult(cmd.OutOrStdout(), r, s.Conn.Cluster, *keep))
	})
	return cmd
}

func printResult(w io.Writer, r admin.RepairResult, cluster, keep string) error {
	if r.Node == "" {
		_, err := fmt.Fprintf(w, "Found no difference between the primary of shard %d and its log; nothing was changed.\n", r.Shard)
		return err
	}
	kept, other := "the version of "+r.Node, "the log's version"
	if keep == "log" {
		kept, other = other, kept
	}
	var rows [][2]string
	add := func(applies bool, name, text string) {
		if applies {
			rows = append(rows, [2]string{name, text})
		}
	}
	add(r.Changed, "kept", fmt.Sprintf("%s, in shard %d", kept, r.Shard))
	add(r.Saved != "", "saved", other+", at "+r.Saved)
	add(r.Saved == "" && r.Changed, "saved", "nothing: the other version no longer exists")
	add(r.Skipped > 0, "skipped", fmt.Sprintf("the log's version lacks effects of %s, which cannot be applied; %s has logged their numbers", output.Plural(int64(r.Skipped), "entry", "entries"), r.Node))
	add(r.Snapshot != "", "snapshot", r.Snapshot)
	add(r.Snapshot != "" && r.Changed, "standby", verdict.NameCluster(fmt.Sprintf("if there is one, run `redoubt repair --keep log --shard %d` there once it has that snapshot", r.Shard), cluster))
	return output.Details(w, rows)
}
