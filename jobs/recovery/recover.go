package recovery

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// Options say how to recover.
type Options struct {
	// UpTo is the last entry to recover, 0 for all there is; see
	// snapshot.RecoverOptions.
	UpTo uint64
	// KeepEtcd continues etcd's log if object storage has a different one.
	// Otherwise that of object storage counts, which was there first.
	KeepEtcd bool
	// LostEtcds names additional etcd clusters that are not registered, and whose log heads are given up.
	LostEtcds []string
	// DryRun finds out what there is and changes nothing.
	DryRun bool
	// Progress is told how far it has come. May be nil.
	Progress func(snapshot.Progress)

	level     int  // see Rescue.Level
	rehearsal bool // a DryRun that a recovery follows
	// fenced, which may be nil, is called between the takeover of a lost shard and its load.
	fenced func(ctx context.Context, shard int) error
}

// Result is what Cluster.Recover has done, or would do.
type Result struct {
	// Shards are the recovered shards, except for removed ones.
	Shards []*snapshot.Recovered `json:"shards"`
	// Members are the shards whose nodes must run. It is nil if only one shard was examined.
	Members []int `json:"members"`
	// Intact are the members that have kept their log heads, and whose nodes may be running.
	Intact  []int `json:"intact,omitempty"`
	Removed []int `json:"removed,omitempty"`
	// TopologyRebuilt means that etcd's list of shards was missing or outdated. Any resharding job was dropped.
	TopologyRebuilt bool     `json:"topology_rebuilt"`
	Notes           []string `json:"notes,omitempty"`
}

// Recover recovers the shards that need it, and a sharded cluster's topology. It examines only the selected shard
// if the cluster is standalone, or if that member is selected alone and the topology needs no rebuilding.
// Options.UpTo applies to the selected shard.
//
// Errors: ErrKnown, ErrStandby, ErrInUse, ErrUnknownEtcd, ErrSlotsLost, etcdfence.ErrSharded, and those of snapshot.Repo.Recover.
func (c Cluster) Recover(ctx context.Context, selected clusterlog.Selection, o Options) (*Result, error) {
	r, err := c.newRun(ctx, o)
	if err != nil {
		return nil, err
	}
	if err := r.settleRegion(ctx); err != nil {
		return nil, err
	}
	r.selected = selected
	t, err := r.plan(ctx)
	if err != nil {
		return nil, err
	}
	r.raiseBases()
	if !o.DryRun {
		if err := r.commit(ctx, t); err != nil {
			return nil, fmt.Errorf("the recovery is incomplete; run it again before you start nodes: %w", err)
		}
	}
	return r.report(t), nil
}

// run is one recovery.
type run struct {
	Cluster
	o        Options
	selected clusterlog.Selection
	single   bool // only the selected shard was examined
	// minEpochBase keeps the new epochs above those of a history that a promotion has discarded.
	minEpochBase int64
	pair         *pairing.Record // nil if the cluster was never paired

	stored    *etcdfence.Topology
	placement etcdfence.Placement
	clients   map[string]*clientv3.Client // by the etcd's name
	published map[string]etcdfence.Slots  // likewise
	shards    []*surveyed
	peers     etcdfence.Slots // what the other shards have published, if single
	result    Result
}

// plan prepares the shards that need a recovery, and returns the topology that the cluster will have.
func (r *run) plan(ctx context.Context) (*etcdfence.Topology, error) {
	if n := r.selected.Shard; r.stored == nil || r.selected.Only && r.stored.Has(n) {
		if err := r.planShard(ctx, n); !errors.Is(err, errLostTopology) {
			return r.stored, err
		}
	}
	if r.o.UpTo != 0 && !r.selected.Only {
		return nil, fmt.Errorf("%w, and each shard numbers its own entries: use --up-to together with --shard", etcdfence.ErrSharded)
	}
	return r.planCluster(ctx)
}

// planShard prepares one shard under the stored topology. It returns errLostTopology if that is not enough.
func (r *run) planShard(ctx context.Context, n int) error {
	s, err := r.surveySingle(ctx, n)
	if err != nil {
		return err
	}
	if err := vacant(ctx, s.fence, n, r.o); err != nil {
		return err
	}
	if err := r.prepare(ctx, s); err != nil {
		return err
	}
	if !lists(r.stored, s.prepared.Ownership) {
		return errLostTopology
	}
	r.single, r.shards = true, []*surveyed{s}
	return r.readPeers(ctx, s)
}

