package snapshotcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/internal/sys/priority"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/s3segments/bucketclock"
	"github.com/redoubtdb/redoubt/snapshot"
)

// An automatic snapshot shares a node's memory, so it reads ahead less and collects garbage sooner than other
// commands. That keeps its overhead within autosnap.Reserve.
const (
	automaticParallel  = 2
	automaticPrefetch  = 16 << 20
	automaticGCPercent = 25
)

// automaticMode selects the source and the steps. Control planes run the two steps on different machines.
type automaticMode struct{ fromStdin, noCreate, noCleanUp bool }

// newSnapshotAutomatic is what a node runs as a process of its own when a snapshot is due.
func newSnapshotAutomatic() *cobra.Command {
	cmd := &cobra.Command{
		Use: "automatic", Short: "Create an automatic snapshot for a node and remove older ones", Hidden: true,
		Long: `Nodes run this command when a snapshot is due; operators use "redoubt snapshot create".
It cleans up after an interrupted run, creates the snapshot, and removes older automatic
snapshots and the log before them. It runs only while its standard input is open and the
key named by REDOUBT_LEADER (as key@revision) exists in etcd.

` + exit.Help,
		Example: "  redoubt snapshot automatic --keep-snapshots 2",
		Args:    usage.NoArgs,
	}
	keep := cmd.Flags().Int("keep-snapshots", node.DefaultKeepSnapshots, "number of automatic snapshots to keep")
	minLog := bytesize.Size(node.DefaultMinLog)
	cmd.Flags().Var(&minLog, "min-log", "minimum size of obsolete log before any is removed")
	retention := snapshot.Retention{For: snapshot.DefaultRetention}
	flags.AddRetention(cmd.Flags(), &retention)
	var mode automaticMode
	cmd.Flags().BoolVar(&mode.fromStdin, "from-stdin", false, "read the node's data from standard input and minimize memory use")
	cmd.Flags().BoolVar(&mode.noCreate, "no-create", false, "only clean up")
	cmd.Flags().BoolVar(&mode.noCleanUp, "no-clean-up", false, "only create the snapshot")
	t := target.AddFlags(cmd)
	work := target.Run(t, func(cmd *cobra.Command, s *target.Session, _ []string) error {
		return makeAutomatic(cmd, s, snapshot.GCOptions{Keep: *keep, Retention: retention, MinLog: int64(minLog), Automated: true, Quick: true}, mode)
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		priority.Lower(priority.Lowest)
		_ = os.WriteFile("/proc/self/comm", []byte("redoubt"), 0) // started as /proc/self/exe it is called "exe"
		debug.SetGCPercent(automaticGCPercent)
		if mode.fromStdin {
			return work(cmd, args)
		}
		defer untilClosed(cmd)()
		return work(cmd, args)
	}
	return cmd
}

// untilClosed ends the command's context once its standard input ends.
func untilClosed(cmd *cobra.Command) context.CancelFunc {
	ctx, cancel := context.WithCancel(cmd.Context())
	cmd.SetContext(ctx)
	go func() {
		_, _ = io.Copy(io.Discard, cmd.InOrStdin())
		cancel()
	}()
	return cancel
}

func makeAutomatic(cmd *cobra.Command, s *target.Session, gc snapshot.GCOptions, mode automaticMode) error {
	ctx := cmd.Context()
	place, err := reconcile.ParseFence(os.Getenv(reconcile.FenceEnv))
	if err != nil {
		return fmt.Errorf("%s: %w; only nodes run this command, use `redoubt snapshot create` instead", reconcile.FenceEnv, err)
	}
	may := func(ctx context.Context) error {
		err := s.CheckFence(ctx, place)
		if errors.Is(err, reconcile.ErrDeposed) {
			err = errors.New("another node or control plane is now responsible for the shard's snapshots")
		}
		return errors.Join(s.CheckOwner(ctx), err)
	}
	o := s.RepoOptions(may)
	o.Parallel, o.Prefetch = automaticParallel, automaticPrefetch
	repo := snapshot.Open(s.Store, s.Conn.Cluster, o)
	if !mode.noCleanUp {
		if _, err := repo.RemoveUnfinished(ctx, s.Shard); err != nil {
			return err
		}
	}
	if !mode.noCreate {
		if err := createAutomatic(cmd, s, repo, mode.fromStdin); err != nil {
			return err
		}
	}
	if mode.noCleanUp {
		return nil
	}
	return cleanUpAutomatic(ctx, s, repo, gc)
}

func createAutomatic(cmd *cobra.Command, s *target.Session, repo *snapshot.Repo, fromStdin bool) error {
	ctx := cmd.Context()
	shard, err := s.SnapshotSource(ctx)
	if err != nil {
		return err
	}
	name := snapshot.AutomaticName(s.Shard, time.Now())
	if fromStdin {
		_, err = repo.CreateFromNode(ctx, snapshot.NodeOptions{Name: name, Source: snapshot.Automated, Shard: shard, Read: snapshot.ReceiveMemory(cmd.InOrStdin())})
	} else {
		_, err = repo.Create(ctx, snapshot.CreateOptions{Name: name, Source: snapshot.Automated, Shards: []snapshot.Source{shard}})
	}
	if err != nil {
		return saveHint(ctx, s, err)
	}
	return nil
}

func cleanUpAutomatic(ctx context.Context, s *target.Session, repo *snapshot.Repo, gc snapshot.GCOptions) error {
	gc.Heads = map[int]snapshot.Head{s.Shard: s.Fence()}
	run := func(plan *snapshot.Plan, err error) error {
		if err == nil {
			err = spareListedFiles(ctx, s, plan)
		}
		if err == nil && plan.Objects() > 0 {
			if err := bucketclock.CheckCleanUp(ctx, s.Store, plan.CreatedAt); err != nil {
				return err
			}
			_, err = repo.RunGC(ctx, plan, nil)
		}
		return err
	}
	if err := run(repo.PlanGC(ctx, gc)); err != nil {
		return fmt.Errorf("the snapshot was created, but older ones were not removed: %w", err)
	}
	// Removed shards have no nodes that could clean up after them.
	t, err := s.Fence().Topology(ctx)
	if err == nil && t.Members()[0] == s.Shard {
		planning, cancel := context.WithTimeout(ctx, time.Minute) // their etcd may be unavailable
		defer cancel()
		gc.Removed = snapshot.RemovedShards(t, s.History().Logs().Head)
		err = run(repo.PlanRemoved(planning, gc))
	}
	if err != nil {
		return fmt.Errorf("the snapshot was created, but removed shards were not cleaned up: %w", err)
	}
	return nil
}
