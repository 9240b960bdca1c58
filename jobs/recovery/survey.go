package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// ErrUnknownEtcd reports a shard whose log head may survive in an etcd that is not registered.
var ErrUnknownEtcd = errors.New("recovery: a shard's etcd is not registered")

// etcdTimeout is how long a registered etcd has to answer.
const etcdTimeout = 15 * time.Second

// condition is what has happened to a shard's keys in etcd.
type condition int

const (
	intact   condition = iota
	unused             // there is nothing of the shard to recover
	lost               // etcd does not know the shard
	outdated           // etcd has less of the log than object storage, or does not own the objects
	// suspect shards look intact, but their etcd was restored from a backup. They may have lost a step of a move.
	suspect
)

// surveyed is a shard of the cluster that is being recovered.
type surveyed struct {
	number     int
	etcd       string // "": any
	fence      *etcdfence.Shard
	condition  condition
	standalone bool // no topology says that the shard exists, so it is not created without data
	tombstone  *snapshot.Tombstone
	// known is the ownership of a shard that continues from its log in etcd, or nil.
	known    *migration.State
	prepared *prepared // nil: its keys in etcd stay as they are
}

// shardIn opens a shard in one of the registered etcd clusters.
func (r *run) shardIn(etcd *clientv3.Client, shard int) *etcdfence.Shard {
	return clusterlog.Open(etcd, r.Store, r.Keys, r.Name, r.Logger).Shard(shard).Fence
}

// readPeers reads what the shards of a sharded cluster have published, when only s is examined.
func (r *run) readPeers(ctx context.Context, s *surveyed) (err error) {
	if s.standalone {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	if r.peers, err = s.fence.Slots(ctx); err != nil {
		return fmt.Errorf("recover shard %d: %w", s.number, err)
	}
	return nil
}

// readEtcds reads what the shards have published in each registered etcd. All of them must answer.
func (r *run) readEtcds(ctx context.Context) error {
	all, err := etcdset.List(ctx, r.Etcd)
	if errors.Is(err, rpctypes.ErrPermissionDenied) { // the role is older than the registry
		all, err = []etcdset.Etcd{{Name: etcdset.Main}}, nil
	}
	if err != nil {
		return err
	}
	for _, e := range slices.Backward(all) { // main last, because it asks the others too
		asking, cancel := context.WithTimeout(ctx, etcdTimeout)
		if r.clients[e.Name], err = etcdset.Client(asking, r.Etcd, e.Name); err == nil {
			r.published[e.Name], err = r.shardIn(r.clients[e.Name], 0).Slots(asking)
		}
		if cancel(); err != nil {
			return fmt.Errorf("read etcd cluster %s (if it is lost, register an empty one under its name): %w", e.Name, err)
		}
	}
	return nil
}

// surveySingle finds the condition of the only shard to recover. It trusts the stored placement, and changes nothing.
// Errors: ErrKnown if the shard is intact, ErrInUse, errLostTopology.
func (r *run) surveySingle(ctx context.Context, n int) (*surveyed, error) {
	s := &surveyed{number: n, fence: r.Shard(n).Fence, condition: lost, standalone: r.stored == nil}
	if err := r.Repo.CheckKeys(ctx, n); err != nil {
		return nil, fmt.Errorf("recover shard %d: %w", n, err)
	}
	if s.standalone {
		if err := refuseLostTopology(ctx, r.Repo, s.fence); err != nil {
			return nil, err
		}
	}
	st, err := s.fence.State(ctx)
	if err != nil {
		return nil, fmt.Errorf("recover shard %d: %w", n, err)
	}
	if st.Initialized {
		s.condition, err = outdated, checkOutdated(ctx, r.Repo, s.fence, n)
	}
	return s, err
}

// survey finds a shard's etcd and its condition. It changes nothing.
func (r *run) survey(ctx context.Context, n int) (s *surveyed, err error) {
	s = &surveyed{number: n, etcd: r.placement.Etcd(n), fence: r.Shard(n).Fence}
	if s.tombstone, err = r.Repo.Tombstone(ctx, n); err != nil {
		return nil, err
	}
	st, err := s.fence.State(ctx)
	if err == nil && !st.Initialized && n != 0 && r.placement[n] == "" {
		st, err = r.locate(ctx, s)
	}
	if err != nil {
		return nil, err
	}
	s.known = r.published[s.etcd][n]
	owned := owner(r.Repo, s.fence, n, "").Check(ctx)
	if owned != nil && !errors.Is(owned, s3segments.ErrNotOwner) {
		return nil, owned
	}
	switch {
	case !st.Initialized:
		var left string
		if left, err = r.Repo.DataLeft(ctx, n); left == "" && owned == nil && s.tombstone == nil && !r.stored.Has(n) {
			s.condition = unused
		} else {
			s.condition = lost
		}
	case s.tombstone != nil:
		if owned != nil || st.Tail < s.tombstone.Position.Seq {
			s.condition = outdated
		}
	default:
		if err = checkOutdated(ctx, r.Repo, s.fence, n); err == nil {
			s.condition = outdated
		} else if errors.Is(err, ErrKnown) {
			err = nil
			// A shard that was recovered or imported has published nothing until its first term.
			if !r.removed(s) && (s.known == nil || s.known.Base < st.Sealed.EpochBase) {
				s.known, err = r.Repo.Ownership(ctx, n, s.fence)
			}
		}
	}
	return s, err
}

// locate finds the etcd of a shard whose placement main has lost: the one that has its log, or else the one that its
// owner record names. Error: ErrUnknownEtcd.
func (r *run) locate(ctx context.Context, s *surveyed) (none etcdfence.State, _ error) {
	for name, cli := range r.clients {
		fence := r.shardIn(cli, s.number)
		if st, err := fence.State(ctx); err != nil || st.Initialized {
			s.etcd, s.fence = name, fence
			return st, err
		}
	}
	o, err := r.Repo.ShardObjects(s.number).Owner(ctx)
	if o == nil || o.EtcdName == "" {
		return none, err
	}
	if s.etcd = o.EtcdName; r.clients[s.etcd] != nil {
		return none, nil
	}
	if s.etcd = ""; s.tombstone != nil || slices.Contains(r.o.LostEtcds, o.EtcdName) {
		return none, nil
	}
	return none, fmt.Errorf("%w: its log head is in etcd cluster %[2]s (%[3]v). Register that etcd again to keep the shard's latest writes. "+
		"If it is lost or was retired, add --lost-etcd %[2]s", ErrUnknownEtcd, o.EtcdName, o)
}

// place stores the placement that survey has found.
func (r *run) place(ctx context.Context, s *surveyed) error {
	if r.o.DryRun || s.condition == unused || r.placement[s.number] != "" {
		return nil
	}
	s.fence = r.Shard(s.number).Fence
	_, err := s.fence.PlaceShard(ctx, s.number, s.etcd)
	if errors.Is(err, etcdfence.ErrNotPlaced) && s.condition == lost { // that etcd is draining
		_, err = s.fence.PlaceShard(ctx, s.number, "")
	}
	return err
}

// evidence is what a shard will have once it is recovered.
func (r *run) evidence(s *surveyed) evidence {
	switch {
	case s.tombstone != nil:
		return evidence{tombstone: true}
	case s.prepared != nil && !s.prepared.KeptEtcd:
		return evidence{state: s.prepared.Ownership}
	}
	return evidence{state: s.known, published: s.known == r.published[s.etcd][s.number]}
}
