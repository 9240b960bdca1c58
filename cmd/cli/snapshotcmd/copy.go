package snapshotcmd

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/snapshot"
)

func newSnapshotCopy() *cobra.Command {
	cmd := &cobra.Command{
		Use: "copy NAME", Short: "Copy a snapshot to another bucket",
		Long: `Copies one snapshot, with the wrapped data keys that it needs, to the cluster's folder in
another bucket. Each file is verified against the manifest, which is stored last. The
command needs neither etcd nor the master key. If it is interrupted, run it again.
To repair a damaged copy, delete the damaged file from it, and run the command again.

To restore the copy, use "redoubt snapshot import --from-cluster" with that bucket.

A deleted cluster's snapshot has no data keys. Check its copy with
"redoubt snapshot verify --checksums-only", and restore it with
"redoubt cluster create --snapshot-uris".

` + exit.Help,
		Example: `  redoubt snapshot copy before-deploy --config node.yaml --to s3://shop-archive/prod --to-region eu-west-1`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 || !cmd.Flags().Changed("to") {
				return usage.Errorf(cmd, "%s needs the name of one snapshot, and --to", cmd.CommandPath())
			}
			return nil
		},
	}
	var to connect.Remote
	job := snapshot.Copy{Recheck: true} // no scrub reads this copy, so its manifest does not show that its files are intact
	to.AddFlags(cmd.Flags(), "to")
	cmd.Flags().StringVar(&job.TempDir, "temp-dir", "", "directory that holds each file until it is uploaded (default: the system's temporary directory)")
	asJSON := output.AddJSONFlag(cmd)
	t := target.AddFlags(cmd)
	t.NoEtcd = true
	cmd.RunE = target.Run(t, func(cmd *cobra.Command, s *target.Session, args []string) (err error) {
		if _, err := followRetained(cmd.Context(), s, args[0]); err != nil {
			return copyError(err, s.Store, nil)
		}
		if job.To, err = to.Open(cmd.Context(), &s.Conn, s.Log); err != nil {
			return err
		}
		defer job.To.Close()
		p := output.NewProgress(cmd.ErrOrStderr(), "copying")
		job.Progress = p.Snapshot
		m, err := mirror.CopySnapshot(cmd.Context(), s.History(), args[0], job)
		if p.Done(); err != nil {
			return copyError(err, s.Store, job.To)
		}
		if *asJSON {
			return output.JSON(cmd.OutOrStdout(), m)
		}
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "Copied snapshot %s to %s\n", m.Name, job.To.URL(bucketkeys.Snapshot(m.Name)))
		return err
	})
	return cmd
}

// copyError names the store that has failed, because a request's error has only a key, which is the same in both.
// to is nil until it has been opened.
func copyError(err error, from, to *s3segments.Store) error {
	switch {
	case to != nil && to.Caused(err):
		return fmt.Errorf("destination %s: %w", to.URL(""), err)
	case from.Caused(err), errors.Is(err, snapshot.ErrNotFound):
		return fmt.Errorf("source %s: %w", from.URL(""), err)
	}
	return err
}
