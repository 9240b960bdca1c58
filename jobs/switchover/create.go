package switchover

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/text/advice"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/s3segments"
)

// createPoll is how often a new standby looks for its first copy.
const createPoll = 500 * time.Millisecond

// CreateStandby makes an empty region the standby of the other one, and returns once its nodes may start. That needs
// the other region's daemon. It also rebuilds a standby whose etcd was lost, and pairs one again that has left.
// In any other paired region it changes nothing. Error: ErrRefused.
func (r *Region) CreateStandby(ctx context.Context, o Options) (*Status, error) {
	if r.other == nil {
		return nil, errNoOther
	}
	seen, err := r.current(ctx, nil)
	if err != nil {
		return nil, err
	}
	switch {
	case seen.Own.Role() == pairing.RoleNone || seen.Own.In(pairing.Left):
		err = r.pair(ctx, seen.View)
	case seen.Own.OwnsLog() && !lacksShard(seen.View):
		return r.statusWith(ctx, nil)
	case seen.Own.OwnsLog():
		if seen.Peer, err = r.readPeer(ctx); err == nil && !seen.Deposed() {
			err = pairing.Refuse("%s belongs to the primary region; if its etcd was lost, run `redoubt recover`", r.cfg.Cluster.Store.URL(""))
		}
	}
	if err == nil {
		err = r.claimBucket(ctx)
	}
	if err == nil && !o.NoWait {
		err = r.fill(ctx, o, seen.Peer)
	}
	if err != nil {
		return nil, err
	}
	return r.statusWith(ctx, nil)
}

func lacksShard(v pairing.View) bool {
	return slices.ContainsFunc(v.Shards, func(s pairing.Shard) bool { return s.Mode == pairing.ModeAbsent })
}

// pair appends the first records of both regions.
func (r *Region) pair(ctx context.Context, v pairing.View) error {
	if err := r.checkSides(ctx, v); err != nil {
		return err
	}
	if err := r.checkPairing(ctx); err != nil {
		return err
	}
	side := func(record *pairing.Record, store *s3segments.Store) pairing.Side {
		return pairing.Side{Record: record, NewID: strings.ToLower(rand.Text()[:16]), Store: store.URL("")}
	}
	for {
		source, err := r.other.Latest(ctx)
		if err != nil {
			return err
		}
		theirs, ours, err := pairing.Pair(side(source, r.cfg.Other), side(v.Own, r.cfg.Cluster.Store), time.Now())
		if err == nil {
			err = r.other.Append(ctx, theirs)
		}
		if errors.Is(err, s3segments.ErrExists) {
			continue
		}
		if err != nil {
			return err
		}
		return r.append(ctx, ours)
	}
}

// checkSides requires a cluster in the other region, and none in this one.
func (r *Region) checkSides(ctx context.Context, v pairing.View) error {
	c := r.cfg.Cluster
	if slices.ContainsFunc(v.Shards, func(s pairing.Shard) bool { return s.Mode != pairing.ModeAbsent && s.Mode != pairing.ModeFollowing }) {
		return pairing.Refuse("this etcd already has a cluster named %s; create a standby in its own etcd, before its nodes start", c.Name)
	}
	switch owner, err := s3segments.NewShard(r.cfg.Other, 0).Owner(ctx); {
	case err != nil:
		return fmt.Errorf("%w; %w", err, errWithoutSource)
	case owner == nil:
		return pairing.Refuse("%s has no cluster; a standby needs the same cluster name as its source; %w", r.cfg.Other.URL(""), errWithoutSource)
	}
	switch other, err := mirror.HoldsOther(ctx, c.Store, r.cfg.Other); {
	case err != nil:
		return err
	case other:
		return pairing.Refuse("%s is the mirror of another cluster of this name, perhaps a deleted one; move or delete its objects, or use another name", c.Store.URL(""))
	}
	owner, err := s3segments.NewShard(c.Store, 0).Owner(ctx)
	if err == nil && owner != nil && v.Own == nil {
		return pairing.Refuse("%s already belongs to %v; a standby needs an empty prefix, or a mirror of its source", c.Store.URL(""), owner)
	}
	return err
}

// claimBucket takes the bucket over from an etcd that this one replaces.
func (r *Region) claimBucket(ctx context.Context) error {
	shards, err := r.cfg.Cluster.Store.Shards(ctx)
	if err != nil {
		return err
	}
	return inParallel(len(shards), func(i int) error {
		if err := r.owner(shards[i]).Check(ctx); !errors.Is(err, s3segments.ErrNotOwner) {
			return err
		}
		// The claim is in the shard's own etcd, which may have outlived main.
		if _, err := r.cfg.Cluster.Fence.PlaceShard(ctx, shards[i], ""); err != nil {
			return err
		}
		owner := r.owner(shards[i])
		err := owner.Check(ctx)
		if errors.Is(err, s3segments.ErrNotOwner) {
			_, err = owner.TakeOver(ctx)
		}
		return err
	})
}

// fill applies the catalog until etcd has every shard. A deposed region first rejoins.
func (r *Region) fill(ctx context.Context, o Options, peer *pairing.Record) error {
	for {
		seen, err := r.current(ctx, peer)
		if err != nil || !lacksShard(seen.View) {
			return err
		}
		if err := (round{Region: r, observation: seen, progress: o.report}).run(ctx, pairing.Next(seen.View).Steps); err != nil && !overtaken(err) {
			return err
		}
		if seen.Own.In(pairing.Following, pairing.Ready) {
			catalog, err := r.follow(ctx, seen.applier(r.cfg.Cluster))
			if !overtaken(err) && (err != nil || catalog != nil && catalog.Filled && !catalog.Closed) {
				return err
			}
		}
		o.report("waiting for the first copy; the primary region must " + o.Wording.Of(advice.RunMirror) + " to this region's bucket")
		if err := backoff.Sleep(ctx, createPoll); err != nil {
			return err
		}
		if seen.Own.In(pairing.Released) {
			peer, _ = r.readPeer(ctx) // it is read again in the next round
		}
	}
}
