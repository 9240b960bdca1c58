package recovercmd

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/describe"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/output"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/target"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/usage"
	"github.com/redoubtdb/redoubt/internal/app/dev"
	"github.com/redoubtdb/redoubt/internal/app/recovery"
	"github.com/redoubtdb/redoubt/snapshot"
)

// New returns `redoubt recover`.
func New() *cobra.Command {
	cmd := &cobra.Command{
		Use: "recover", Short: "Rebuild a cluster after etcd is lost or restored from a backup",
		Long: `Disaster recovery: rebuilds a shard in a new, empty etcd from object storage alone,
after the old etcd is permanently lost. The command loads the newest valid snapshot and
all later segments, reports the last entry that it recovered, and initializes the new
etcd to continue from there. Start the nodes afterwards.

Acknowledged writes that were not yet sealed (the log head) existed only in etcd and are
lost with it, and there is no way to tell how many there were. This is usually the last
few seconds of writes, but can be more if object storage was unavailable. So first check
whether the disks of the old etcd members can be recovered in their latest state.

If etcd was rolled back to an earlier state, for example by restoring its disks from a
backup, the shard continues from the end of the log in object storage. If nodes have
meanwhile written to the rolled-back etcd, those diverged entries are set aside first;
read them with "redoubt wal cat --aside". --keep-etcd does the opposite: it continues
the log in etcd and puts aside the diverged entries in object storage.

The command refuses to run while nodes are running, or if etcd already has the complete
shard. After a recovery, this etcd owns the shard's objects: a cluster that still uses
them with another etcd shuts down as soon as it notices. To return them to that cluster,
run this command against its etcd with --keep-etcd.

If a segment is damaged or missing, the command names it and reports the last entry
before it. Use --up-to to recover up to that entry; later entries are set aside.

In a sharded cluster, the command recovers every shard that needs it, and rebuilds the
list of shards if that is lost or outdated. Shards whose etcd has survived keep their log
heads, and their nodes may keep running. Register the additional etcd clusters first: a
surviving one as it was, and an empty one under the name of a lost one. --shard on the
command line limits the recovery to one shard, as long as etcd lists all shards.

If the command is interrupted, run it again.

To recover a "redoubt dev", use "redoubt dev --recover".

` + exit.Help,
		Example: `  redoubt recover --cluster shop --etcd http://10.0.1.5:2379 --store s3://shop-redoubt/prod --dry-run
  redoubt recover --config /etc/redoubt/node.yaml --shard 2`,
		Args: usage.NoArgs,
	}
	var o recovery.Options
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, "report what would be recovered without changing anything")
	cmd.Flags().BoolVar(&o.KeepEtcd, "keep-etcd", false, "if the logs in etcd and object storage have diverged, keep the one in etcd")
	cmd.Flags().Uint64Var(&o.UpTo, "up-to", 0, "last entry to recover, which must be the end of a segment or snapshot (default: all entries)")
	cmd.Flags().StringSliceVar(&o.LostEtcds, "lost-etcd", nil, "`name` of an additional etcd that was lost together with the main one; its shards are recovered into the registered ones")
	asJSON := output.AddJSONFlag(cmd)
	t := target.AddFlags(cmd)
	resolve := cmd.PreRunE
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		err := resolve(cmd, args)
		if errors.Is(err, dev.ErrNotRunning) {
			return fmt.Errorf("%w.\nTo recover a dev whose etcd/ is lost, run `redoubt dev --recover%s`", err, flags.DirArg(t.Dir))
		}
		return err
	}
	cmd.RunE = target.Run(t, func(cmd *cobra.Command, s *target.Session, _ []string) error {
		if o.KeepEtcd && o.UpTo > 0 {
			return usage.Errorf(cmd, "--up-to applies to the log in object storage, which --keep-etcd abandons: use only one of them")
		}
		p := output.NewProgress(cmd.ErrOrStderr(), "reading object storage")
		o.Progress = p.Snapshot
		r, err := s.Recovery().Recover(cmd.Context(), s.Select(target.AllUnlessFlag), o)
		p.Done()
		if errors.Is(err, recovery.ErrKnown) {
			return fmt.Errorf("%w.\nThere is nothing to recover: start the shard's nodes and they will load their data", err)
		}
		if errors.Is(err, snapshot.ErrNotFound) {
			return fmt.Errorf("%w.\nIf --store and --cluster are correct, nothing was ever sealed: start the shard's nodes and they will start empty", err)
		}
		if err != nil {
			return err
		}
		if *asJSON && r.Members == nil {
			return output.JSON(cmd.OutOrStdout(), r.Shards[0])
		} else if *asJSON {
			return output.JSON(cmd.OutOrStdout(), r)
		}
		if r.Members == nil {
			s.NoteScope(cmd, target.AllUnlessFlag)
		}
		fmt.Fprintln(cmd.OutOrStdout(), describe.Recoveries(r))
		if o.DryRun {
			_, err = fmt.Fprintln(cmd.OutOrStdout(), "\nNothing was changed (--dry-run).")
		} else if r.Members != nil {
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "\nStart the nodes of shards %v. A recovered shard serves once all of them have a primary.\n", r.Members)
		} else {
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "\nShard %d is rebuilt in etcd. Start its nodes.\n", s.Shard)
		}
		return err
	})
	return cmd
}
