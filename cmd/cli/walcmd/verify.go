package walcmd

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

func newWALVerify() *cobra.Command {
	cmd := &cobra.Command{
		Use: "verify", Short: "Verify the checksum chain of the whole log",
		Long: `Reads the whole log, from the oldest segment to the end of the log head, and verifies
every byte. It checks that:

  - each entry continues the running checksum of the previous entry;
  - no entry is missing;
  - each segment contains the entries that it claims to contain;
  - the sealed pointer in etcd and every snapshot refer to a position in this log;
  - the log reaches back to its first entry or to a snapshot.

Superseded segments are verified too. Each problem is printed with the name of the
affected object, and verification continues after it. To verify the contents of
snapshots, use "redoubt snapshot verify".

` + exit.Help,
		Example: "  redoubt wal verify\n  redoubt wal verify --json || echo damaged",
		Args:    usage.NoArgs,
	}
	asJSON := output.AddJSONFlag(cmd)
	t := target.AddFlags(cmd)
	cmd.RunE = target.Run(t, func(cmd *cobra.Command, s *target.Session, _ []string) error {
		s.NoteScope(cmd, target.OneShard)
		p := output.NewProgress(cmd.ErrOrStderr(), "reading the log")
		r, err := s.AdminShard().VerifyLog(cmd.Context(), func(entry, last uint64) { p.Set("reading the log, entry %d of %d", entry, last) })
		p.Done()
		if err != nil {
			return err
		}
		if *asJSON {
			err = output.JSON(cmd.OutOrStdout(), r)
		} else {
			err = printLogReport(cmd.OutOrStdout(), r)
		}
		if err == nil && !r.OK {
			err = fmt.Errorf("%w in the log of shard %d", exit.ErrDamage, s.Shard)
		}
		return err
	})
	return cmd
}

func printLogReport(w io.Writer, r admin.LogReport) error {
	for _, f := range r.Findings {
		if _, err := fmt.Fprintf(w, "%s: %s\n", f.Object, f.Problem); err != nil {
			return err
		}
	}
	verdict := "The log is whole"
	if !r.OK {
		verdict = "The log is DAMAGED"
	}
	_, err := fmt.Fprintf(w, `%s: entries %d to %d of shard %d.
  read       %s with %s of changes, under %s
  segments   %s, %s
  head       %s
  snapshots  %s on this log
  checksum   %s
`, verdict, r.First, r.Last, r.Shard,
		output.Plural(r.Entries, "entry", "entries"), output.Size(r.Bytes), output.Plural(r.Epochs, "epoch", "epochs"),
		output.Plural(r.Segments, "object", "objects"), output.Plural(r.InSegments, "entry", "entries"),
		output.Plural(r.InHead, "entry", "entries"), output.Plural(r.Snapshots, "stands", "stand"), r.Chain)
	return err
}
