package snapshotcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/describe"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/nodeconn"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/output"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/target"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/usage"
	"github.com/redoubtdb/redoubt/snapshot"
)

// New returns `redoubt snapshot`.
func New() *cobra.Command {
	cmd := usage.Group("snapshot", "Create, list, verify, import and remove snapshots",
		`A snapshot is a backup in object storage: one RDB file per shard, and a JSON manifest.
This command builds it from the previous snapshot and the log, so it
puts no load on the serving nodes. A snapshot is published only after its file has been
read back and verified.

Redis 7.0 can load the files, with two exceptions: hash fields with an expiry need
Redis 7.4, and JSON documents need a JSON module.

`+exit.Help)
	cmd.AddCommand(newSnapshotCreate(), newSnapshotCopy(), newSnapshotDecrypt(), newSnapshotList(), newSnapshotShow(), newSnapshotVerify(), newSnapshotRemove(), newSnapshotGC(), newSnapshotImport(), newSnapshotAutomatic())
	return cmd
}

func newSnapshotCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create", Short: "Create a snapshot of the current state or of a point in time",
		Long: `Creates a snapshot of a shard's current state. The command merges the newest valid
snapshot with the log after it, writes an RDB file, reads that file back to verify
it, uploads it, verifies the upload, and finally publishes the manifest.

For point-in-time recovery, use --at. The snapshot then contains every write
acknowledged before that time and no write sent after it, by the primary's clock.
"redoubt status" shows how far back you can go. The running cluster is not changed; to
start a new cluster from the snapshot, use "redoubt snapshot import --from-cluster".

The command needs 512 MiB of memory, or more for very large values, and space in
--temp-dir for the RDB file and that part of the log. If it fails, it publishes nothing
and removes what it uploaded.

If part of the log in object storage is missing or damaged, the snapshot cannot be built
from there. Running nodes still have the data, but no node can restart. In that case use
--from-node, which saves a node's in-memory data and verifies and publishes it in the
same way. Choose a replica: it pauses replication while its data is read, then catches
up. A primary without replicas blocks writes for that time. The Redis user needs access
to all keys and to the SNAPSHOT command.

In a sharded cluster, the snapshot covers all shards at one moment, with one RDB file per
shard. Every key is in exactly one file, also during resharding. The shards are processed
one at a time. With --at, the order of writes across shards holds only beyond the clock
skew between their primaries. --shard or --from-node saves one shard only, from which its
nodes can start.

` + exit.Help,
		Example: `  redoubt snapshot create
  redoubt snapshot create --from-node 10.0.2.17:6379
  redoubt snapshot create --dir ./redoubt-data --name before-migration
  redoubt snapshot create --at 2026-12-18T14:31:59Z --name before-deploy
  redoubt snapshot create --at -10m
  redoubt snapshot create --at-seq 120431 --name at-120431`,
		Args: usage.NoArgs,
	}
	var o snapshot.CreateOptions
	cmd.Flags().StringVar(&o.Name, "name", "", "snapshot name (default: the current time, such as 20260102T150405.000Z)")
	cmd.Flags().Uint64Var(&o.UpTo, "up-to", 0, "alias for --at-seq")
	flags.AddAt(cmd, &o.At, &o.UpTo)
	cmd.Flags().StringVar(&o.TempDir, "temp-dir", "", "directory that holds the RDB file until it is uploaded (default: the system's temporary directory)")
	cmd.Flags().StringVar(&o.Resource, "resource", "", "ID of the control plane's resource, for the manifest")
	cmd.Flags().Lookup("resource").Hidden = true
	var from nodeconn.Access
	cmd.Flags().StringVar(&from.Node, "from-node", "", "ID or address of a node whose in-memory data to save, instead of reading object storage")
	from.AddFlags(cmd)
	asJSON := output.AddJSONFlag(cmd)
	t := target.AddFlags(cmd)
	t.Sources.Names = append(t.Sources.Names, "requirepass")
	cmd.RunE = target.Run(t, func(cmd *cobra.Command, s *target.Session, _ []string) error {
		if from.Node != "" && (o.UpTo != 0 || !o.At.IsZero()) {
			return usage.Errorf(cmd, "--from-node saves the node's current data, not an earlier state: remove --up-to, --at and --at-seq")
		}
		if o.UpTo != 0 && !o.At.IsZero() {
			return usage.Errorf(cmd, "use only one of --at and --up-to")
		}
		s, whole, err := s.SnapshotShard(cmd.Context(), from.Node, o)
		if err != nil {
			return err
		}
		source, err := s.SnapshotSource(cmd.Context())
		if err != nil {
			return err
		}
		var stepped []string
		o.Stepped = func(note string) { stepped = append(stepped, note) }
		if o.Name != "" {
			if err := snapshot.CheckName(o.Name); err != nil {
				return err
			}
		}
		if err := s.AdoptNodeEncryption(cmd.Context()); err != nil {
			return err
		}
		began := time.Now()
		p := output.NewProgress(cmd.ErrOrStderr(), "creating the snapshot")
		o.Progress = p.Snapshot
		if !whole {
			o.Shards = []snapshot.Source{source}
		}
		var m *snapshot.Manifest
		if whole {
			m, err = s.Repo().CreateCut(cmd.Context(), s.History().Logs(), o)
		} else if from.Node != "" {
			m, err = createFromNode(cmd, s, &from, o)
		} else if m, err = s.Repo().Create(cmd.Context(), o); err != nil && !errors.Is(err, snapshot.ErrOutOfReach) {
			err = saveHint(cmd.Context(), s, err)
		}
		p.Done()
		for _, note := range stepped {
			fmt.Fprintf(cmd.ErrOrStderr(), "Note: %s\n", note)
		}
		if errors.Is(err, snapshot.ErrEtcdLacks) {
			fmt.Fprintf(cmd.ErrOrStderr(), "%v.\nNow stop all nodes of the shard and run `redoubt recover` to continue from this snapshot.\n", err)
			err = nil
		}
		if err != nil {
			return err
		}
		if part := &m.Shards[0]; !whole && part.Sharded && part.Slots != target.AllSlots {
			fmt.Fprintf(cmd.ErrOrStderr(), "Note: the cluster is sharded, and this snapshot holds only shard %d.\n", s.Shard)
		}
		if *asJSON {
			return output.JSON(cmd.OutOrStdout(), m)
		}
		fmt.Fprintf(cmd.OutOrStdout(), "Snapshot %s is verified and published (took %s).\n\n", m.Name, output.Duration(time.Since(began)))
		return printManifest(cmd.OutOrStdout(), s, m)
	})
	return cmd
}

