package node

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal/level"
)

const (
	// holdTimeout bounds an update of the hold, which needs the main etcd.
	holdTimeout = 5 * time.Second
	// pairLookEvery is how often a leader that waits for the other region checks that the pair still exists.
	pairLookEvery = 30 * time.Second
)

// upgrade is the node's side of its cluster's level.Hold.
type upgrade struct {
	cfg     *Config
	cluster *etcdfence.Cluster
	log     *slog.Logger

	now           func() time.Time
	clockBelieved func() bool

	reachedOldest atomic.Bool // see reachOldestLevel

	// These belong to the node's current term.
	beginning bool      // the shard is new, and the cluster may be
	updated   time.Time // when advance last asked etcd

	mu     sync.Mutex
	stored level.Hold
	reads  int // the level that all of the cluster's nodes read; 0: not known yet
	peers  int // the highest level that one of them reports as finalized
}

// watch follows the stored hold until ctx ends.
func (u *upgrade) watch(ctx context.Context) error {
	return u.cluster.WatchHold(ctx, func(h level.Hold) {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.stored = h.Finalize(u.stored.Finalized)
	})
}

// saw takes the registered nodes of all shards.
func (u *upgrade) saw(all []etcdfence.NodeInfo) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.reads, u.peers = level.Newest, etcdfence.FinalizedLevel(all)
	for _, n := range all {
		u.reads = min(u.reads, level.Said(n.Reads))
	}
}

// hold also counts a level that another shard has as finalized, because a recovery does not restore the stored hold.
func (u *upgrade) hold() level.Hold {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.stored.Finalize(u.peers)
}

// describe is the state of a node that writes a level.
func (u *upgrade) describe(at int) etcdfence.NodeUpgrade {
	if !u.reachedOldest.Load() { // the shard may be lower, and other nodes would take this level as finalized
		at = 0
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	h := u.stored.Finalize(at)
	return etcdfence.NodeUpgrade{Finalized: h.Finalized, Agreed: h.Agreed}
}

// hasHistory reports whether a shard whose log ends in an epoch was ever led, recovered or promoted.
func hasHistory(epoch int64, sealed etcdfence.Sealed) bool {
	return max(epoch, sealed.EpochBase) > snapshot.ImportEpoch
}

// beginTerm lifts the hold of a new cluster, which has no release to return to. It precedes the term's first entry,
// after which no other primary would take the cluster for new.
func (u *upgrade) beginTerm(ctx context.Context, term *etcdfence.Term) {
	if !hasHistory(term.Tail().Epoch, term.Sealed()) && u.hold().Ceiling() < level.Newest {
		u.beginning = true
		u.advance(ctx)
	}
}

// othersAreNew reports whether no other shard has a history. Shard 0 is the oldest of a sharded cluster.
func (u *upgrade) othersAreNew(ctx context.Context) (_ bool, err error) {
	shards := []int{0}
	if !u.cfg.clusterMode() {
		if shards, err = u.cluster.ShardsInMain(ctx); err != nil {
			return false, err
		}
	}
	for _, n := range shards {
		if n == u.cfg.Shard {
			continue
		}
		st, err := etcdfence.Open(u.cfg.Etcd, u.cfg.Cluster, n, etcdfence.Options{Logger: u.log}).State(ctx)
		unknown := !st.Initialized && u.cfg.clusterMode() // the main etcd may have lost it
		if err != nil || unknown || st.HeadEntries > 0 || hasHistory(st.Sealed.Epoch, st.Sealed) {
			return false, err
		}
	}
	return true, nil
}

// advanceInStandby is a duty of a standby's leader, which raises no level itself.
func (u *upgrade) advanceInStandby(ctx context.Context) {
	for pause(ctx, levelLookEvery) == nil && u.hold().Ceiling() < level.Newest {
		u.advance(ctx)
	}
}

// advance starts, confirms or ends the wait for finalization. Every leader below the newest level calls it regularly.
func (u *upgrade) advance(ctx context.Context) {
	if !u.beginning && !u.clockBelieved() { // finalization cannot be undone
		return
	}
	now := u.now().UTC()
	u.mu.Lock()
	was, reads := u.stored, u.reads
	u.mu.Unlock()
	knownPaired := now.Sub(u.updated) < pairLookEvery
	if !u.beginning && (reads == 0 || was.Step(now, reads, knownPaired) == was) {
		return
	}
	if err := u.update(ctx, now, cmp.Or(reads, level.Newest)); err == nil {
		u.beginning, u.updated = false, now
	} else if ctx.Err() == nil {
		u.log.Warn("cannot update the upgrade's state", "err", err)
	}
}

func (u *upgrade) update(ctx context.Context, now time.Time, reads int) error {
	ctx, cancel := context.WithTimeout(ctx, holdTimeout)
	defer cancel()
	pair, _, err := pairstore.Published(ctx, u.cfg.Etcd, u.cfg.Cluster)
	paired, isNew := pair.Role() != pairing.RoleNone, false
	if err == nil && u.beginning {
		isNew, err = u.othersAreNew(ctx)
	}
	if err != nil {
		return err
	}
	next, err := u.cluster.UpdateHold(ctx, func(h level.Hold) level.Hold {
		switch {
		case isNew:
			return h.Agree(reads, paired)
		case u.beginning: // it may not have seen the other nodes yet
			return h
		}
		return h.Step(now, reads, paired)
	})
	if err != nil {
		return err
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.stored = u.stored.Finalize(next.Finalized) // the watch brings the rest, in order
	return nil
}
