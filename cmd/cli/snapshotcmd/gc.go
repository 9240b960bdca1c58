package snapshotcmd

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/describe"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/config/autosnap"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/s3segments/bucketclock"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// GCResult is what a clean-up did or would do, for --json.
type GCResult struct {
	DryRun bool           `json:"dry_run"`
	Stored string         `json:"stored,omitempty"` // URL of the stored plan
	Plan   *snapshot.Plan `json:"plan"`
	// Managed are the old snapshots that stay because a control plane owns them.
	Managed []string `json:"managed,omitempty"`
	// Named are the other old snapshots that stay because they are not automatic.
	Named []string `json:"named,omitempty"`

	retention snapshot.Retention
}

func newSnapshotGC() *cobra.Command {
	cmd := &cobra.Command{
		Use: "gc", Short: "Delete old automatic snapshots and log segments that are no longer needed",
		Long: `Deletes everything that is not needed to restore the newest snapshots and the writes
after them: older automatic snapshots, segments whose entries are in the newest snapshots,
and objects left behind by crashed nodes and snapshot processes. The snapshots to keep are
downloaded and verified first. A damaged snapshot does not count as kept and is not
deleted. Nor is a snapshot that a control plane owns. A deletion cannot be undone.

Older named snapshots, which are all that a node did not take automatically, stay and are
listed. They can be restored without the log. --delete-named deletes them too.

For point-in-time recovery, the log and one snapshot per day are also kept for the
nodes' --log-retention (24h if no node reports one). This command's --log-retention
overrides that setting; with 0, everything that the newest snapshots do not need is
deleted. The log and the automatic snapshots of a shard that resharding has removed are
deleted once the retention no longer covers that shard.

Before it deletes anything, the command stores its plan, with a reason for each object,
under gc/ in object storage. --dry-run prints the plan and deletes nothing.

` + exit.Help,
		Example: `  redoubt snapshot gc --dry-run
  redoubt snapshot gc --keep-snapshots 7 --delete-named`,
		Args: usage.NoArgs,
	}
	var o snapshot.GCOptions
	f := cmd.Flags()
	f.IntVar(&o.Keep, "keep-snapshots", 3, "number of newest valid snapshots to keep of each shard")
	f.DurationVar(&o.Grace, "grace", snapshot.DefaultGrace, "minimum age of an orphaned object before it is deleted")
	f.BoolVar(&o.Quick, "quick", false, "read only the snapshots that replace what is deleted, and verify the file sizes of the others")
	flags.AddRetention(f, &o.Retention)
	f.BoolVar(&o.LogOnly, "log-only", false, "delete only log segments; old snapshots are kept, but without the log after them")
	deleteNamed := f.Bool("delete-named", false, "also delete named snapshots that are older than the kept ones")
	dryRun := f.Bool("dry-run", false, "print the plan and delete nothing")
	asJSON := output.AddJSONFlag(cmd)
	t := target.AddFlags(cmd)
	t.Sources.Names = append(t.Sources.Names, flags.Retention, flags.RetentionSize)
	cmd.RunE = target.Run(t, func(cmd *cobra.Command, s *target.Session, _ []string) error {
		if o.Keep < 1 {
			return usage.Errorf(cmd, "--keep-snapshots must be at least 1")
		}
		if *deleteNamed && o.LogOnly {
			return usage.Errorf(cmd, "--log-only deletes no snapshot, and cannot be combined with --delete-named")
		}
		s.NoteScope(cmd, target.AllUnlessSet)
		p := output.NewProgress(cmd.ErrOrStderr(), "listing snapshots and segments")
		r := GCResult{DryRun: *dryRun}
		err := collectGarbage(cmd, s, o, *deleteNamed, p, &r)
		p.Done()
		if err != nil {
			return err
		}
		if *asJSON {
			return output.JSON(cmd.OutOrStdout(), r)
		}
		return r.print(cmd.OutOrStdout())
	})
	return cmd
}

