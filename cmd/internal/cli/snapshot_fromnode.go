package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/internal/app/admin"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

// createFromNode makes a snapshot of what a node has in memory.
func createFromNode(cmd *cobra.Command, s *session, a *nodeAccess, o snapshot.CreateOptions) (*snapshot.Manifest, error) {
	addr, overTLS, err := a.find(cmd.Context(), s)
	if err != nil {
		return nil, err
	}
	r := &nodeReader{access: a, session: s, addr: addr, tls: overTLS}
	said := io.Discard
	r.stands = func(primary bool) {
		if primary {
			said = cmd.ErrOrStderr()
			fmt.Fprintf(said, "The node at %s is the primary and has no replica: writes wait until its data has been read.\n", addr)
		}
	}
	r.moves = func(d time.Duration) { fmt.Fprintf(said, "Writes resumed after %s.\n", span(d)) }
	repo := s.repoIf(func(ctx context.Context) error { return s.ownedBy(ctx, r) })
	return repo.CreateFromNode(cmd.Context(), snapshot.NodeOptions{
		Name: o.Name, Shard: o.Shards[0], TempDir: o.TempDir, Progress: o.Progress, Read: r.read,
	})
}

// ownedBy is notOthers for data that is read from a node. The etcd that the objects belong
// to may be lost, and a new one know nothing of the shard: then they must be the node's.
func (s *session) ownedBy(ctx context.Context, r *nodeReader) error {
	err := s.notOthers(ctx)
	if !errors.Is(err, s3segments.ErrNotOwner) {
		return err
	}
	if st, serr := s.fence().State(ctx); serr != nil || st.Initialized {
		return errors.Join(err, serr)
	}
	if !r.ended {
		return nil // this is asked again after
	}
	o, oerr := s.segments().Owner(ctx)
	if oerr != nil || o.ID != r.owner {
		return errors.Join(err, oerr)
	}
	return nil
}

// saveHint adds to the error of a snapshot that object storage cannot give any more how to
// save the data that nodes hold.
func saveHint(ctx context.Context, s *session, err error) error {
	lost := false
	for _, is := range []error{s3segments.ErrMissing, s3segments.ErrNotFound, snapshot.ErrDamaged, wal.ErrCorrupt, wal.ErrChain, wal.ErrGap} {
		lost = lost || errors.Is(err, is)
	}
	if !lost {
		return err
	}
	nodes, nerr := s.fence().Nodes(ctx)
	if nerr != nil {
		return err
	}
	best := admin.BestHolder(nodes, s.shard)
	if best == nil {
		return err
	}
	return fmt.Errorf("%w\nNode %s has the data in memory. Do not restart nodes until you have saved it with:\n  %s", err, best.ID, admin.SaveCommand(best))
}
