package node

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
)

// recordGap stores the warning that outlasts a loss.
func recordGap(ctx context.Context, shard *etcdfence.Shard, p *leadership, loss *snapshot.Loss) error {
	if err := shard.RecordGap(ctx, loss.Missing[0].First, loss.Last()); err != nil {
		return err
	}
	p.check.gap.Store(true)
	return nil
}

// recordAnyGap is for a scrub, whose snapshot could make up for a loss before checkLog has noticed it.
func recordAnyGap(ctx context.Context, n *Node, p *leadership) error {
	loss, err := openChecker(n).Look(ctx, p.sealedSeq())
	if err != nil {
		return err
	}
	if loss == nil {
		return nil
	}
	restoreDataKey(ctx, n.encryption.ring, n.log)
	return recordGap(ctx, n.shard, p, loss)
}

// restoreDataKey stores the data key again if object storage has lost it, and reports whether it is there. A failure
// must not keep a node from saving its memory, which may be the last copy of the data.
func restoreDataKey(ctx context.Context, keys *keyring.Ring, log *slog.Logger) bool {
	err := keys.Keep(ctx)
	if err != nil && ctx.Err() == nil {
		log.Warn("cannot make sure that object storage has the data key", "err", err)
	}
	return err == nil
}

// memorySaver asks for a snapshot from a node's memory while the log is incomplete. It belongs to one goroutine.
type memorySaver struct {
	shard *etcdfence.Shard
	log   *slog.Logger

	retry   scrub.Backoff
	waiting bool // for the outcome of a request
}

// request asks for a snapshot, unless one is being made or the last attempt is too recent.
func (s *memorySaver) request(ctx context.Context) {
	if s.waiting || !s.retry.Ready(0, time.Now()) {
		return
	}
	err := s.shard.RequestSnapshot(ctx, "part of the log is missing from object storage")
	if err != nil && !errors.Is(err, etcdfence.ErrRepairRunning) {
		s.log.Warn("cannot request a snapshot from memory", "err", err)
	}
	s.waiting = err == nil
}

// finished reports, once, that the requested snapshot is published or has failed.
func (s *memorySaver) finished(ctx context.Context) bool {
	if !s.waiting || publishingSnapshot(ctx, s.shard) {
		return false
	}
	s.waiting = false
	return true
}

// reset lets the next loss be saved at once.
func (s *memorySaver) reset() { s.retry, s.waiting = scrub.Backoff{}, false }
