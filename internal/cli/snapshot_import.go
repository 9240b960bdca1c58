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
		Use: "import FILE...", Short: "Begin a new cluster with the data of a redis-server's files",
		Long: `Reads what a redis-server persists (dump.rdb, appendonly.aof, or the whole
appendonlydir, of Redis 5 to 8.8 and Valkey up to 9.1) or a snapshot has, makes one
snapshot of it all, checks it like any other, and tells etcd that the shard begins with
it. Start the nodes afterwards: they load it. Files may be gzipped.

The folder that redis-server runs in (CONFIG GET dir) may be named too: then its
append-only files are read if it has some, and its RDB file otherwise.

The cluster must be new: no node has run, and nothing of it is in object storage. A
key may be in one of the files only. Keys that have expired are left out, as Redis
leaves them out. What has no equivalent here, such as the values of modules, is
refused by name; --skip-unsupported imports the rest and lists what was left out.

--from-cluster and --from-snapshot name another cluster's snapshot in place of files.
It is read from object storage and checked against its manifest; that cluster notices
nothing. If its log is encrypted, its key must be among those of --encryption-key.

It needs memory for all the data and room for one file in --temp-dir.

A "redoubt dev" begins with a file by "redoubt dev --import FILE.rdb".

` + exitHelp,
		Example: `  redis-cli --rdb dump.rdb
  redoubt snapshot import dump.rdb --cluster shop --etcd http://10.0.1.5:2379 --store s3://shop-redoubt/prod
  redoubt snapshot import --config drill.yaml --from-cluster shop --from-snapshot before-deploy`,
		Args: func(cmd *cobra.Command, args []string) error {
			if from != (importOrigin{}) {
				return from.check(cmd, args)
			}
			if len(args) == 0 {
				return usagef(cmd, "%s needs one RDB or append-only file, or more", cmd.CommandPath())
			}
			return nil
		},
	}
	o := snapshot.ImportOptions{Slots: allSlots}
	cmd.Flags().StringVar(&o.Name, "name", "", "name of the snapshot (default: the time, as in 20260102T150405.000Z)")
	cmd.Flags().StringVar(&o.TempDir, "temp-dir", "", "directory for the file until it is uploaded (default: the system's)")
	cmd.Flags().IntVar(&o.Databases, databasesFlag, keyspace.DefaultDatabases, "number of databases that the nodes will have: a file with keys in others is refused")
	cmd.Flags().BoolVar(&o.SkipUnsupported, "skip-unsupported", false, "leave out what has no equivalent, such as the values of modules, and list it")
	cmd.Flags().StringVar(&from.cluster, "from-cluster", "", "cluster whose snapshot to begin with, in place of files")
	cmd.Flags().StringVar(&from.snapshot, "from-snapshot", "", "name of that snapshot")
	cmd.Flags().StringVar(&from.store, "from-store", "", "that cluster's --store, at the same service (default: this one's)")
	asJSON := addJSON(cmd)
	t := addTarget(cmd)
	t.sources.flags = append(t.sources.flags, databasesFlag)
	cmd.RunE = withTarget(t, func(cmd *cobra.Command, s *session, args []string) error {
		if from.cluster != "" {
			var err error
			if o.From, err = from.open(cmd.Context(), s); err != nil {
				return err
			}
		}
		began := time.Now()
		p := newProgress(cmd.ErrOrStderr(), "importing")
		o.Progress, o.Shard, o.Files = p.snapshot, s.shard, args
		in, err := recovery.Import(cmd.Context(), s.repo(), s.fence(), o)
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
		fmt.Fprintf(cmd.OutOrStdout(), "Shard %d begins with it: start its nodes%s.\n\n", s.shard, with)
		return printManifest(cmd.OutOrStdout(), s, in.Manifest)
	})
	return cmd
}

// importOrigin is the flags that name another cluster's snapshot.
type importOrigin struct{ cluster, snapshot, store string }

func (o *importOrigin) check(cmd *cobra.Command, files []string) error {
	if o.cluster == "" || o.snapshot == "" || len(files) > 0 {
		return usagef(cmd, "give either files, or --from-cluster and --from-snapshot")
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
	if m.Shards[0].Encrypted != nil && s.sources.from["encrypt-snapshots"] != fromFlag {
		s.encryption.snapshots = true
	}
	return &snapshot.Origin{Repo: repo, Snapshot: o.snapshot}, nil
}

// importError adds what to do about it.
func importError(err error) error {
	switch {
	case errors.Is(err, recovery.ErrKnown):
		return fmt.Errorf("%w.\nA file can only be what a cluster begins with: name a new cluster, or stop this one and remove its data", err)
	case errors.Is(err, snapshot.ErrDataLeft):
		return fmt.Errorf("%w.\nTo rebuild the shard from that, run `redoubt recover`; to begin with the file, name a new cluster, or remove the objects", err)
	}
	return whoseFolder(err)
}

func describeImport(w io.Writer, in *snapshot.Imported, took time.Duration) {
	fmt.Fprintf(w, "Imported %s as snapshot %s, after %s.\n", plural(in.Manifest.Shards[0].Keys, "key", "keys"), in.Manifest.Name, span(took))
	for _, note := range in.Notes {
		fmt.Fprintf(w, "Note: %s.\n", note)
	}
	if in.Expired > 0 {
		fmt.Fprintf(w, "Left out: %s.\n", plural(in.Expired, "expired key", "expired keys"))
	}
	if in.Empty > 0 {
		fmt.Fprintf(w, "Left out: %s.\n", plural(in.Empty, "key without elements", "keys without elements"))
	}
}
