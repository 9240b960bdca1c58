package snapshotcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/snapsocket"
	"github.com/redoubtdb/redoubt/wal"
)

// save makes a snapshot of the node's memory. The session may lack etcd.
func (l *localNode) save(cmd *cobra.Command, s *target.Session, o snapshot.CreateOptions) (*snapshot.Manifest, error) {
	segments := s3segments.NewShard(s.Store, s.Shard)
	repo := s.RepoIf(func(ctx context.Context) error {
		if err := l.checkBucket(ctx, segments); err != nil {
			return err
		}
		return checkOwnerFor(ctx, s, &l.Owner.ID)
	})
	m, err := repo.CreateFromNode(cmd.Context(), snapshot.NodeOptions{
		Name: o.Name, Shard: o.Shards[0], TempDir: o.TempDir, Progress: o.Progress,
		Read: func(ctx context.Context, w io.Writer) (snapshot.Shard, error) {
			found, err := l.read(ctx, cmd, w)
			if err != nil {
				return found, fmt.Errorf("node at %s: %w", l.address(), err)
			}
			if s.Etcd == nil {
				err = checkSealed(ctx, segments, wal.Position(found.Position))
			}
			return found, err
		},
	})
	if s.Etcd == nil && errors.Is(err, snapshot.ErrEtcdLacks) {
		err = nil // that is only what noHead has said
	}
	return m, err
}

func (l *localNode) address() string {
	if len(l.Addresses) == 0 {
		return l.socket
	}
	return l.Addresses[0]
}

func (l *localNode) read(ctx context.Context, cmd *cobra.Command, w io.Writer) (snapshot.Shard, error) {
	c, err := snapsocket.Dial(ctx, l.socket)
	if err != nil {
		return snapshot.Shard{}, err
	}
	defer c.Close()
	l.Owner = c.Owner // the node may have restarted; this is checked again before the snapshot is published
	onPause, onResume := reportPause(cmd, l.address())
	began := time.Now()
	found, err := c.Read(ctx, w, onPause)
	if err == nil {
		onResume(time.Since(began))
	}
	return found, err
}

// checkBucket refuses a prefix that belongs to another log than the node's. An emptied bucket has no owner.
func (l *localNode) checkBucket(ctx context.Context, segments *s3segments.Shard) error {
	if l.Owner == nil {
		return fmt.Errorf("node %s has not loaded its data: use another node", l.Node)
	}
	switch owner, err := segments.Owner(ctx); {
	case err != nil:
		return err
	case owner != nil && owner.ID != l.Owner.ID:
		return segments.NotOwner(*owner)
	}
	return nil
}

// checkSealed refuses a position that the segments contradict. Lost or damaged ones are the reason to save memory,
// so they are no obstacle.
func checkSealed(ctx context.Context, segments *s3segments.Shard, at wal.Position) (contradiction error) {
	infos, err := segments.ListRange(ctx, at.Seq, at.Seq)
	if err != nil {
		return err
	}
	for _, info := range infos {
		if at.Seq < info.First || at.Seq > info.Last {
			continue
		}
		switch sealed, err := segments.PositionAt(ctx, info, at.Seq); {
		case s3segments.MissingOrDamaged(err):
		case err != nil || sealed == at:
			return err
		default:
			contradiction = fmt.Errorf("%w: the node is at %v, but %s has %v", snapshot.ErrOtherHistory, at, info.Key, sealed)
		}
	}
	return contradiction
}

// noHead stands in for an etcd that is unavailable. It claims nothing about the log.
type noHead struct{}

func (noHead) State(context.Context) (etcdfence.State, error) { return etcdfence.State{}, nil }

func (noHead) ReadHead(context.Context, uint64, uint64, func(*wal.Entry, int) error) error {
	return etcdfence.ErrNotInitialized
}
