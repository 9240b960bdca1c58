package snapshotcmd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/managed"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
)

func newSnapshotDelete() *cobra.Command {
	return deleteCommand("delete", "deleted", "A snapshot that a control plane lists is deleted through that control plane.", func(cmd *cobra.Command) *target.Target {
		return target.AddVerbFlags(cmd, target.Verb{
			DirectFlags: []string{"force"}, AnyCluster: true, Owned: isListed,
			Need: func([]string) target.Need { return target.PrefersAPI },
		})
	})
}

// newSnapshotRemove is the former spelling. It is no alias, because clean-up scripts rely on its refusal to delete a
// control plane's backups.
func newSnapshotRemove() *cobra.Command {
	cmd := deleteCommand("rm", "removed", `Unlike "redoubt snapshot delete", it refuses a snapshot that a control plane lists.`, target.AddFlags)
	cmd.Aliases, cmd.Hidden = []string{"remove"}, true
	return cmd
}

func deleteCommand(verb, done, ifListed string, addTarget func(*cobra.Command) *target.Target) *cobra.Command {
	cmd := &cobra.Command{
		Use: verb + " NAME", Short: "Delete a snapshot",
		Long: `Deletes a snapshot: first its manifest, then its files. This cannot be undone. The log is
not changed.
` + ifListed + `

The command refuses if the shard's data could not be loaded without this snapshot, which
is the case when the segments before it have been deleted and no other snapshot covers
them. Create another snapshot first, or use --force and accept the data loss.

The files of an unfinished snapshot are deleted only once they are an hour old, because
another process may be creating it. If that process has exited, use --force.

` + exit.Help,
		Example: "  redoubt snapshot " + verb + " first",
		Args:    usage.OneArg("snapshot name"),
	}
	force := cmd.Flags().Bool("force", false, "delete the snapshot even if the data cannot be loaded without it, or if it is unfinished")
	asJSON := output.AddJSONFlag(cmd)
	t := addTarget(cmd)
	cmd.RunE = target.Run(t, func(cmd *cobra.Command, s *target.Session, args []string) error {
		if s.API != nil {
			return managed.For(cmd, s, managed.DefaultTimeout).DeleteSnapshot(args[0])
		}
		remove := s.Repo().RemoveAbandoned
		if !*force {
			unreadable, err := checkRemovable(cmd.Context(), s, args[0])
			if err != nil {
				return err
			}
			if !unreadable { // Remove's own checks need the manifest
				remove = s.Repo().Remove
			}
		}
		// This comes second because it may recommend --force, which skips the check above.
		if err := checkUnclaimed(cmd.Context(), s, args[0], *force); err != nil {
			return err
		}
		if err := remove(cmd.Context(), args[0]); err != nil {
			return err
		}
		if *asJSON {
			return output.JSON(cmd.OutOrStdout(), map[string]string{done: args[0]})
		}
		_, err := fmt.Fprintf(cmd.OutOrStdout(), "Snapshot %s was %s.\n", args[0], done)
		if t, _ := s.Fence().Topology(cmd.Context()); t != nil {
			return err // one shard's range is not the cluster's
		}
		// It may have been the oldest that the log leads on from. It is gone whether or not that can be told.
		if reach, _ := s.Repo().Reach(cmd.Context(), s.Shard, s.Fence()); err == nil && reach != nil {
			err = printReach(cmd.OutOrStdout(), s.Shard, reach)
		}
		return err
	})
	return cmd
}

// checkRemovable refuses to remove what the data cannot be loaded without. It reports whether the manifest is unreadable.
func checkRemovable(ctx context.Context, s *target.Session, name string) (unreadable bool, _ error) {
	if err := snapshot.CheckName(name); err != nil {
		return false, err
	}
	all, err := s.Repo().List(ctx)
	i := slices.IndexFunc(all, func(sum snapshot.Summary) bool { return sum.Name == name })
	if err != nil || i < 0 {
		return false, err
	}
	doomed := all[i].Manifest
	if unreadable = errors.Is(all[i].Err, s3segments.ErrUnreadable); unreadable {
		if doomed, err = describeFiles(ctx, s, all, all[i]); err != nil {
			return true, err
		}
	}
	return unreadable, checkUnneeded(ctx, s, all, name, doomed)
}

