package snapshotcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/describe"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/managed"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/snapshot"
)

// New returns `redoubt snapshot`.
func New() *cobra.Command {
	cmd := usage.Group("snapshot", "Create, list, verify, import and delete snapshots",
		`A snapshot is a backup in object storage: one RDB file per shard, and a JSON manifest.
This command builds it from the previous snapshot and the log, so it
puts no load on the serving nodes. A snapshot is published only after its file has been
read back and verified.

Redis 7.0 can load the files, with two exceptions: hash fields with an expiry need
Redis 7.4, and JSON documents need a JSON module.

`+exit.Help)
	cmd.AddCommand(newSnapshotCreate(), newSnapshotCopy(), newSnapshotDecrypt(), newSnapshotList(), newSnapshotShow(), newSnapshotVerify(), newSnapshotUpdate(), newSnapshotDelete(), newSnapshotRemove(), newSnapshotGC(), newSnapshotImport(), newSnapshotAutomatic())
	return cmd
}

func newSnapshotList() *cobra.Command {
	cmd := &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List snapshots, newest first",
		Long: `Lists the published snapshots, newest first. The command reads only their manifests;
"redoubt snapshot verify" checks the files. AGE is the age of the data in the snapshot.
The last line shows how far back "redoubt snapshot create --at" can go, or says that
the store has no log, as with a copy made by "redoubt snapshot copy".

Without --cluster on a server, or with only a token, it lists the control plane's
snapshots instead.

` + exit.Help,
		Example: "  redoubt snapshot ls\n  redoubt snapshot ls --json | jq -r '.[0].name'",
		Args:    usage.NoArgs,
	}
	asJSON := output.AddJSONFlag(cmd)
	t := target.AddVerbFlags(cmd, target.Verb{AnyCluster: true})
	t.NoEtcd = true
	cmd.RunE = target.Run(t, func(cmd *cobra.Command, s *target.Session, _ []string) error {
		if s.API != nil {
			return managed.For(cmd, s, managed.DefaultTimeout).ListSnapshots()
		}
		all, err := s.Repo().List(cmd.Context())
		if err != nil {
			return err
		}
		if *asJSON {
			return output.JSON(cmd.OutOrStdout(), summaries(all))
		}
		if len(all) == 0 {
			s.NoteUnknownCluster(cmd)
		}
		if err := listSnapshots(cmd.OutOrStdout(), all, time.Now()); err != nil {
			return err
		}
		if slices.ContainsFunc(all, func(s snapshot.Summary) bool { return s.Err == nil && s.Manifest.Shards[0].Sharded }) {
			return nil // one shard's range is not the cluster's
		}
		return printStoredReach(cmd.Context(), cmd.OutOrStdout(), s)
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
		_, err := fmt.Fprintln(w, "There are no snapshots; create one with `redoubt snapshot create`.\n"+
			"With a control plane, `redoubt snapshot ls` without --cluster also lists those of deleted clusters.")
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
	t := target.AddVerbFlags(cmd, target.Verb{AnyCluster: true})
	t.NoEtcd = true
	cmd.RunE = target.Run(t, func(cmd *cobra.Command, s *target.Session, args []string) error {
		if s.API != nil {
			return managed.For(cmd, s, managed.DefaultTimeout).ShowSnapshot(args[0])
		}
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

// printStoredReach says what the store alone can restore.
func printStoredReach(ctx context.Context, w io.Writer, s *target.Session) error {
	reach, err := s.Repo().Reach(ctx, s.Shard, nil)
	if reach == nil {
		return err
	}

	hasLog, err := s.Repo().HasLog(ctx, s.Shard)
	if err != nil {
		return err
	}
	if hasLog {
		return printReach(w, s.Shard, reach)
	}

	// Only etcd could tell an archive from a cluster that has uploaded nothing since its snapshot.
	_, err = fmt.Fprintf(w, "\nThis store has no log of shard %d, so it can restore only these snapshots.\n"+
		"For a running cluster, `redoubt status` also counts the log in etcd.\n", s.Shard)
	return err
}

func printReach(w io.Writer, shard int, r *snapshot.Reach) error {
	_, err := fmt.Fprintf(w, "\nShard %d can be restored to %s.\n", shard, describe.Reach(r, time.Now()))
	return err
}
