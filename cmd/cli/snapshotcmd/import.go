package snapshotcmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/describe"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/snapshot"
)

func newSnapshotImport() *cobra.Command {
	var from importOrigin
	cmd := &cobra.Command{
		Use: "import FILE...", Short: "Seed a new cluster from RDB or AOF files, or from a snapshot",
		Long: `Reads Redis persistence files (dump.rdb, appendonly.aof or a whole appendonlydir, from
Redis 5 to 8.10 or Valkey up to 9.2) or a snapshot's files, which may be gzipped. The
command merges them into one snapshot, verifies it like any other, and records in etcd
that the shard starts from it. Start the nodes afterwards; they load that snapshot.

You can also pass redis-server's working directory (CONFIG GET dir). The command then
reads its append-only files if there are any, and its RDB file otherwise.

The cluster must be new: no node has run yet, and it has no data in object storage. A
key may appear in only one of the files. Expired keys are skipped, as in Redis.
Unsupported data, such as module values, fails the import with an error that names it;
--skip-unsupported imports the rest and lists what was skipped.

The files of a sharded cluster must all be given, unless you add --allow-incomplete. A
snapshot's files are compared with the manifest.json next to them. Other files of a
cluster are refused if their keys leave a range of slots empty.

To restore another cluster's snapshot instead of files, use --from-cluster and
--from-snapshot. The snapshot is read from object storage and verified against its
manifest, without affecting that cluster. If that cluster's log is encrypted, include
its key in --encryption-key.

With --shards the new cluster is sharded. The keys are divided by hash slot, whatever
number of shards they come from, and every shard gets all functions, scripts and index
definitions. If the command is interrupted, run it again.

On a server, the snapshot is encrypted if those of the installation's new clusters are.

The command needs space in --temp-dir for all the data, and 512 MiB of memory plus a few
times the largest value. Append-only files are replayed in memory, so they need enough
for their data.

To seed a "redoubt dev" from a file, use "redoubt dev --import FILE.rdb".

` + exit.Help,
		Example: `  redis-cli --rdb dump.rdb
  redoubt snapshot import dump.rdb --cluster shop --etcd http://10.0.1.5:2379 --store s3://shop-redoubt/prod
  redoubt snapshot import a.rdb b.rdb c.rdb --shards 4 --config node.yaml
  redoubt snapshot import --config drill.yaml --from-cluster shop --from-snapshot before-deploy`,
		Args: func(cmd *cobra.Command, args []string) error {
			if from != (importOrigin{}) {
				return from.check(cmd, args)
			}
			if len(args) == 0 {
				return usage.Errorf(cmd, "%s needs at least one RDB or append-only file", cmd.CommandPath())
			}
			return nil
		},
	}
	var o snapshot.ImportOptions
	cmd.Flags().StringVar(&o.Name, "name", "", "snapshot name (default: the current time, such as 20260102T150405.000Z)")
	cmd.Flags().IntVar(&o.Shards, "shards", 0, "create a sharded cluster with this number of shards (default: one shard)")
	cmd.Flags().StringVar(&o.TempDir, "temp-dir", "", "directory that holds the RDB file until it is uploaded (default: the system's temporary directory)")
	cmd.Flags().IntVar(&o.Databases, flags.Databases, keyspace.DefaultDatabases, "number of databases the nodes will have; a file with keys in any other database is rejected")
	cmd.Flags().BoolVar(&o.SkipUnsupported, "skip-unsupported", false, "skip and list unsupported data, such as module values")
	cmd.Flags().BoolVar(&o.SkipUnsupportedIndexes, "skip-unsupported-indexes", false, "skip and list search indexes that cannot be imported, but no keys")
	cmd.Flags().BoolVar(&o.AllowIncomplete, "allow-incomplete", false, "import the files even if they hold only some shards of a cluster")
	cmd.Flags().StringVar(&from.cluster, "from-cluster", "", "cluster whose snapshot to restore, instead of reading files")
	cmd.Flags().StringVar(&from.snapshot, "from-snapshot", "", "name of the snapshot to restore")
	cmd.Flags().StringVar(&from.store, "from-store", "", "--store of the source cluster, on the same S3 service (default: this cluster's)")
	// The control plane's, for a point-in-time recovery.
	cmd.Flags().StringVar(&from.log, "from-log", "", "point in the log of --from-cluster, which uses the same etcd: a time, the number of an entry, or latest")
	cmd.Flags().Lookup("from-log").Hidden = true
	cmd.Flags().StringVar(&from.keys, "from-encryption-key", "", "--encryption-key of the source cluster (default: this cluster's)")
	cmd.Flags().Lookup("from-encryption-key").Hidden = true
	asJSON := output.AddJSONFlag(cmd)
	t := target.AddFlags(cmd)
	t.Sources.Names = append(t.Sources.Names, flags.Databases)
	cmd.RunE = target.Run(t, func(cmd *cobra.Command, s *target.Session, args []string) error {
		switch {
		case !cmd.Flags().Changed("shards"):
		case o.Shards < 1 || o.Shards > etcdfence.MaxShard+1:
			return usage.Errorf(cmd, "--shards must be between 1 and %d", etcdfence.MaxShard+1)
		case s.Select(target.AllUnlessFlag).Only:
			return usage.Errorf(cmd, "--shards fills all shards of a new cluster, and cannot be combined with --shard")
		default:
			s = s.On(0) // a node's configuration file may name any shard
		}
		if from.cluster != "" {
			if err := from.open(cmd.Context(), s, &o); err != nil {
				return err
			}
		}
		if err := adoptEncryption(cmd.Context(), s); err != nil {
			return err
		}
		began := time.Now()
		p := output.NewProgress(cmd.ErrOrStderr(), "importing")
		o.Progress, o.Shard, o.Files = p.Snapshot, s.Shard, args
		in, err := s.Recovery().Import(cmd.Context(), o)
		p.Done()
		if err != nil {
			return importError(err)
		}
		if *asJSON {
			return output.JSON(cmd.OutOrStdout(), in)
		}
		describe.Import(cmd.OutOrStdout(), in, time.Since(began))
		fmt.Fprintf(cmd.OutOrStdout(), "%s\n\n", nextStep(s, o))
		return printManifest(cmd.OutOrStdout(), s, in.Manifest)
	})
	return cmd
}

