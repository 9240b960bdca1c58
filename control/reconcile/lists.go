package reconcile

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
)

// Every pass needs three lists of the whole installation: the fleet, the snapshots and the operations. Most passes find
// nothing to do, so they share recent reads. A shared read can only delay a decision, never cause one: a pass that
// would change anything reads the lists from etcd, and decides again. Jobs never use a shared read.

// shareFor bounds the age of a shared read, in case no watch reports a change.
const shareFor = hurry / 2

// errSharedRead ends an attempt before it acts on a shared read.
var errSharedRead = errors.New("reconcile: the decision needs current lists")

// OperationLister is a Store that reads the operations of all resources at once.
type OperationLister interface {
	// AllOperations is Store.Operations by resource.
	AllOperations(ctx context.Context) (map[string][]Operation, error)
}

// ClusterLister is a Store that reads all clusters at once.
type ClusterLister interface {
	// AllClusters returns the clusters by name, with nil for one that cannot be read.
	AllClusters(ctx context.Context) (map[string]*Cluster, error)
}

// allClusters is ClusterLister.AllClusters for any Store.
func allClusters(ctx context.Context, store Store) (map[string]*Cluster, error) {
	if lister, ok := store.(ClusterLister); ok {
		return lister.AllClusters(ctx)
	}
	names, err := store.Clusters(ctx)
	all := map[string]*Cluster{}
	for _, name := range names {
		all[name], _ = store.Cluster(ctx, name)
	}
	return all, err
}

// sharedLists are the last reads. The zero value has none.
type sharedLists struct {
	changes    atomic.Uint64
	view       atomic.Pointer[listRead[View]]
	snapshots  atomic.Pointer[listRead[[]Snapshot]]
	operations atomic.Pointer[listRead[map[string][]Operation]]
}

type listRead[T any] struct {
	value   T
	began   time.Time
	changes uint64 // at that time
}

// outdate keeps later passes from using the reads that have begun so far.
func (s *sharedLists) outdate() { s.changes.Add(1) }

// lists reads for one attempt at a decision.
type lists struct {
	d        *Driver
	mayShare bool
	shared   bool // it has returned another attempt's read
}

// withLists calls attempt, and once more without shared reads if it returns errSharedRead.
func withLists[T any](d *Driver, attempt func(*lists) (T, error)) (T, error) {
	if result, err := attempt(&lists{d: d, mayShare: true}); !errors.Is(err, errSharedRead) {
		return result, err
	}
	return attempt(&lists{d: d})
}

func readList[T any](ctx context.Context, l *lists, last *atomic.Pointer[listRead[T]], read func(context.Context) (T, error)) (_ T, err error) {
	next := &listRead[T]{began: time.Now(), changes: l.d.shared.changes.Load()}
	if r := last.Load(); l.mayShare && r != nil && r.changes == next.changes && next.began.Sub(r.began) < shareFor {
		l.shared = true
		return r.value, nil
	}
	if next.value, err = read(ctx); err == nil {
		last.Store(next)
	}
	return next.value, err
}

// view needs Driver.placing, so that the driver's memory never sees an older fleet after a newer one.
func (l *lists) view(ctx context.Context) (View, error) {
	v, err := readList(ctx, l, &l.d.shared.view, l.d.cfg.Fleet.View)
	v.Assigned = slices.Clone(v.Assigned) // for memory.notServing
	return v, err
}

// snapshots returns a list that must not be changed.
func (l *lists) snapshots(ctx context.Context) ([]Snapshot, error) {
	return readList(ctx, l, &l.d.shared.snapshots, l.d.cfg.Store.Snapshots)
}

func (l *lists) operations(ctx context.Context, resource string) ([]Operation, error) {
	store, ok := l.d.cfg.Store.(OperationLister)
	if !ok {
		return l.d.cfg.Store.Operations(ctx, resource)
	}
	all, err := readList(ctx, l, &l.d.shared.operations, store.AllOperations)
	return slices.Clone(all[resource]), err
}

// snapshotsOf returns those of one cluster.
func snapshotsOf(cluster string, all []Snapshot) (own []Snapshot) {
	for _, s := range all {
		if s.Status.ClusterName == cluster {
			own = append(own, s)
		}
	}
	return own
}

// changesNothing reports whether a decision leaves a cluster and its status as they are.
func (d Decision) changesNothing(c *Cluster) bool {
	return len(d.Actions)+len(d.Events)+len(d.Operations) == 0 && sameJSON(d.Status, c.Status)
}

// onlyWaits reports whether a decision does nothing but wait for the snapshot's creation.
func (d *SnapshotDecision) onlyWaits(s Snapshot) bool {
	return d.Status.Status == spec.Creating && d.Start == nil && !d.Remove && len(d.Operations) == 0 && sameJSON(d.Status, s.Status)
}
