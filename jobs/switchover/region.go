// Package switchover drives one region of a pair. Package pairing makes every decision. This package observes the region's
// etcd and both buckets, executes the steps, and runs the mirror in the direction that the records name.
//
// Run is the daemon, and the other methods are an operator's requests. A request appends a record, so its caller may
// exit at any time after that. A switchover needs a daemon in both regions. A cancellation, a promotion and a
// detachment execute their own steps, and need only their own region. Any number of daemons and requests may run at once.
//
// An idle daemon lists its own bucket's records every 2 s, and the other's every second, or every 5 s without a pair.
// During a change of roles it lists the other's every 50 ms, for at most 30 s after each new record.
package switchover

import (
	"context"
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/ownership"
)

// Errors that callers can act on.
var (
	ErrRefused   = pairing.ErrRefused
	ErrStale     = errors.New("the pair's generation has changed")
	ErrCancelled = errors.New("the switchover was cancelled")
)

var errNoOther = pairing.Refuse("this needs the other region's bucket")

const (
	// busyPoll is the pause between observations while the roles are changing.
	busyPoll = 50 * time.Millisecond
	// readTimeout bounds one observation, and peerTimeout one read of the other bucket.
	readTimeout = 15 * time.Second
	peerTimeout = 5 * time.Second
	// parallelShards bounds the shards that are read or changed at once.
	parallelShards = 32
)

// Config describes a region. Its clients stay the caller's to close.
type Config struct {
	Cluster *clusterlog.Cluster
	// Other is the other region's bucket. Run and CreateStandby need it, and in a standby so do Switchover and Cancel.
	Other *s3segments.Store
	// Mirror configures Run's copier, except for Source, To and Term.
	Mirror mirror.Config
	// Protected reads the cluster's deletion protection for the region's report. It is nil except in a control plane.
	Protected func(context.Context) (bool, error)
	// Endpoint reads how clients connect, likewise.
	Endpoint func(context.Context) (*fitness.Endpoint, error)
}

// Region is one cluster in one region. Its methods may be called concurrently.
type Region struct {
	cfg        Config
	own, other *pairstore.Bucket // other may be nil
}

// Open does no I/O.
func Open(cfg Config) *Region {
	r := &Region{cfg: cfg, own: pairstore.Open(cfg.Cluster.Store)}
	if cfg.Other != nil {
		r.other = pairstore.Open(cfg.Other)
	}
	return r
}

// refresh reads the region's newest record, and publishes it in etcd.
func (r *Region) refresh(ctx context.Context) (*pairing.Record, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	own, err := r.own.Latest(ctx)
	if err != nil || own == nil {
		return nil, err
	}
	c := r.cfg.Cluster
	published, _, err := pairstore.Published(ctx, c.Etcd, c.Name)
	if err != nil {
		return nil, err
	}
	if published == nil || published.Region != own.Region {
		if err := r.checkSameRegion(ctx, own, published); err != nil {
			return nil, err
		}
	}
	if number(published) < own.Number {
		err = pairstore.Publish(ctx, c.Etcd, c.Name, own)
	}
	return own, err
}

// checkSameRegion refuses an etcd whose cluster has another bucket, such as that of the other region.
func (r *Region) checkSameRegion(ctx context.Context, own, published *pairing.Record) error {
	mixed := pairing.Refuse("etcd and %s belong to different regions; check --etcd and --store", r.cfg.Cluster.Store.URL(""))
	if own.PairedWith(published) {
		return mixed
	}
	owner := r.owner(0)
	claim, err := owner.Etcd.Claim(ctx)
	if err != nil || claim.Value == "" {
		return err
	}
	if err = owner.Check(ctx); errors.Is(err, s3segments.ErrNotOwner) {
		return mixed
	}
	return err
}

// append stores and publishes the region's next record. Error: s3segments.ErrExists.
func (r *Region) append(ctx context.Context, next *pairing.Record) error {
	if err := r.own.Append(ctx, next); err != nil {
		return err
	}
	log := r.cfg.Cluster.Logger
	if next.Cancelled != "" {
		log = log.With("switchover_cancelled", next.Cancelled)
	}
	log.Info("the region has entered a new phase", "phase", next.Phase, "generation", next.Generation)
	return pairstore.Publish(ctx, r.cfg.Cluster.Etcd, r.cfg.Cluster.Name, next)
}

// readPeer reads the other region's newest record.
func (r *Region) readPeer(ctx context.Context) (*pairing.Record, error) {
	if r.other == nil {
		return nil, errNoOther
	}
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	return r.other.Latest(ctx)
}

func (r *Region) owner(shard int) ownership.Shard {
	s := r.cfg.Cluster.Shard(shard)
	return ownership.Shard{Etcd: s.Fence, Objects: s.Log.Segments, By: "redoubt standby"}
}

// number is 0 for no record.
func number(r *pairing.Record) uint64 {
	if r == nil {
		return 0
	}
	return r.Number
}

// generation is 0 for no record.
func generation(r *pairing.Record) uint64 {
	if r == nil {
		return 0
	}
	return r.Generation
}