// planCluster loads every shard that needs it before any is created, because the topology follows from all of them.
func (r *run) planCluster(ctx context.Context) (*etcdfence.Topology, error) {
	numbers, err := r.Repo.StoredShards(ctx)
	if err != nil {
		return nil, err
	}
	if r.placement, err = r.Shard(0).Fence.Placement(ctx); err != nil {
		return nil, err
	}
	if err := r.readEtcds(ctx); err != nil {
		return nil, err
	}
	if err := r.add(ctx, numbers); err != nil {
		return nil, err
	}
	t, err := r.decideTopology()
	if err != nil {
		return nil, err
	}
	if err := r.add(ctx, t.Members()); err != nil { // those without any object
		return nil, err
	}
	if err := r.prepareMembers(ctx, t); err != nil {
		return nil, err
	}
	if !r.result.TopologyRebuilt && !slices.ContainsFunc(r.shards, func(s *surveyed) bool { return s.prepared != nil }) {
		return nil, fmt.Errorf("%w, and the logs of shards %v are up to date with object storage", ErrKnown, t.Members())
	}
	return t, nil
}

// each calls do for some shards, until it fails.
func each(ctx context.Context, shards []*surveyed, do func(context.Context, *surveyed) error) error {
	for _, s := range shards {
		if err := do(ctx, s); err != nil {
			return fmt.Errorf("shard %d: %w", s.number, err)
		}
	}
	return nil
}

// add surveys more shards, and prepares those that need it. None is taken over until all have passed the checks.
func (r *run) add(ctx context.Context, numbers []int) error {
	var added []*surveyed
	for _, n := range numbers {
		if slices.ContainsFunc(r.shards, func(s *surveyed) bool { return s.number == n }) {
			continue
		}
		s, err := r.survey(ctx, n)
		if err != nil {
			return fmt.Errorf("shard %d: %w", n, err)
		}
		if n == r.selected.Shard { // first, so that UpTo takes effect even if another shard is damaged too
			added = slices.Insert(added, 0, s)
		} else {
			added = append(added, s)
		}
	}
	r.shards = append(r.shards, added...)
	for _, step := range []func(context.Context, *surveyed) error{r.check, r.place, r.prepare} {
		if err := each(ctx, added, step); err != nil {
			return err
		}
	}
	return nil
}

// removed reports whether a shard is known to be removed without a look at its log.
func (r *run) removed(s *surveyed) bool {
	return s.tombstone != nil || r.stored.Shard(s.number) != nil && !r.stored.Has(s.number)
}

// check requires that a shard which needs a recovery has no nodes, and that its log can be decrypted.
func (r *run) check(ctx context.Context, s *surveyed) error {
	if s.condition == intact || s.condition == unused {
		return nil
	}
	if err := r.Repo.CheckKeys(ctx, s.number); err != nil && !r.removed(s) {
		return err
	}
	return vacant(ctx, s.fence, s.number, r.o)
}

// prepare takes over and loads a shard that needs a recovery.
func (r *run) prepare(ctx context.Context, s *surveyed) (err error) {
	o := r.o
	if s.number != r.selected.Shard {
		o.UpTo = 0
	}
	switch {
	case s.condition == intact || s.condition == unused:
	case s.tombstone != nil:
		s.prepared, err = prepareAt(ctx, r.Repo, s.fence, s.number, s.tombstone.Position, o)
	case s.condition != lost:
		s.prepared, err = prepareOutdated(ctx, r.Repo, s.fence, s.number, o)
	default:
		if s.prepared, err = prepareLost(ctx, r.Repo, s.fence, s.number, o); errors.Is(err, snapshot.ErrNoData) && !s.standalone {
			s.prepared, err = prepareAt(ctx, r.Repo, s.fence, s.number, snapshot.Position{}, o)
		}
	}
	if err != nil && ctx.Err() == nil && s.tombstone == nil && r.removed(s) {
		r.result.Notes = append(r.result.Notes, fmt.Sprintf("the log of removed shard %d was not recovered: %v", s.number, err))
		return nil
	}
	return err
}

// rolledBack reports whether a shard shows that an etcd was restored from a backup.
func (r *run) rolledBack(etcd string) bool {
	return slices.ContainsFunc(r.shards, func(s *surveyed) bool { return s.etcd == etcd && s.condition == outdated })
}

