package verifycmd

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/describe"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

// verifyStorage scrubs the bucket and its mirrors. Error: exit.ErrDamage.
func verifyStorage(cmd *cobra.Command, s *target.Session) ([]admin.Scrubbed, error) {
	ctx, cancel := s.WhileRunning(cmd.Context())
	defer cancel()
	p := output.NewProgress(cmd.ErrOrStderr(), "listing the bucket")
	defer p.Done()
	all, err := s.Cluster().Scrub(ctx, s.Select(target.AllUnlessFlag), p.Set)
	if slices.ContainsFunc(all, func(r admin.Scrubbed) bool { return len(r.Damage) > 0 }) {
		err = errors.Join(err, fmt.Errorf("%w in object storage. Running nodes and mirrors repair what they can; `redoubt doctor` shows what remains", exit.ErrDamage))
	}
	return all, err
}

func printStorage(w io.Writer, all []admin.Scrubbed) error {
	var rows [][2]string
	for _, r := range all {
		label := "mirror " + r.Mirror
		if r.Shard != nil {
			label = fmt.Sprint("storage of shard ", *r.Shard)
		}
		rows = append(rows, describe.ScrubRows(label, r.Status, time.Now())...)
	}
	return output.Details(w, rows)
}
