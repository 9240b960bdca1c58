package recovercmd

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/describe"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
)

// New returns `redoubt recover`.
func New() *cobra.Command {
	cmd := &cobra.Command{
		Use: "recover", Short: "Rebuild a cluster after etcd is lost or restored from a backup",
		Long: `Disaster recovery after etcd has lost its data. First check whether the disks of the old
etcd members can be brought back in their latest state.

With --all, the command recovers the whole installation. Leave the nodes running. It
shows a plan, saves the writes that only the nodes still hold, rebuilds every shard that
needs it, restores the control plane's state, and says whether acknowledged writes were
lost. The nodes then restart by themselves. On a machine of "redoubt server" it needs no
other flags, and also creates the new etcd. Elsewhere, start an empty etcd first.

Without --all, it rebuilds one cluster, whose nodes are stopped, from its snapshots and
segments alone. Writes that were not yet sealed are then lost: usually those of the last
few seconds. Start the nodes afterwards. The rest of this text describes that form.

If etcd was rolled back to an earlier state, for example by restoring its disks from a
backup, the shard continues from the end of the log in object storage. If nodes have
meanwhile written to the rolled-back etcd, those diverged entries are set aside first;
read them with "redoubt wal cat --aside". --keep-etcd does the opposite: it continues
the log in etcd and puts aside the diverged entries in object storage.

The command refuses to run while nodes are running, if it sees the log grow, or if etcd
already has the complete shard.

After a recovery, this etcd owns the shard's objects: a cluster that still uses
them with another etcd shuts down as soon as it notices. To return them to that cluster,
run this command against its etcd with --keep-etcd.

If a segment is damaged or missing, the command names it and reports the last entry
before it. Use --up-to to recover up to that entry; later entries are set aside.

In a sharded cluster, the command recovers every shard that needs it, and rebuilds the
list of shards if that is lost or outdated. Shards whose etcd has survived keep their log
heads, and their nodes may keep running. Register the additional etcd clusters first: a
surviving one as it was, and an empty one under the name of a lost one. --shard on the
command line limits the recovery to one shard, as long as etcd lists all shards.

To recover from the bucket of "redoubt mirror", give that bucket as --store, with an empty
etcd. The command stops the mirror for good, and also restores the users and parameters.

If the command is interrupted, run it again.

To recover a "redoubt dev", use "redoubt dev --recover".

` + exit.Help,
		Example: `  redoubt recover --all
  redoubt recover --all --config /etc/redoubt/node.yaml --dry-run
  redoubt recover --cluster shop --etcd http://10.0.1.5:2379 --store s3://shop-redoubt/prod --dry-run
  redoubt recover --config /etc/redoubt/node.yaml --shard 2`,
		Args: usage.NoArgs,
	}
	var o options
	cmd.Flags().BoolVar(&o.all, "all", false, "recover the whole installation, with the writes that running nodes hold")
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "with --all: do not ask for confirmation")
	cmd.Flags().BoolVar(&o.acceptLoss, "allow-data-loss", false, "with --all: continue although some acknowledged writes cannot be recovered")
	cmd.Flags().BoolVar(&o.force, "force", false, "with --all: replace the etcd of redoubt server although unreachable machines may still have its quorum")
	cmd.Flags().StringArrayVar(&o.dataDirs, "etcd-data-dir", nil, "with --all: also recover the writes in this data `directory` of a stopped etcd member; can be repeated")
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, "report what would be recovered without changing anything")
	cmd.Flags().BoolVar(&o.KeepEtcd, "keep-etcd", false, "if the logs in etcd and object storage have diverged, keep the one in etcd")
	cmd.Flags().Uint64Var(&o.UpTo, "up-to", 0, "last entry to recover, which must be the end of a segment or snapshot (default: all entries)")
	cmd.Flags().StringSliceVar(&o.LostEtcds, "lost-etcd", nil, "`name` of an additional etcd that was lost together with the main one; its shards are recovered into the registered ones")
	o.asJSON = output.AddJSONFlag(cmd)
	t := target.AddFlags(cmd)
	resolve := cmd.PreRunE
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		if err := o.check(cmd); err != nil {
			return err
		}
		t.NoCluster = o.all
		err := resolve(cmd, args)
		if errors.Is(err, dev.ErrNotRunning) {
			return fmt.Errorf("%w.\nTo recover a dev whose etcd/ is lost, run `redoubt dev --recover%s`", err, flags.DirArg(t.Dir))
		}
		if errors.Is(err, target.ErrNoCluster) {
			return usage.Errorf(cmd, "add --all to recover the installation from a lost etcd, or --cluster to recover one cluster into a working etcd")
		}
		return err
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if o.all {
			return t.Audit.RunDirect(cmd, &t.Conn, allCommand{&o, cmd, t}.run)
		}
		return target.Run(t, o.recoverCluster)(cmd, args)
	}
	return cmd
}