func newSnapshotList() *cobra.Command {
	cmd := &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List snapshots, newest first",
		Long: `Lists the published snapshots, newest first. The command reads only their manifests;
"redoubt snapshot verify" checks the files. AGE is the age of the data in the snapshot.
The last line shows how far back "redoubt snapshot create --at" can go.

` + exit.Help,
		Example: "  redoubt snapshot ls\n  redoubt snapshot ls --json | jq -r '.[0].name'",
		Args:    usage.NoArgs,
	}
	asJSON := output.AddJSONFlag(cmd)
	t := target.AddFlags(cmd)
	t.NoEtcd = true
	cmd.RunE = target.Run(t, func(cmd *cobra.Command, s *target.Session, _ []string) error {
		all, err := s.Repo().List(cmd.Context())
		if err != nil {
			return err
		}
		if *asJSON {
			return output.JSON(cmd.OutOrStdout(), summaries(all))
		}
		if err := listSnapshots(cmd.OutOrStdout(), all, time.Now()); err != nil {
			return err
		}
		if slices.ContainsFunc(all, func(s snapshot.Summary) bool { return s.Err == nil && s.Manifest.Shards[0].Sharded }) {
			return nil // one shard's range is not the cluster's
		}
		reach, err := s.Repo().Reach(cmd.Context(), s.Shard, nil)
		if reach != nil {
			err = printReach(cmd.OutOrStdout(), s.Shard, reach)
		}
		return err
	})
	return cmd
}

// Summary is a snapshot in --json: its manifest, or why that cannot be read.
type Summary struct {
	Name     string             `json:"name"`
	Manifest *snapshot.Manifest `json:"manifest"`
	Error    string             `json:"error,omitempty"`
}

func summaries(all []snapshot.Summary) []Summary {
	out := make([]Summary, len(all))
	for i, s := range all {
		out[i] = Summary{Name: s.Name, Manifest: s.Manifest}
		if err := cmp.Or(s.Err, s.Damage); err != nil {
			out[i].Error = err.Error()
		}
	}
	return out
}

