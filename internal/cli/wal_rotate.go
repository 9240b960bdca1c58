package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/base/backoff"
	"github.com/redoubtdb/redoubt/internal/crypto/keyring"
)

func newWALRotateKey() *cobra.Command {
	cmd := &cobra.Command{
		Use: "rotate-key", Short: "Encrypt what is written from now on with a new data key",
		Long: `Makes a new data key for the shard and waits until the primary encrypts with it,
which it does once all nodes hold it. Clients notice nothing, and what was written
before stays readable.

To change the master key, restart the nodes one by one with --encryption-key NEW,OLD:
the primary then makes a data key under NEW by itself.

` + exitHelp,
		Example: "  redoubt wal rotate-key --config /etc/redoubt/node.yaml",
		Args:    noArgs,
	}
	timeout := cmd.Flags().Duration("timeout", time.Minute, "how long to wait for the nodes")
	cmd.RunE = withTarget(addTarget(cmd), func(cmd *cobra.Command, s *session, _ []string) error {
		made, err := rotateKey(cmd.Context(), s)
		if err != nil {
			return err
		}
		p := newProgress(cmd.ErrOrStderr(), "waiting for the nodes to take the key")
		err = awaitKey(cmd.Context(), s, made.Generation, *timeout)
		if p.done(); err == nil {
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "Shard %d is encrypted with data key %d from now on, under %s.\n", s.shard, made.Generation, made.Wrapped.Key)
		}
		return err
	})
	return cmd
}

func rotateKey(ctx context.Context, s *session) (made keyring.Record, err error) {
	if _, err := s.state(ctx); err != nil {
		return made, err
	}
	if err := s.notOthers(ctx); err != nil {
		return made, err
	}
	// Object storage may have lost the newest, whose number must not be given twice.
	record, err := s.fence().DataKey(ctx)
	if err != nil {
		return made, err
	}
	ring := s.keys.Shard(s.shard)
	if err := cmp.Or(ring.Learn(ctx, record), ring.Refresh(ctx)); err != nil {
		return made, err
	}
	switch was := ring.Held(); {
	case was.Generation == 0:
		return made, keyring.ErrNotYet
	case was.Wrapped.Key != s.keys.MasterKey():
		return made, fmt.Errorf("the shard is under %s, and its nodes may not have %s: put the former first in --encryption-key, or restart the nodes with the new one",
			was.Wrapped.Key, s.keys.MasterKey())
	}
	if err := ring.Advance(ctx, ring.Held().Generation); err != nil {
		return made, err
	}
	made = ring.Held()
	return made, s.fence().PublishDataKey(ctx, made.Generation, made.Encode())
}

// awaitKey waits until a primary encrypts with a generation.
func awaitKey(ctx context.Context, s *session, generation uint32, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		nodes, err := s.fence().Nodes(ctx)
		if slices.ContainsFunc(nodes, func(n etcdfence.NodeInfo) bool { return n.Shard == s.shard && n.Encryption.Writes >= generation }) {
			return nil
		}
		if err := cmp.Or(err, backoff.Sleep(ctx, 100*time.Millisecond)); err != nil {
			return fmt.Errorf("data key %d is made and will be used once all nodes hold it; `redoubt status` says who does not: %w", generation, err)
		}
	}
}