// options are the flags of `redoubt recover`.
type options struct {
	recovery.Options
	all, yes, acceptLoss, force bool
	dataDirs                    []string
	asJSON                      *bool
}

// check refuses the flags of the command's other form.
func (o *options) check(cmd *cobra.Command) error {
	others, text := []string{"yes", "allow-data-loss", "force", "etcd-data-dir"}, "--%s needs --all"
	if o.all {
		others, text = []string{"keep-etcd", "up-to", "shard"}, "--%s applies to one cluster: use it without --all"
	}
	for _, name := range others {
		if cmd.Flags().Changed(name) {
			return usage.Errorf(cmd, text, name)
		}
	}
	return nil
}

func (o *options) recoverCluster(cmd *cobra.Command, s *target.Session, _ []string) error {
	if o.KeepEtcd && o.UpTo > 0 {
		return usage.Errorf(cmd, "--up-to applies to the log in object storage, which --keep-etcd abandons: use only one of them")
	}
	p := output.NewProgress(cmd.ErrOrStderr(), "reading object storage")
	o.Progress = p.Snapshot
	r, err := recovery.RecoverMirror(cmd.Context(), s.Recovery(), s.Select(target.AllUnlessFlag), o.Options)
	p.Done()
	if errors.Is(err, recovery.ErrKnown) {
		return fmt.Errorf("%w.\nThere is nothing to recover: start the shard's nodes and they will load their data", err)
	}
	if errors.Is(err, snapshot.ErrNotFound) {
		return fmt.Errorf("%w.\nIf --store and --cluster are correct, nothing was ever sealed: start the shard's nodes and they will start empty", err)
	}
	if err == nil {
		err = o.settleRescue(cmd, s, r)
	}
	if err != nil {
		return err
	}
	if *o.asJSON && r.Members == nil {
		return output.JSON(cmd.OutOrStdout(), r.Shards[0])
	} else if *o.asJSON {
		return output.JSON(cmd.OutOrStdout(), r)
	}
	if r.Members == nil {
		s.NoteScope(cmd, target.AllUnlessFlag)
	}
	fmt.Fprintln(cmd.OutOrStdout(), describe.Recoveries(r, o.DryRun))
	if o.DryRun {
		_, err = fmt.Fprintln(cmd.OutOrStdout(), "\nNothing was changed (--dry-run).")
	} else if r.Members != nil {
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "\nStart the nodes of shards %v. A recovered shard serves once all of them have a primary.\n", r.Members)
	} else {
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "\nShard %d is rebuilt in etcd. Start its nodes.\n", s.Shard)
	}
	return err
}

// settleRescue warns of saved entries that the recovery does not use, and releases nodes that an unfinished --all has stopped.
func (o *options) settleRescue(cmd *cobra.Command, s *target.Session, r *recovery.Result) error {
	for _, shard := range r.Shards {
		e, err := s.Recovery().Extent(cmd.Context(), shard.Shard)
		for _, text := range e.Differing {
			r.Notes = append(r.Notes, text+". Leave it running until it exits, with its data saved under aside/repair/")
		}
		if err == nil && e.Reported > shard.Position.Seq && !*o.asJSON {
			r.Notes = append(r.Notes, fmt.Sprintf("nodes have saved the log of shard %d up to entry %d, which only `redoubt recover --all` uses", shard.Shard, e.Reported))
		}
		if o.DryRun {
			continue
		}
		if err := rescue.Open(s.Store, shard.Shard).Release(cmd.Context()); err != nil {
			return fmt.Errorf("shard %d is recovered, but its nodes may still be waiting; run `redoubt recover --all`: %w", shard.Shard, err)
		}
	}
	return nil
}