func listSnapshots(w io.Writer, all []snapshot.Summary, now time.Time) error {
	if len(all) == 0 {
		_, err := fmt.Fprintln(w, "There are no snapshots; create one with `redoubt snapshot create`.")
		return err
	}
	rows := [][]string{{"NAME", "MADE", "AGE", "SHARDS", "KEYS", "SIZE", "UP TO ENTRY"}}
	for _, s := range all {
		if err := cmp.Or(s.Err, s.Damage); err != nil {
			rows = append(rows, []string{s.Name, "unusable: " + err.Error()})
			continue
		}
		keys, size, upTo := 0, int64(0), ""
		for i := range s.Manifest.Shards {
			part := &s.Manifest.Shards[i]
			keys += part.Keys
			size += part.RDB.Size
			upTo = strconv.FormatUint(part.Position.Seq, 10)
		}
		if len(s.Manifest.Shards) > 1 {
			upTo = "-"
		}
		rows = append(rows, []string{
			s.Name, output.Time(s.Manifest.CreatedAt), output.Age(s.Manifest.AsOf(), now),
			strconv.Itoa(len(s.Manifest.Shards)), strconv.Itoa(keys), output.Size(size), upTo,
		})
	}
	return output.Table(w, rows)
}

func newSnapshotShow() *cobra.Command {
	cmd := &cobra.Command{
		Use: "show NAME", Short: "Show a snapshot's details and location",
		Long: `Shows a snapshot's manifest: when the snapshot was created and verified, the last log
entry that it includes, its number of keys, and the location of its files. --json prints
the manifest as stored.

` + exit.Help,
		Example: "  redoubt snapshot show first",
		Args:    usage.OneArg("snapshot name"),
	}
	asJSON := output.AddJSONFlag(cmd)
	t := target.AddFlags(cmd)
	t.NoEtcd = true
	cmd.RunE = target.Run(t, func(cmd *cobra.Command, s *target.Session, args []string) error {
		m, err := s.Repo().Show(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		if *asJSON {
			return output.JSON(cmd.OutOrStdout(), m)
		}
		return printManifest(cmd.OutOrStdout(), s, m)
	})
	return cmd
}

func printManifest(w io.Writer, s *target.Session, m *snapshot.Manifest) error {
	err := output.Details(w, [][2]string{
		{"name", m.Name},
		{"cluster", m.Cluster},
		{"made", output.Time(m.CreatedAt)},
		{"as of", output.Time(m.AsOf())},
		{"verified", output.Time(m.VerifiedAt)},
		{"written by", fmt.Sprintf("%s, engine %d, format %d", m.WrittenBy, m.Engine, m.Format)},
	})
	if m.Cut {
		fmt.Fprintln(w, "\nThe snapshot has all shards at one moment. Every key is in exactly one file.")
	}
	if slices.ContainsFunc(m.Shards, func(part snapshot.Shard) bool { return part.HasJSON }) {
		fmt.Fprintln(w, "\nThe snapshot has JSON documents. Redis cannot load it without a JSON module.")
	}
	for i := range m.Shards {
		part := &m.Shards[i]
		last := "none, the log was empty"
		if part.Position.Seq > 0 {
			last = fmt.Sprintf("%d of epoch %d, written %s", part.Position.Seq, part.Position.Epoch, output.Time(part.EntryTime))
		}
		fmt.Fprintln(w)
		err = errors.Join(err, output.Details(w, [][2]string{
			{"shard", fmt.Sprintf("%d, slots %s", part.Shard, cmp.Or(part.Slots, "none"))},
			{"last entry", last},
			{"keys", fmt.Sprintf("%d, %d of them with an expiry", part.Keys, part.Expires)},
			{"digest", cmp.Or(part.Digest, "encrypted, as the file is")},
			{"file", s.Store.URL(part.RDB.Key)},
			{"size", fmt.Sprintf("%s, SHA-256 %s", output.Size(part.RDB.Size), part.RDB.SHA256)},
		}))
	}
	return err
}

func printReach(w io.Writer, shard int, r *snapshot.Reach) error {
	_, err := fmt.Fprintf(w, "\nShard %d can be restored to %s.\n", shard, describe.Reach(r, time.Now()))
	return err
}
