package walcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

func newWALRotateKey() *cobra.Command {
	cmd := &cobra.Command{
		Use: "rotate-key", Short: "Rotate the data key that encrypts new log entries",
		Long: `Creates a new data key for the shard and waits until the primary encrypts with it, which
happens once every node has the key. Clients are not affected, and existing data remains
readable.

To rotate the master key, restart the nodes one at a time with --encryption-key NEW,OLD.
The primary then automatically creates a data key wrapped by NEW.

` + exit.Help,
		Example: "  redoubt wal rotate-key --config /etc/redoubt/node.yaml",
		Args:    usage.NoArgs,
	}
	timeout := cmd.Flags().Duration("timeout", time.Minute, "maximum time to wait for the nodes")
	cmd.RunE = target.Run(target.AddFlags(cmd), func(cmd *cobra.Command, s *target.Session, _ []string) error {
		s.NoteScope(cmd, target.OneShard)
		made, err := rotateKey(cmd.Context(), s)
		if err != nil {
			return err
		}
		p := output.NewProgress(cmd.ErrOrStderr(), "waiting for the nodes to load the key")
		err = awaitKey(cmd.Context(), s, made.Generation, *timeout)
		if p.Done(); err == nil {
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "Shard %d is now encrypted with data key %d, wrapped by %s.\n", s.Shard, made.Generation, made.Wrapped.Key)
		}
		return err
	})
	return cmd
}

func rotateKey(ctx context.Context, s *target.Session) (made keyring.Record, err error) {
	if _, err := s.State(ctx); err != nil {
		return made, err
	}
	if err := s.CheckOwner(ctx); err != nil {
		return made, err
	}
	// Object storage may have lost the newest, whose number must not be given twice.
	record, err := s.Fence().DataKey(ctx)
	if err != nil {
		return made, err
	}
	ring := s.Keys.Shard(s.Shard)
	if err := cmp.Or(ring.LearnOrNewer(ctx, record), ring.Refresh(ctx)); err != nil {
		return made, err
	}
	switch was := ring.Held(); {
	case was.Generation == 0:
		return made, keyring.ErrNotYet
	case was.Wrapped.Key != s.Keys.MasterKey():
		return made, fmt.Errorf("the shard uses master key %s, and its nodes may not have %s: list the current key first in --encryption-key, or restart the nodes with the new key",
			was.Wrapped.Key, s.Keys.MasterKey())
	}
	if err := ring.Advance(ctx, ring.Held().Generation); err != nil {
		return made, err
	}
	made = ring.Held()
	return made, s.Fence().PublishDataKey(ctx, made.Generation, made.Encode())
}

// awaitKey waits until a primary encrypts with a generation.
func awaitKey(ctx context.Context, s *target.Session, generation uint32, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		nodes, err := s.Fence().Nodes(ctx)
		if slices.ContainsFunc(nodes, func(n etcdfence.NodeInfo) bool { return n.Shard == s.Shard && n.Encryption.Writes >= generation }) {
			return nil
		}
		if err := cmp.Or(err, backoff.Sleep(ctx, 100*time.Millisecond)); err != nil {
			return fmt.Errorf("data key %d was created and will be used once all nodes have it; `redoubt status` shows which nodes do not: %w", generation, err)
		}
	}
}
