package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/node/coord/standby"
	"github.com/redoubtdb/redoubt/region/bucketfeed"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

// errFenced ends a term, and delays a load.
var errFenced = errors.New("another region was promoted, and the shard is fenced until it has rejoined as the standby")

// keepLeaderFor is the head start of a leader that has resigned because its region's role has changed.
const keepLeaderFor = 500 * time.Millisecond

// region is the node's side of package standby.
type region struct {
	standby.Tracker
	regionEnv
}

// regionEnv is what a region needs of its node.
type regionEnv struct {
	cfg      *Config
	log      *slog.Logger
	shard    *etcdfence.Shard
	store    *s3segments.Store
	segments *s3segments.Shard
	terms    termRunner
	lookout  *standby.Lookout

	now     func() time.Time
	applied func() wal.Position
	leader  func() *etcdfence.Leader // nil: none is known

	// See Node for these.
	opened         *atomic.Int64
	standBackUntil *atomic.Pointer[time.Time]
}

func newRegionEnv(n *Node) regionEnv {
	lookout := &standby.Lookout{Etcd: n.cfg.Etcd, Cluster: n.cfg.Cluster, Modes: etcdfence.Modes{Shard: n.shard}, Own: n.store, Log: n.log}
	for _, store := range n.cfg.PeerStores {
		lookout.Peers = append(lookout.Peers, pairstore.Open(store))
	}
	return regionEnv{
		cfg: &n.cfg, log: n.log, shard: n.shard, store: n.store, segments: n.segments, terms: n, lookout: lookout,
		now: n.clock.Now, applied: n.engine.Position, leader: n.leader.Leader, opened: &n.opened, standBackUntil: &n.standBackUntil,
	}
}

func (r *region) modes() etcdfence.Modes { return etcdfence.Modes{Shard: r.shard} }

func (r *region) feed() *bucketfeed.Feed {
	return bucketfeed.New(r.shard, r.segments, snapshot.Open(r.store, r.cfg.Cluster, snapshot.Options{Logger: r.log}))
}

// watch follows the shard's mode until ctx ends. After a rewind it returns ErrRestart.
func (r *region) watch(ctx context.Context) error {
	err := r.modes().Watch(ctx, r.Observe)
	if errors.Is(err, standby.ErrRewound) {
		r.log.Warn("restarting to load the data again", "why", err)
		return fmt.Errorf("%w: %w", ErrRestart, err)
	}
	return err
}

// mayCreate refuses to create a shard in a standby cluster, where it would start a second log.
func (r *region) mayCreate(ctx context.Context) error {
	cfg := r.cfg
	if cfg.Shard == 0 {
		return nil
	}
	st, err := etcdfence.Open(cfg.Etcd, cfg.Cluster, 0, etcdfence.Options{Logger: r.log}).State(ctx)
	if err == nil && !st.Sealed.Mode.Writes() {
		return fmt.Errorf("the cluster is a standby, and `redoubt mirror` has not brought shard %d from the primary region yet", cfg.Shard)
	}
	return err
}

// prepareLoad precedes a load. A standby without a leader starts from the newest snapshot that the mirror has copied.
func (r *region) prepareLoad(ctx context.Context, st etcdfence.State) error {
	switch err := r.Observe(st.Sealed); {
	case err != nil:
		return err
	case st.Sealed.Mode.Phase == etcdfence.Fenced, r.lookout.AtStart(ctx):
		return errFenced
	}
	if r.Follows() {
		r.ObserveRecord(r.readRecord(ctx, nil)) // before the first read of a client
	}
	if st.Leader != nil {
		return nil
	}
	_, err := r.feed().Skip(ctx, st.Sealed)
	return err
}

// mayCure reports whether a rewind or the mirror can still resolve an error of a load that is otherwise final.
func (r *region) mayCure(err error) bool {
	m := r.Mode()
	return m.Phase == etcdfence.Fenced || m.Standby() && errors.Is(err, s3segments.ErrMissing)
}

// rejoinLog reports whether a standby's node that was ahead of etcd is on its log again. If that etcd was restored from
// a backup, the bucket has everything that it has lost.
func (r *region) rejoinLog(ctx context.Context) bool {
	if !r.Mode().Standby() {
		return false
	}
	_, err := r.feed().Drain(ctx)
	if err == nil {
		err = r.shard.Holds(ctx, r.applied())
	}
	return err == nil || errors.Is(err, etcdfence.ErrTrimmed)
}

// leaderChanged is called on a replica before it records a new leader, which may be nil.
func (r *region) leaderChanged(l *etcdfence.Leader) {
	switch was := r.leader(); {
	case l != nil && l.Standby:
		r.opened.Store(l.Epoch) // no entry announces its term
	case l == nil && was != nil && was.NodeID != r.cfg.NodeID && was.Standby != r.Mode().Standby():
		r.standBackUntil.Store(new(time.Now().Add(keepLeaderFor)))
	}
}

// info adds the region's fields to INFO.
func (r *region) info(field infoField) {
	s := r.Status()
	role := "standby"
	if s.Mode.Writes() {
		role = "primary"
	}
	field("region_role", role)
	field("region_mode", s.Mode.Phase.String())
	if !s.Written.IsZero() {
		field("standby_last_write", s.Written.UTC().Format(time.RFC3339))
		field("standby_lag_ms", s.Lag.Milliseconds())
	}
	if s.Stalled != nil {
		field("standby_error", printable.Line(s.Stalled.Error()))
	}
}