// adoptEncryption encrypts the snapshot if the new cluster's own will be. On a server, the installation's defaults decide that.
func adoptEncryption(ctx context.Context, s *target.Session) error {
	if s.Sources.From["encrypt-snapshots"] != flags.FromDefault || s.Master == nil {
		return nil
	}
	if !s.OnServer {
		return s.AdoptNodeEncryption(ctx)
	}

	state, err := home.Find().Load()
	if err != nil {
		return err
	}
	if state.Shared.Defaults >= spec.DefaultsV2 {
		s.Encryption.Snapshots = true
	}
	return nil
}

// nextStep says how to start the cluster that an import has seeded.
func nextStep(s *target.Session, o snapshot.ImportOptions) string {
	manyDatabases := o.Databases > keyspace.DefaultDatabases
	if s.OnServer {
		create := "redoubt cluster create " + s.Conn.Cluster
		if o.Shards > 1 {
			create += fmt.Sprintf(" --num-shards %d", o.Shards)
		}
		if manyDatabases {
			create += fmt.Sprintf(" --set %s=%d", flags.Databases, o.Databases)
		}
		return fmt.Sprintf("The cluster will start from this snapshot: run `%s --wait`, with a --node-memory that fits the data.", create)
	}

	with := ""
	if manyDatabases {
		with = fmt.Sprintf(", with --%s %d", flags.Databases, o.Databases)
	}
	if o.Shards > 1 {
		return fmt.Sprintf("Shards 0 to %d will start from this snapshot: start their nodes in cluster mode (--cluster-enabled)%s.", o.Shards-1, with)
	}
	return fmt.Sprintf("Shard %d will start from this snapshot: start its nodes%s.", s.Shard, with)
}

// importError adds what to do about it.
func importError(err error) error {
	switch {
	case errors.Is(err, recovery.ErrKnown):
		return fmt.Errorf("%w.\nFiles can be imported only into a new cluster: name a new cluster, or stop this one and remove its data", err)
	case errors.Is(err, snapshot.ErrDataLeft):
		return fmt.Errorf("%w.\nTo rebuild the shard from that data, run `redoubt recover`. To import the file, name a new cluster or remove the objects", err)
	}
	return describe.OwnerError(err)
}
