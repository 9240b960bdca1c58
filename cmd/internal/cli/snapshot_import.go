package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/app/recovery"
	"github.com/redoubtdb/redoubt/internal/crypto/keyring"
	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/snapshot"
)

// databasesFlag is the same one as a node's: it is read from a node's file.
const databasesFlag = "databases"

func newSnapshotImport() *cobra.Command {
	var from importOrigin
	cmd := &cobra.Command{
		Use: "import FILE...", Short: "Seed a new cluster from RDB or AOF files, or from a snapshot",
		Long: `Reads Redis persistence files (dump.rdb, appendonly.aof or a whole appendonlydir, from
Redis 5 to 8.8 or Valkey up to 9.1) or a snapshot's files, which may be gzipped. The
command merges them into one snapshot, verifies it like any other, and records in etcd
that the shard starts from it. Start the nodes afterwards; they load that snapshot.

You can also pass redis-server's working directory (CONFIG GET dir). The command then
reads its append-only files if there are any, and its RDB file otherwise.

The cluster must be new: no node has run yet, and it has no data in object storage. A
key may appear in only one of the files. Expired keys are skipped, as in Redis.
Unsupported data, such as module values, fails the import with an error that names it;
--skip-unsupported imports the rest and lists what was skipped.

To restore another cluster's snapshot instead of files, use --from-cluster and
--from-snapshot. The snapshot is read from object storage and verified against its
manifest, without affecting that cluster. If that cluster's log is encrypted, include
its key in --encryption-key.

With --shards the new cluster is sharded. The keys are divided by hash slot, whatever
number of shards they come from, and every shard gets all functions, scripts and index
definitions. If the command is interrupted, run it again.

The command needs enough space in --temp-dir for all the data, and enough memory for
it. With --shards it needs memory only for the largest file (or appendonlydir) plus
one shard.

To seed a "redoubt dev" from a file, use "redoubt dev --import FILE.rdb".

` + exitHelp,
		Example: `  redis-cli --rdb dump.rdb
  redoubt snapshot import dump.rdb --cluster shop --etcd http://10.0.1.5:2379 --store s3://shop-redoubt/prod
  redoubt snapshot import a.rdb b.rdb c.rdb --shards 4 --config node.yaml
  redoubt snapshot import --config drill.yaml --from-cluster shop --from-snapshot before-deploy`,
		Args: func(cmd *cobra.Command, args []string) error {
			if from != (importOrigin{}) {
				return from.check(cmd, args)
			}
			if len(args) == 0 {
				return usagef(cmd, "%s needs at least one RDB or append-only file", cmd.CommandPath())
			}
			return nil
		},
	}
	o := snapshot.ImportOptions{Slots: allSlots}
	cmd.Flags().StringVar(&o.Name, "name", "", "snapshot name (default: the current time, such as 20260102T150405.000Z)")
	cmd.Flags().IntVar(&o.Shards, "shards", 0, "create a sharded cluster with this number of shards (default: one shard)")
	cmd.Flags().StringVar(&o.TempDir, "temp-dir", "", "directory that holds the RDB file until it is uploaded (default: the system's temporary directory)")
	cmd.Flags().IntVar(&o.Databases, databasesFlag, keyspace.DefaultDatabases, "number of databases the nodes will have; a file with keys in any other database is rejected")
	cmd.Flags().BoolVar(&o.SkipUnsupported, "skip-unsupported", false, "skip and list unsupported data, such as module values")
	cmd.Flags().BoolVar(&o.SkipUnsupportedIndexes, "skip-unsupported-indexes", false, "skip and list search indexes that cannot be imported, but no keys")
	cmd.Flags().StringVar(&from.cluster, "from-cluster", "", "cluster whose snapshot to restore, instead of reading files")
	cmd.Flags().StringVar(&from.snapshot, "from-snapshot", "", "name of the snapshot to restore")
	cmd.Flags().StringVar(&from.store, "from-store", "", "--store of the source cluster, on the same S3 service (default: this cluster's)")
	asJSON := addJSON(cmd)
	t := addTarget(cmd)
	t.sources.flags = append(t.sources.flags, databasesFlag)
	cmd.RunE = withTarget(t, func(cmd *cobra.Command, s *session, args []string) error {
		switch {
		case !cmd.Flags().Changed("shards"):
		case o.Shards < 1 || o.Shards > etcdfence.MaxShard+1:
			return usagef(cmd, "--shards must be between 1 and %d", etcdfence.MaxShard+1)
		case s.sources.from["shard"] == fromFlag:
			return usagef(cmd, "--shards fills all shards of a new cluster, and cannot be combined with --shard")
		default:
			s = s.on(0) // a node's configuration file may name any shard
		}
		if from.cluster != "" {
			var err error
			if o.From, err = from.open(cmd.Context(), s); err != nil {
				return err
			}
		}
		began := time.Now()
		p := newProgress(cmd.ErrOrStderr(), "importing")
		o.Progress, o.Shard, o.Files = p.snapshot, s.shard, args
		in, err := s.importData(cmd.Context(), o)
		p.done()
		if err != nil {
			return importError(err)
		}
		if *asJSON {
			return printJSON(cmd.OutOrStdout(), in)
		}
		describeImport(cmd.OutOrStdout(), in, time.Since(began))
		with := ""
		if o.Databases > keyspace.DefaultDatabases {
			with = fmt.Sprintf(", with --%s %d", databasesFlag, o.Databases)
		}
		if o.Shards > 1 {
			fmt.Fprintf(cmd.OutOrStdout(), "Shards 0 to %d will start from this snapshot: start their nodes in cluster mode (--cluster-enabled)%s.\n\n", o.Shards-1, with)
		} else {
			fmt.Fprintf(cmd.OutOrStdout(), "Shard %d will start from this snapshot: start its nodes%s.\n\n", s.shard, with)
		}
		return printManifest(cmd.OutOrStdout(), s, in.Manifest)
	})
	return cmd
}

