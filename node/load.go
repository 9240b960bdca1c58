package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/wal"
)

// Bounds of the wait between two attempts to load.
const (
	loadRetryMin = 200 * time.Millisecond
	loadRetryMax = 10 * time.Second
)

// loadData brings the shard's data in from object storage, trying until it
// succeeds, ctx ends, or trying again is of no use.
func (n *Node) loadData(ctx context.Context) error {
	n.ready.Store(false)
	n.load.started.Store(time.Now().Unix())
	wait := loadRetryMin
	for {
		err := n.loadOnce(ctx)
		if err == nil || ctx.Err() != nil || final(err) && !n.region.mayCure(err) {
			n.region.recordKeyError(ctx, err)
			return err
		}
		n.log.Warn("cannot load the data yet, retrying", "err", err)
		if err := pause(ctx, wait); err != nil {
			return err
		}
		wait = min(2*wait, loadRetryMax)
	}
}

// final reports errors that time does not cure (a newer format, damage, a key that cannot be had):
// the node stops and says so.
func final(err error) bool {
	// The log before an unreadable snapshot may be gone, but is not needed once that snapshot returns.
	if s3segments.Classify(err) == s3segments.FaultUnreadable && !errors.Is(err, snapshot.ErrOtherHistory) {
		return false
	}
	for _, target := range []error{
		snapshot.ErrDataLeft, s3segments.ErrNotOwner, wal.ErrNewerFormat, wal.ErrCorrupt, wal.ErrChain, wal.ErrGap, wal.ErrEpoch, command.ErrBadEffect,
		snapshot.ErrNewerFormat, snapshot.ErrOtherHistory, s3segments.ErrMissing, s3segments.ErrNoConditions,
		masterkey.ErrMissing, masterkey.ErrRefused, keyring.ErrLost, ErrShardRemoved, errLevelHeld,
	} {
		if errors.Is(err, target) {
			return true
		}
	}
	return false
}

func (n *Node) loadOnce(ctx context.Context) error {
	if err := n.hasDropped(ctx); err != nil {
		return err
	}
	if err := prepareLogins(ctx, &n.cfg, n.shard, n.encryption.ring, n.engine); err != nil {
		return err
	}
	repo := snapshot.Open(n.store, n.cfg.Cluster, snapshot.Options{Version: buildinfo.Version(), Logger: n.log, Keys: n.encryption.keys})
	if err := n.checkNotRemoved(ctx, repo); err != nil {
		return err
	}
	if err := n.createShard(ctx); err != nil {
		return err
	}
	if err := n.loadKeys(ctx); err != nil {
		return err
	}
	secret, err := etcdfence.HashSeed(ctx, n.shard)
	if err != nil {
		return err
	}
	n.engine.LoginKey.Derive(secret, n.cfg.Cluster, n.cfg.Shard) // the secret may be new
	n.engine.Lock()
	limits := *n.engine.Keyspace().Config()
	n.engine.Unlock()
	limits.HashSeed = keyspace.NewHashSeed(secret)
	if err := n.repair.BeginLoad(ctx); err != nil {
		return err
	}
	start := time.Now()
	l, err := repo.Load(ctx, n.cfg.Shard, snapshot.LoadOptions{Head: n.shard, Keyspace: limits, Progress: n.loading})
	if err != nil {
		return err
	}
	if err := n.upgrade.reachOldestLevel(ctx, n.shard, l.Level); err != nil {
		l.Keyspace.Close()
		return err
	}
	// Encryption may have begun meanwhile, and a snapshot have taken in all that was encrypted.
	if err := n.loadKeys(ctx); err != nil {
		l.Keyspace.Close()
		return err
	}
	if l.Ending != nil {
		n.region.Applied(l.Ending)
	}
	n.engine.HeardLevel(l.Level)
	n.engine.Lock()
	current := *n.engine.Keyspace().Config() // settings may have changed during the load
	current.HashSeed = limits.HashSeed
	*l.Keyspace.Config() = current
	n.engine.Adopt(l.Keyspace, l.Position)
	n.engine.LoadedUpTo(l.EntryTime)
	n.engine.Replay.Loaded(l.Position.Seq, l.ReplayTime)
	n.entrySizes.Note(l.Position.Seq, l.LargestEntry)
	n.engine.Unlock()
	n.load.keys.Store(int64(l.Keyspace.Len()))
	n.log.Info("loaded", "seq", l.Position.Seq, "keys", l.Keyspace.Len(), "took", time.Since(start).Round(time.Millisecond))
	return nil
}

// checkNotRemoved refuses a shard that only object storage knows to be removed. Its log is deleted, so nothing else
// would reveal that etcd is out of date, and the shard would serve its former slots.
func (n *Node) checkNotRemoved(ctx context.Context, repo *snapshot.Repo) error {
	t, err := repo.Tombstone(ctx, n.cfg.Shard)
	if t == nil {
		return err
	}
	return fmt.Errorf("%w: object storage records that for shard %d, and etcd does not. If etcd was lost or restored from a backup, run `redoubt recover --dry-run`",
		ErrShardRemoved, t.Shard)
}

// loading takes the progress of loading, for INFO.
func (n *Node) loading(p snapshot.Progress) {
	phase := string(p.Phase)
	n.load.phase.Store(&phase)
	n.load.totalBytes.Store(p.TotalBytes)
	n.load.loadedBytes.Store(p.Bytes)
}