// decideTopology keeps the stored topology unless there is a sign that main has lost a change of it.
func (r *run) decideTopology() (*etcdfence.Topology, error) {
	all, stale := map[int]evidence{}, r.stored == nil || r.rolledBack(etcdset.Main)
	for _, s := range r.shards {
		all[s.number], stale = r.evidence(s), stale || s.tombstone != nil && r.stored.Has(s.number)
	}
	t, err := rebuildTopology(r.stored, all)
	if err != nil || t == nil {
		return nil, err
	}
	if r.stored != nil && (slices.Equal(t.Shards, r.stored.Shards) || !stale && len(t.Shards) == len(r.stored.Shards)) {
		return r.stored, nil
	}
	for _, n := range t.Members() {
		t.Shard(n).State = etcdfence.Active // no job is left that could end its joining or leaving
	}
	r.result.TopologyRebuilt = true
	return t, nil
}

// prepareMembers prepares the members that turn out to need a new epoch base, which makes them compare their slots
// with all others before they serve.
func (r *run) prepareMembers(ctx context.Context, t *etcdfence.Topology) error {
	return each(ctx, r.shards, func(ctx context.Context, s *surveyed) error {
		switch {
		case !t.Has(s.number):
			return nil
		case s.condition == unused:
			s.condition = lost
		case s.condition == intact && (r.rolledBack(s.etcd) || s.etcd == etcdset.Main && r.result.TopologyRebuilt):
			s.condition = suspect
		default:
			return nil
		}
		if err := errors.Join(r.check(ctx, s), r.place(ctx, s)); err != nil {
			return err
		}
		return r.prepare(ctx, s)
	})
}

// raiseBases puts each new epoch base above all that other shards have acknowledged. Object storage does not show the
// base of an earlier recovery after which the shard has sealed nothing.
func (r *run) raiseBases() {
	states := slices.Collect(maps.Values(r.peers))
	for _, s := range r.shards {
		if st := r.evidence(s).state; st != nil {
			states = append(states, st)
		}
	}
	seen := map[int]int64{}
	for _, st := range states {
		for n, base := range st.Seen {
			seen[n] = max(seen[n], base)
		}
	}
	for _, s := range r.shards {
		if s.prepared != nil {
			s.prepared.EpochBase = max(s.prepared.EpochBase, seen[s.number], r.minEpochBase)
		}
	}
}

// commit changes etcd. Suspect shards come first, because the other steps remove the reason to suspect them. The
// topology precedes the rest, so that no node finds its shard without it.
func (r *run) commit(ctx context.Context, t *etcdfence.Topology) error {
	commitIf := func(isSuspect bool) error {
		return each(ctx, r.shards, func(ctx context.Context, s *surveyed) error {
			if s.prepared == nil || isSuspect != (s.condition == suspect) {
				return nil
			}
			if t.Shard(s.number) != nil && !t.Has(s.number) {
				if err := s.fence.PublishRemoved(ctx, finalState(s.number, r.evidence(s).state)); err != nil {
					return err
				}
			}
			return s.prepared.commit(ctx)
		})
	}
	if err := r.publishRegion(ctx); err != nil {
		return err
	}
	if err := commitIf(true); err != nil {
		return err
	}
	if r.result.TopologyRebuilt {
		if err := r.Shard(0).Fence.RestoreTopology(ctx, r.stored, t.Shards); err != nil {
			return err
		}
	}
	return commitIf(false)
}

// finalState is what a removed shard had published last: where its slots went, and no move. A target needs it to
// forget its last move from there. sealed may be nil.
func finalState(shard int, sealed *migration.State) *migration.State {
	if sealed == nil || !sealed.Owned().Empty() {
		return migration.Initial(shard, slot.Set{})
	}
	return sealed.Retired()
}

func (r *run) report(t *etcdfence.Topology) *Result {
	if r.single {
		return &Result{Shards: []*snapshot.Recovered{r.shards[0].prepared.Recovered}}
	}
	out := &r.result
	out.Members = t.Members()
	slices.SortFunc(r.shards, func(a, b *surveyed) int { return a.number - b.number })
	for _, s := range r.shards {
		switch {
		case t.Shard(s.number) != nil && !t.Has(s.number):
			out.Removed = append(out.Removed, s.number)
		case s.prepared != nil:
			out.Shards = append(out.Shards, s.prepared.Recovered)
		case t.Has(s.number):
			out.Intact = append(out.Intact, s.number)
		}
		if t.Shard(s.number) == nil && s.condition != unused {
			out.Notes = append(out.Notes, fmt.Sprintf("shard %d has no slots and is not part of the cluster", s.number))
		}
	}
	return out
}