// importData fills the session's shard, or all shards of a new sharded cluster.
func (s *session) importData(ctx context.Context, o snapshot.ImportOptions) (*snapshot.Imported, error) {
	if o.Shards <= 1 {
		return recovery.Import(ctx, s.repo(), s.fence(), o)
	}
	return recovery.ImportShards(ctx, s.repo(), func(n int) *etcdfence.Shard { return s.on(n).fence() }, o)
}

// importOrigin is the flags that name another cluster's snapshot.
type importOrigin struct{ cluster, snapshot, store string }

func (o *importOrigin) check(cmd *cobra.Command, files []string) error {
	if o.cluster == "" || o.snapshot == "" || len(files) > 0 {
		return usagef(cmd, "pass either files, or both --from-cluster and --from-snapshot")
	}
	if err := etcdfence.CheckName(o.cluster); err != nil {
		return usagef(cmd, "--from-cluster: %w", err)
	}
	return snapshot.CheckName(o.snapshot)
}

// open finds the snapshot before anything of the new cluster is stored. The copy of an encrypted one is
// encrypted, unless the command line says otherwise.
func (o *importOrigin) open(ctx context.Context, s *session) (*snapshot.Origin, error) {
	conn := s.conn
	conn.cluster, conn.store = o.cluster, cmp.Or(o.store, conn.store)
	store, err := conn.openStore(ctx, s.log, nil)
	if err != nil {
		return nil, err
	}
	repo := snapshot.Open(store, o.cluster, snapshot.Options{Logger: s.log, Keys: keyring.New(s.master, store, o.cluster)})
	m, err := repo.Show(ctx, o.snapshot)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", store.URL(""), err)
	}
	if err := m.RefusePartial(); err != nil {
		return nil, err
	}
	if m.Shards[0].Encrypted != nil && s.sources.from["encrypt-snapshots"] != fromFlag {
		s.encryption.snapshots = true
	}
	return &snapshot.Origin{Repo: repo, Snapshot: o.snapshot}, nil
}

// importError adds what to do about it.
func importError(err error) error {
	switch {
	case errors.Is(err, recovery.ErrKnown):
		return fmt.Errorf("%w.\nFiles can be imported only into a new cluster: name a new cluster, or stop this one and remove its data", err)
	case errors.Is(err, snapshot.ErrDataLeft):
		return fmt.Errorf("%w.\nTo rebuild the shard from that data, run `redoubt recover`. To import the file, name a new cluster or remove the objects", err)
	}
	return whoseFolder(err)
}

func describeImport(w io.Writer, in *snapshot.Imported, took time.Duration) {
	keys, into := 0, ""
	for i := range in.Manifest.Shards {
		keys += in.Manifest.Shards[i].Keys
	}
	if n := len(in.Manifest.Shards); n > 1 {
		into = fmt.Sprintf(" into %d shards", n)
	}
	fmt.Fprintf(w, "Imported %s%s as snapshot %s (took %s).\n", plural(keys, "key", "keys"), into, in.Manifest.Name, span(took))
	for _, note := range in.Notes {
		fmt.Fprintf(w, "Note: %s.\n", note)
	}
	if in.Expired > 0 {
		fmt.Fprintf(w, "Skipped: %s.\n", plural(in.Expired, "expired key", "expired keys"))
	}
	if in.Empty > 0 {
		fmt.Fprintf(w, "Skipped: %s.\n", plural(in.Empty, "empty key", "empty keys"))
	}
}
