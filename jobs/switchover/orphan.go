package switchover

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/text/advice"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
)

var errWithoutSource = fmt.Errorf("if the source is gone for good, %w", advice.AdoptMirror)

// AdoptMirror creates a standby from the mirror in this region's bucket alone, for a source that is lost or deleted.
// The standby is outside any pair, and Promote makes it an independent cluster. It can be repeated. Error: ErrRefused.
func (r *Region) AdoptMirror(ctx context.Context, _ Options) (*Status, error) {
	c := r.cfg.Cluster
	seen, err := r.current(ctx, nil)
	if err != nil {
		return nil, err
	}
	catalog, err := mirror.ReadCatalog(ctx, c)
	if err != nil {
		return nil, err
	} else if catalog == nil {
		return nil, pairing.Refuse("%s has no mirror; check the cluster's name", c.Store.URL(""))
	}
	first, err := pairing.Orphan(pairing.Side{Record: seen.Own, NewID: strings.ToLower(rand.Text()[:16]), Store: c.Store.URL("")}, catalog.Term, time.Now())
	switch {
	case err != nil:
	case first == nil && !seen.Own.In(pairing.Left) && !lacksShard(seen.View): // its promotion has begun
		return r.statusWith(ctx, nil)
	case catalog.Closed:
		err = pairing.Refuse("%s is no longer a mirror, because it was recovered or promoted; run `redoubt recover`", c.Store.URL(""))
	case !catalog.Filled:
		err = pairing.Refuse("%s: %v", c.Store.URL(""), mirror.ErrIncomplete)
	case first == nil:
	case slices.ContainsFunc(seen.Shards, func(s pairing.Shard) bool { return s.Mode != pairing.ModeAbsent }):
		err = pairing.Refuse("this etcd already has a cluster named %s", c.Name)
	default:
		err = r.append(ctx, first)
	}
	if err == nil {
		err = r.claimBucket(ctx)
	}
	if err != nil {
		return nil, err
	}
	return r.stepAlone(ctx)
}

// RunAlone is Run for a standby that has no other bucket.
func (r *Region) RunAlone(ctx context.Context) error {
	newLoop(r.cfg.Cluster.Logger, "cannot take the standby's next step").run(ctx, func() (time.Duration, error) {
		_, err := r.stepAlone(ctx)
		return applyPoll, err
	})
	return ctx.Err()
}

// stepAlone applies the mirror's catalog, or completes a promotion.
func (r *Region) stepAlone(ctx context.Context) (*Status, error) {
	seen, err := r.current(ctx, nil)
	if err == nil && seen.Own.In(pairing.Left) {
		_, err = r.follow(ctx, seen.applier(r.cfg.Cluster))
	}
	if err != nil && !overtaken(err) {
		return nil, err
	}
	return r.finish(ctx, Options{}, nil, pairing.Promoting, pairing.TakingOver)
}
