package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/snapshot"
)

func newSnapshot() *cobra.Command {
	cmd := group("snapshot", "Create, list, verify, import and remove snapshots",
		`A snapshot is a backup in object storage: one RDB file per shard, and a JSON manifest.
This command builds it in its own memory from the previous snapshot and the log, so it
puts no load on the serving nodes. A snapshot is published only after its file has been
loaded back and verified.

Redis 7.0 can load the files, with two exceptions: hash fields with an expiry need
Redis 7.4, and JSON documents need a JSON module.

`+exitHelp)
	cmd.AddCommand(newSnapshotCreate(), newSnapshotDecrypt(), newSnapshotList(), newSnapshotShow(), newSnapshotVerify(), newSnapshotRemove(), newSnapshotGC(), newSnapshotImport(), newSnapshotAutomatic())
	return cmd
}

// allSlots is what the shard of a cluster of one owns.
const allSlots = "0-16383"

func newSnapshotCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create", Short: "Create a snapshot of the current state or of a point in time",
		Long: `Creates a snapshot of a shard's current state. The command loads the newest valid
snapshot, replays the log after it, writes an RDB file, loads that file back to verify
it, uploads it, verifies the upload, and finally publishes the manifest.

For point-in-time recovery, use --at. The snapshot then contains every write
acknowledged before that time and no write sent after it, by the primary's clock.
"redoubt status" shows how far back you can go. The running cluster is not changed; to
start a new cluster from the snapshot, use "redoubt snapshot import --from-cluster".

The command needs enough memory for the shard's data and enough space in --temp-dir for
its RDB file. If it fails, it publishes nothing and removes what it uploaded.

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

` + exitHelp,
		Example: `  redoubt snapshot create
  redoubt snapshot create --from-node 10.0.2.17:6379
  redoubt snapshot create --dir ./redoubt-data --name before-migration
  redoubt snapshot create --at 2026-12-18T14:31:59Z --name before-deploy
  redoubt snapshot create --at -10m
  redoubt snapshot create --at-seq 120431 --name at-120431`,
		Args: noArgs,
	}
	var o snapshot.CreateOptions
	cmd.Flags().StringVar(&o.Name, "name", "", "snapshot name (default: the current time, such as 20260102T150405.000Z)")
	cmd.Flags().Uint64Var(&o.UpTo, "up-to", 0, "alias for --at-seq")
	addAt(cmd, &o.At, &o.UpTo)
	cmd.Flags().StringVar(&o.TempDir, "temp-dir", "", "directory that holds the RDB file until it is uploaded (default: the system's temporary directory)")
	cmd.Flags().StringVar(&o.Resource, "resource", "", "ID of the control plane's resource, for the manifest")
	cmd.Flags().Lookup("resource").Hidden = true
	var from nodeAccess
	cmd.Flags().StringVar(&from.node, "from-node", "", "ID or address of a node whose in-memory data to save, instead of reading object storage")
	from.addFlags(cmd)
	asJSON := addJSON(cmd)
	t := addTarget(cmd)
	t.sources.flags = append(t.sources.flags, "requirepass")
	cmd.RunE = withTarget(t, func(cmd *cobra.Command, s *session, _ []string) error {
		if from.node != "" && (o.UpTo != 0 || !o.At.IsZero()) {
			return usagef(cmd, "--from-node saves the node's current data, not an earlier state: remove --up-to, --at and --at-seq")
		}
		if o.UpTo != 0 && !o.At.IsZero() {
			return usagef(cmd, "use only one of --at and --up-to")
		}
		s, whole, err := s.snapshotShard(cmd.Context(), from.node, o)
		if err != nil {
			return err
		}
		source, err := s.snapshotSource(cmd.Context())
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
		if err := s.encryptAsNodesDo(cmd.Context()); err != nil {
			return err
		}
		began := time.Now()
		p := newProgress(cmd.ErrOrStderr(), "creating the snapshot")
		o.Progress = p.snapshot
		if !whole {
			o.Shards = []snapshot.Source{source}
		}
		var m *snapshot.Manifest
		if whole {
			m, err = s.repo().CreateCut(cmd.Context(), s.allLogs(), o)
		} else if from.node != "" {
			m, err = createFromNode(cmd, s, &from, o)
		} else if m, err = s.repo().Create(cmd.Context(), o); err != nil && !errors.Is(err, snapshot.ErrOutOfReach) {
			err = saveHint(cmd.Context(), s, err)
		}
		p.done()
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
		if part := &m.Shards[0]; !whole && part.Sharded && part.Slots != allSlots {
			fmt.Fprintf(cmd.ErrOrStderr(), "Note: the cluster is sharded, and this snapshot holds only shard %d.\n", s.shard)
		}
		if *asJSON {
			return printJSON(cmd.OutOrStdout(), m)
		}
		fmt.Fprintf(cmd.OutOrStdout(), "Snapshot %s is verified and published (took %s).\n\n", m.Name, span(time.Since(began)))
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

` + exitHelp,
		Example: "  redoubt snapshot ls\n  redoubt snapshot ls --json | jq -r '.[0].name'",
		Args:    noArgs,
	}
	asJSON := addJSON(cmd)
	t := addTarget(cmd)
	t.noEtcd = true
	cmd.RunE = withTarget(t, func(cmd *cobra.Command, s *session, _ []string) error {
		all, err := s.repo().List(cmd.Context())
		if err != nil {
			return err
		}
		if *asJSON {
			return printJSON(cmd.OutOrStdout(), summaries(all))
		}
		if err := listSnapshots(cmd.OutOrStdout(), all, time.Now()); err != nil {
			return err
		}
		if slices.ContainsFunc(all, func(s snapshot.Summary) bool { return s.Err == nil && s.Manifest.Shards[0].Sharded }) {
			return nil // one shard's range is not the cluster's
		}
		reach, err := s.repo().Reach(cmd.Context(), s.shard, nil)
		if reach != nil {
			err = printReach(cmd.OutOrStdout(), s.shard, reach)
		}
		return err
	})
	return cmd
}

// summary is a snapshot in --json: its manifest, or why that cannot be read.
type summary struct {
	Name     string             `json:"name"`
	Manifest *snapshot.Manifest `json:"manifest"`
	Error    string             `json:"error,omitempty"`
}

func summaries(all []snapshot.Summary) []summary {
	out := make([]summary, len(all))
	for i, s := range all {
		out[i] = summary{Name: s.Name, Manifest: s.Manifest}
		if s.Err != nil {
			out[i].Error = s.Err.Error()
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
		if s.Err != nil {
			rows = append(rows, []string{s.Name, "unusable: " + s.Err.Error()})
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
			s.Name, stamp(s.Manifest.CreatedAt), age(s.Manifest.AsOf(), now),
			strconv.Itoa(len(s.Manifest.Shards)), strconv.Itoa(keys), humanSize(size), upTo,
		})
	}
	return table(w, rows)
}

func newSnapshotShow() *cobra.Command {
	cmd := &cobra.Command{
		Use: "show NAME", Short: "Show a snapshot's details and location",
		Long: `Shows a snapshot's manifest: when the snapshot was created and verified, the last log
entry that it includes, its number of keys, and the location of its files. --json prints
the manifest as stored.

` + exitHelp,
		Example: "  redoubt snapshot show first",
		Args:    oneArg("snapshot name"),
	}
	asJSON := addJSON(cmd)
	t := addTarget(cmd)
	t.noEtcd = true
	cmd.RunE = withTarget(t, func(cmd *cobra.Command, s *session, args []string) error {
		m, err := s.repo().Show(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		if *asJSON {
			return printJSON(cmd.OutOrStdout(), m)
		}
		return printManifest(cmd.OutOrStdout(), s, m)
	})
	return cmd
}

func printManifest(w io.Writer, s *session, m *snapshot.Manifest) error {
	err := details(w, [][2]string{
		{"name", m.Name},
		{"cluster", m.Cluster},
		{"made", stamp(m.CreatedAt)},
		{"as of", stamp(m.AsOf())},
		{"verified", stamp(m.VerifiedAt)},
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
			last = fmt.Sprintf("%d of epoch %d, written %s", part.Position.Seq, part.Position.Epoch, stamp(part.EntryTime))
		}
		fmt.Fprintln(w)
		err = errors.Join(err, details(w, [][2]string{
			{"shard", fmt.Sprintf("%d, slots %s", part.Shard, cmp.Or(part.Slots, "none"))},
			{"last entry", last},
			{"keys", fmt.Sprintf("%d, %d of them with an expiry", part.Keys, part.Expires)},
			{"digest", cmp.Or(part.Digest, "encrypted, as the file is")},
			{"file", s.store.URL(part.RDB.Key)},
			{"size", fmt.Sprintf("%s, SHA-256 %s", humanSize(part.RDB.Size), part.RDB.SHA256)},
		}))
	}
	return err
}
