package target

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
)

// NoteUnknownCluster is for a command that has found nothing to work on. It says on stderr if the cluster's name may be
// mistyped. That is no error, because a cluster that has never started looks the same. It is silent with --json.
func (s *Session) NoteUnknownCluster(cmd *cobra.Command) {
	if asJSON, _ := cmd.Flags().GetBool("json"); asJSON {
		return
	}
	if hint := s.unknownClusterHint(cmd.Context()); hint != "" {
		fmt.Fprintf(cmd.ErrOrStderr(), "Note: %s.\n", hint)
	}
}

// RequireCluster is for a check that has found nothing to check, and must not pass for a mistyped name. It returns
// admin.ErrNotFound if neither the store nor etcd has anything of the cluster, and their error if they cannot tell.
func (s *Session) RequireCluster(ctx context.Context) error {
	hint, err := s.checkStored(ctx)
	if hint == "" {
		return err
	}
	if s.Etcd != nil {
		// A new cluster's log may still be in etcd alone.
		if state, err := s.Fence().State(ctx); err != nil || state.Initialized {
			return err
		}
	}
	return fmt.Errorf("%w: %s", admin.ErrNotFound, hint)
}

// explainMissing adds the hint to an error about a missing shard or snapshot.
func (s *Session) explainMissing(ctx context.Context, err error) error {
	if !errors.Is(err, etcdfence.ErrNotInitialized) && !errors.Is(err, snapshot.ErrNotFound) {
		return err
	}
	if hint := s.unknownClusterHint(ctx); hint != "" {
		return fmt.Errorf("%w\nNote: %s", err, hint)
	}
	return err
}

// unknownClusterHint is checkStored for a note, which must neither delay nor fail its command.
func (s *Session) unknownClusterHint(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, noteTimeout)
	defer cancel()
	hint, _ := s.checkStored(ctx)
	return hint
}

// checkStored returns a hint if a listing shows that the cluster has no object at all.
func (s *Session) checkStored(ctx context.Context) (hint string, err error) {
	if s.Store == nil || s.DevPID != 0 || s.Conn.Cluster == "" {
		return "", nil
	}
	found := errors.New("found an object")
	if err := s.Store.List(ctx, "", func(s3segments.ObjectInfo) error { return found }); errors.Is(err, found) {
		return "", nil
	} else if err != nil {
		return "", err
	}
	hint = fmt.Sprintf("nothing is stored for cluster %s in %s, so check its name", s.Conn.Cluster, s.Store.URL(""))
	if s.OnServer {
		hint += " with `redoubt cluster ls`"
	}
	return hint, nil
}
