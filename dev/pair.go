package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/jobs/switchover"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/s3segments"
)

// peerPoll is how often peer.json is read.
const peerPoll = 250 * time.Millisecond

// startPair runs the mirror, and returns once the nodes may start.
func (d *Dev) startPair(ctx context.Context) error {
	paired := d.cfg.peer.Store.URL != ""
	if paired {
		if err := d.withRegion(ctx, d.cfg.peer.Store, d.join); errors.Is(err, switchover.ErrRefused) {
			return fmt.Errorf("%w: %s cannot be a standby: %w", ErrConfig, d.cfg.Dir, err)
		} else if err != nil {
			return err
		}
	} else if err := d.rememberPeer(); err != nil {
		return err
	}
	d.untilClose("mirror", d.runMirror)
	if !paired {
		return nil
	}
	return d.awaitRejoin(ctx)
}

// withRegion calls fn with the first cluster's side of a pair.
func (d *Dev) withRegion(ctx context.Context, other peerStore, fn func(context.Context, *switchover.Region) error) error {
	store, err := s3segments.OpenStore(ctx, other.config())
	if err != nil {
		return fmt.Errorf("dev: the other region's bucket: %w", err)
	}
	defer store.Close()
	return fn(ctx, switchover.Open(switchover.Config{Cluster: d.recovery().Cluster, Other: store, Mirror: mirror.Config{TempDir: d.private.dir}}))
}

// join pairs a new standby, and fills a standby's etcd. Neither directory remembers a pairing that was refused.
func (d *Dev) join(ctx context.Context, r *switchover.Region) error {
	own, err := pairstore.Latest(ctx, d.store)
	if err != nil {
		return err
	}
	isNew := d.cfg.Pair.StandbyOf != "" && (own == nil || own.In(pairing.Left))
	if isNew {
		if _, err := r.CreateStandby(ctx, switchover.Options{NoWait: true}); err != nil {
			return err
		}
	}
	if err := d.rememberPeer(); err != nil {
		return err
	}
	if isNew || own.In(pairing.Following, pairing.Ready, pairing.Released) {
		_, err = r.CreateStandby(ctx, switchover.Options{})
	}
	return err
}

// rememberPeer stores the flags in peer.json. A standby also tells the other directory of its bucket.
func (d *Dev) rememberPeer() error {
	if d.cfg.Pair == (Pair{}) {
		return nil
	}
	other := d.cfg.peer.Store
	if err := d.cfg.peer.write(d.cfg.Dir); err != nil || d.cfg.Pair.StandbyOf == "" || !other.exists() {
		return err
	}
	theirs, readErr := readPeer(other.Dir)
	dir, err := filepath.Abs(d.cfg.Dir)
	if err := errors.Join(readErr, err); err != nil {
		return err
	}
	theirs.Store.serveBy(dir, d.endpoints.S3)
	return theirs.write(other.Dir)
}

// awaitRejoin keeps a region that was replaced while it was down from accepting writes, if it can see the promotion.
func (d *Dev) awaitRejoin(ctx context.Context) error {
	cfg := d.cfg.peer.Store.config()
	cfg.Attempts = 1
	other, err := s3segments.OpenStore(ctx, cfg)
	if err != nil {
		return err
	}
	defer other.Close()
	var v pairing.View
	v.Peer, _ = pairstore.Latest(ctx, other) // the other region may be down
	for {
		if v.Own, err = pairstore.Latest(ctx, d.store); err != nil || !v.Deposed() && !v.Own.In(pairing.Rejoining) {
			d.standby = v.Own.Role() == pairing.RoleStandby
			return err
		}
		if err := backoff.Sleep(ctx, peerPoll); err != nil {
			return err
		}
	}
}

// runMirror runs the region's daemon for the bucket that peer.json names, until ctx ends.
func (d *Dev) runMirror(ctx context.Context) error {
	for other := d.cfg.peer.Store; ctx.Err() == nil; {
		other = d.mirrorUntilChanged(ctx, other)
	}
	return ctx.Err()
}

func (d *Dev) mirrorUntilChanged(ctx context.Context, other peerStore) (next peerStore) {
	var daemon sync.WaitGroup
	defer daemon.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if other.URL != "" {
		daemon.Go(func() {
			err := d.withRegion(ctx, other, func(ctx context.Context, r *switchover.Region) error { return r.Run(ctx) })
			if ctx.Err() == nil {
				d.cfg.Logger.Error("the mirror has stopped", "err", err)
			}
		})
	}
	for backoff.Sleep(ctx, peerPoll) == nil {
		if p, err := readPeer(d.cfg.Dir); err == nil && p.Store != other { // the next start reports a corrupt file
			return p.Store
		}
	}
	return other
}

// StandbyOf names the primary region if the dev has started as its standby, and is otherwise empty.
func (d *Dev) StandbyOf() string {
	if !d.standby {
		return ""
	}
	return cmp.Or(d.cfg.peer.Store.Dir, d.cfg.peer.Store.URL)
}