func collectGarbage(cmd *cobra.Command, s *target.Session, o snapshot.GCOptions, deleteNamed bool, p *output.Progress, r *GCResult) error {
	ctx := cmd.Context()
	list := s.Fence().AllNodes // any of them may have the longest retention
	if s.Select(target.AllUnlessSet).Only {
		list = s.Fence().Nodes
	}
	nodes, err := list(ctx)
	if err != nil {
		return err
	}
	if o.Retention, err = gcRetention(ctx, s, o.Retention, nodes); err != nil {
		return err
	}
	r.retention = o.Retention
	if err := selectForGC(ctx, s, nodes, &o); err != nil {
		return err
	}
	o.Progress = p.Snapshot
	if r.Plan, err = s.Repo().PlanGC(ctx, o); err != nil {
		return err
	}
	if r.Managed, err = spareClaimed(ctx, s, r.Plan); err != nil {
		return err
	}
	if !deleteNamed {
		r.Named = r.Plan.SpareNamed()
	}
	if r.DryRun || r.Plan.Objects() == 0 {
		return nil
	}
	if err := bucketclock.CheckCleanUp(ctx, s.Store, r.Plan.CreatedAt); err != nil {
		return err
	}
	for shard := range o.Heads { // each deletion checks only the session's shard
		if err := s.On(shard).CheckOwner(ctx); err != nil {
			return err
		}
	}
	key, err := s.Repo().RunGC(ctx, r.Plan, p.Snapshot)
	r.Stored = s.Store.URL(key)
	return err
}

// selectForGC chooses the shards to clean up. Unless one is named, those of a sharded cluster count even without nodes.
func selectForGC(ctx context.Context, s *target.Session, nodes []etcdfence.NodeInfo, o *snapshot.GCOptions) error {
	t, err := s.Fence().Topology(ctx)
	if err != nil {
		return err
	}
	shards := clusterlog.LayoutOf(t).Select(s.Select(target.AllUnlessSet), nodes)
	if t != nil && !s.Select(target.AllUnlessSet).Only {
		shards, o.Removed = nil, snapshot.RemovedShards(t, s.History().Logs().Head)
		for _, shard := range t.Members() {
			if st, err := s.On(shard).Fence().State(ctx); err != nil {
				return err
			} else if st.Initialized {
				shards = append(shards, shard)
			}
		}
		if len(shards) == 0 { // no heads would mean all snapshots
			return etcdfence.ErrNotInitialized
		}
	}
	o.Heads = map[int]snapshot.Head{}
	for _, shard := range shards {
		o.Heads[shard] = s.On(shard).Fence()
	}
	return nil
}

func (r *GCResult) print(w io.Writer) error {
	p := r.Plan
	for _, d := range p.Damaged {
		fmt.Fprintf(w, "damaged, skipped: %s\n", d)
	}
	for _, k := range p.Keep {
		fmt.Fprintf(w, "keep    snapshot %s, %s\n", k.Name, k.Why)
	}
	for _, name := range r.Managed {
		fmt.Fprintf(w, "keep    snapshot %s, which a control plane owns\n", name)
	}
	for _, name := range r.Named {
		fmt.Fprintf(w, "keep    snapshot %s, which is named (--delete-named deletes it)\n", name)
	}
	if r.retention.For > 0 {
		fmt.Fprintf(w, "keep    the log for %s\n", describe.Retention(r.retention))
	}
	for _, s := range p.Remove {
		fmt.Fprintf(w, "delete  snapshot %s, %s\n", s.Name, s.Why)
	}
	for _, o := range p.Delete {
		fmt.Fprintf(w, "delete  %s, %s\n", o.Key, o.Why)
	}
	what := fmt.Sprintf("%s, %s", output.Plural(p.Objects(), "object", "objects"), output.Size(p.Bytes()))
	var err error
	switch {
	case p.Objects() == 0:
		_, err = fmt.Fprintln(w, "There is nothing to delete.")
	case r.DryRun:
		_, err = fmt.Fprintf(w, "Would delete %s. Nothing was deleted (--dry-run).\n", what)
	default:
		_, err = fmt.Fprintf(w, "Deleted %s. The plan is in %s\n", what, r.Stored)
	}
	if p.More && err == nil {
		_, err = fmt.Fprintln(w, "There is more to delete than fits in one plan: run the command again.")
	}
	return err
}

// gcRetention is what a clean-up keeps: what its command line says, else the most of what its other
// sources and the cluster do. A forgotten flag must not delete what the nodes were told to keep.
func gcRetention(ctx context.Context, s *target.Session, given snapshot.Retention, nodes []etcdfence.NodeInfo) (snapshot.Retention, error) {
	r, known := admin.RetentionOf(nodes)
	if !known || s.Sources.From[flags.RetentionSize] == flags.FromFlag {
		r.MaxBytes = given.MaxBytes
	}
	switch from := s.Sources.From[flags.Retention]; {
	case from == flags.FromFlag:
		r.For = given.For
	case known || from != flags.FromDefault:
		r.For = max(r.For, given.For)
	default:
		r.For = snapshot.DefaultRetention
		p, err := s.Fence().Parameter(ctx, flags.Retention)
		if p.Value != "" {
			r.For, err = autosnap.ParseRetention(p.Value)
		}
		return r, errors.Join(err, p.Err)
	}
	return r, nil
}
