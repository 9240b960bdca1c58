package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/base/printable"
	"github.com/redoubtdb/redoubt/internal/storage/region/bucketfeed"
	"github.com/redoubtdb/redoubt/node/internal/coord/standby"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
)

// errFenced ends a term, and delays a load.
var errFenced = errors.New("another region was promoted, and the shard is fenced until it has rejoined as the standby")

// keepLeaderFor is the head start of a leader that has resigned because its region's role has changed.
const keepLeaderFor = 500 * time.Millisecond

// region is the node's side of package standby.
type region struct {
	standby.Tracker
	n *Node
}

func (r *region) modes() etcdfence.Modes { return etcdfence.Modes{Shard: r.n.shard} }

func (r *region) feed() *bucketfeed.Feed {
	n := r.n
	return bucketfeed.New(n.shard, n.segments, snapshot.Open(n.store, n.cfg.Cluster, snapshot.Options{Logger: n.log}))
}

// watch follows the shard's mode until ctx ends. After a rewind it returns ErrRestart.
func (r *region) watch(ctx context.Context) error {
	err := r.modes().Watch(ctx, r.Observe)
	if errors.Is(err, standby.ErrRewound) {
		r.n.log.Warn("restarting to load the data again", "why", err)
		return fmt.Errorf("%w: %w", ErrRestart, err)
	}
	return err
}

// mayCreate refuses to create a shard in a standby cluster, where it would start a second log.
func (r *region) mayCreate(ctx context.Context) error {
	cfg := &r.n.cfg
	if cfg.Shard == 0 {
		return nil
	}
	st, err := etcdfence.Open(cfg.Etcd, cfg.Cluster, 0, etcdfence.Options{Logger: r.n.log}).State(ctx)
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
	case st.Sealed.Mode.Phase == etcdfence.Fenced:
		return errFenced
	case st.Leader != nil:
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
		err = r.n.shard.Holds(ctx, r.n.engine.Position())
	}
	return err == nil || errors.Is(err, etcdfence.ErrTrimmed)
}

// leaderChanged is called on a replica before it records a new leader, which may be nil.
func (r *region) leaderChanged(l *etcdfence.Leader) {
	n := r.n
	switch was := n.leader.Leader(); {
	case l != nil && l.Standby:
		n.opened.Store(l.Epoch) // no entry announces its term
	case l == nil && was != nil && was.NodeID != n.cfg.NodeID && was.Standby != r.Mode().Standby():
		n.standBackUntil.Store(time.Now().Add(keepLeaderFor).UnixNano())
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