// describeFiles substitutes for an unreadable manifest. It refuses that of a repair, which forbids the use of earlier snapshots.
func describeFiles(ctx context.Context, s *target.Session, all []snapshot.Summary, sum snapshot.Summary) (*snapshot.Manifest, error) {
	shards, err := s.Store.Shards(ctx)
	if err != nil {
		return nil, err
	}
	if !slices.Contains(shards, s.Shard) { // it may have only snapshots
		shards = append(shards, s.Shard)
	}
	whole := new(snapshot.Manifest)
	for _, shard := range shards {
		switch part, err := snapshot.StandIn(ctx, s.Repo(), all, sum, shard); {
		case err != nil:
			return nil, err
		case part == nil:
		case part.Supersedes:
			return nil, fmt.Errorf("snapshot %s may be needed, because removing it could undo a repair: %w", sum.Name, sum.Err)
		default:
			whole.Shards = append(whole.Shards, part.Shards...)
		}
	}
	return whole, nil
}

// checkUnneeded requires that each of a snapshot's shards can be loaded without it.
func checkUnneeded(ctx context.Context, s *target.Session, all []snapshot.Summary, name string, doomed *snapshot.Manifest) error {
	if doomed == nil || doomed.Cut { // damaged, or no shard is loaded from it
		return nil
	}
	for i := range doomed.Shards {
		on := s.On(doomed.Shards[i].Shard)
		if removed, err := s.Repo().Tombstone(ctx, on.Shard); err != nil {
			return err
		} else if removed != nil {
			continue
		}
		if err := on.CheckOwner(ctx); err != nil {
			return err
		}
		st, err := on.Fence().State(ctx)
		if err != nil {
			return err
		}
		first := uint64(1) // if the log leads on from any other snapshot, it does from the furthest
		others, err := otherBase(ctx, s.Repo(), all, name, on.Shard)
		if err != nil {
			return err
		}
		if furthest := admin.NewestSnapshot(others, on.Shard); furthest != nil {
			first = furthest.Seq + 1
		}
		infos, err := on.Segments().ListRange(ctx, first, math.MaxUint64)
		if err != nil {
			return err
		}
		sealed := st.Sealed.Seq
		if seq := doomed.Shards[i].Position.Seq; seq > max(sealed, st.Tail) {
			sealed = seq // etcd was lost or restored from a backup, and a recovery may need this snapshot
		}
		if !loadableWithout(others, name, on.Shard, infos, sealed) {
			return fmt.Errorf("snapshot %s is needed: without it, the data of shard %d cannot be loaded, because its segments do not reach back to another intact snapshot or to the start of the log", name, on.Shard)
		}
	}
	return nil
}

// otherBase returns the furthest intact snapshot of a shard except the named one, if there is any. It reads its files.
func otherBase(ctx context.Context, repo *snapshot.Repo, all []snapshot.Summary, name string, shard int) ([]snapshot.Summary, error) {
	named := func(s snapshot.Summary) bool { return s.Name == name }
	for {
		all = slices.DeleteFunc(slices.Clone(all), named)
		furthest := admin.NewestSnapshot(all, shard)
		if furthest == nil {
			return nil, nil
		}
		name = furthest.Name
		base := all[slices.IndexFunc(all, named)]
		if err := snapshot.CheckFiles(ctx, repo, base.Manifest); !snapshot.Classify(err).OfObject() {
			return []snapshot.Summary{base}, err
		}
	}
}

// loadableWithout reports whether the log up to sealed can still be built when
// the named snapshot is gone: from the start of the log or from another snapshot,
// with segments from there on.
func loadableWithout(all []snapshot.Summary, name string, shard int, infos []s3segments.SegmentInfo, sealed uint64) bool {
	reaches := func(base uint64) bool { return s3segments.Extent(infos, base+1) >= sealed }
	if reaches(0) {
		return true
	}
	for _, sum := range all {
		if sum.Name == name || sum.Err != nil {
			continue
		}
		if part, err := sum.Manifest.Find(shard); err == nil && reaches(part.Position.Seq) {
			return true
		}
	}
	return false
}
