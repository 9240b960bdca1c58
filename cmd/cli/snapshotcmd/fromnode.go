package snapshotcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/nodeconn"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

// createFromNode makes a snapshot of what a node has in memory.
func createFromNode(cmd *cobra.Command, s *target.Session, a *nodeconn.Access, o snapshot.CreateOptions) (*snapshot.Manifest, error) {
	if s.DevPID != 0 {
		if err := a.UseDev(s.Dir); err != nil {
			return nil, err
		}
	}
	addr, overTLS, err := a.Find(cmd.Context(), s)
	if err != nil {
		return nil, err
	}
	r := &nodeReader{access: a, session: s, addr: addr, tls: overTLS}
	r.onPause, r.onResume = reportPause(cmd, addr)
	repo := s.RepoIf(func(ctx context.Context) error { return checkOwnerFor(ctx, s, r.owner) })
	return repo.CreateFromNode(cmd.Context(), snapshot.NodeOptions{
		Name: o.Name, Shard: o.Shards[0], TempDir: o.TempDir, Progress: o.Progress, Read: r.read,
	})
}

// reportPause returns the functions that tell the operator when a primary holds back writes.
func reportPause(cmd *cobra.Command, addr string) (onPause func(primary bool), onResume func(time.Duration)) {
	said := io.Discard
	onPause = func(primary bool) {
		if primary {
			said = cmd.ErrOrStderr()
			fmt.Fprintf(said, "The node at %s is the primary and has no replica: writes wait until its data has been read.\n", addr)
		}
	}
	onResume = func(d time.Duration) { fmt.Fprintf(said, "Writes resumed after %s.\n", output.Duration(d)) }
	return onPause, onResume
}

// saveHint adds to the error of a snapshot that object storage cannot give any more how to
// save the data that nodes hold.
func saveHint(ctx context.Context, s *target.Session, err error) error {
	lost := false
	for _, is := range []error{s3segments.ErrMissing, s3segments.ErrNotFound, s3segments.ErrUnreadable, snapshot.ErrDamaged, wal.ErrCorrupt, wal.ErrChain, wal.ErrGap} {
		lost = lost || errors.Is(err, is)
	}
	if !lost {
		return err
	}
	nodes, nerr := s.Fence().Nodes(ctx)
	if nerr != nil {
		return err
	}
	best := admin.BestHolder(nodes, s.Shard)
	if best == nil {
		return err
	}
	return fmt.Errorf("%w\nNode %s has the data in memory. Do not restart nodes until you have saved it with:\n  %s", err, best.ID, admin.SaveCommand(best))
}
