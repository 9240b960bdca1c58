package restore

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// askedAtOnce bounds the primaries that are asked for their state at a time.
const askedAtOnce = 16

// survey is what the primaries have answered, by shard.
type survey map[int]shardState

// ask surveys some shards. It leaves out those that have been removed.
func (r *Restorer) ask(ctx context.Context, shards []int, sharded bool, progress Progress) (survey, error) {
	var mu sync.Mutex
	all := survey{}
	oneAtATime := func(doing string, done, total int64) {
		mu.Lock()
		defer mu.Unlock()
		progress(doing, done, total)
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(askedAtOnce)
	for _, shard := range shards {
		g.Go(func() error {
			err := r.onPrimary(ctx, shard, sharded, oneAtATime, func(l *link, _ func()) error {
				st, err := l.state()
				if err == nil {
					mu.Lock()
					defer mu.Unlock()
					all[shard] = st
				}
				return err
			})
			if sharded && errors.Is(err, errRemoved) {
				return nil
			}
			return err
		})
	}
	return all, g.Wait()
}

// askOwners surveys the shards that own slots. No other shard can have an unfinished restore.
func (r *Restorer) askOwners(ctx context.Context, progress Progress) (survey, clusterlog.Layout, error) {
	l, err := r.cluster.Layout(ctx)
	var published etcdfence.Slots
	if l = l.OrStandalone(r.shard); l.Sharded() {
		published, err = r.cluster.Fence.Slots(ctx)
	}
	if err != nil {
		return nil, l, err
	}
	owners := l.Owners(published)
	shards := slices.DeleteFunc(l.Members(), func(n int) bool { return owners.Owned(n).Empty() && !published[n].Undecided() })
	all, err := r.ask(ctx, shards, l.Sharded(), progress)
	return all, l, err
}

// records are what the shards have stored of one restore, by shard.
type records map[int]*Status

func (s survey) of(id string) records {
	found := records{}
	for shard, st := range s {
		if st.last != nil && st.last.Basis.ID == id {
			found[shard] = st.last
		}
	}
	return found
}

// last returns the records of the unfinished restore, or else of the one that was planned last.
func (s survey) last() records {
	var last *Status
	for _, shard := range slices.Sorted(maps.Keys(s)) {
		switch st := s[shard].last; {
		case st == nil:
		case st.State == Unfinished:
			return s.of(st.Basis.ID)
		case last == nil || st.Basis.Planned.After(last.Basis.Planned):
			last = st
		}
	}
	if last == nil {
		return nil
	}
	return s.of(last.Basis.ID)
}

func (rs records) any(state State) bool {
	for _, st := range rs {
		if st.State == state {
			return true
		}
	}
	return false
}

// forgotten reports whether a shard has ended its part and lost the record, to a later restore or by being removed.
// Shards begin in ascending order, and no step runs before all have.
func (rs records) forgotten(shard int) bool {
	if rs[shard] != nil {
		return false
	}
	for other, st := range rs {
		if other > shard || st.Done() > 0 {
			return true
		}
	}
	return false
}

// sum returns the status of the whole restore, or nil if there are no records.
func (rs records) sum() *Status {
	if len(rs) == 0 {
		return nil
	}
	first := *rs[slices.Min(slices.Collect(maps.Keys(rs)))]
	if !first.Basis.Sharded() {
		return &first
	}
	sum := &Status{Basis: first.Basis, User: first.User, State: Finished}
	for _, state := range []State{Cancelled, Unfinished} {
		if rs.any(state) {
			sum.State = state
		}
	}
	for _, planned := range sum.Basis.Shards {
		sum.Steps += planned.Steps
		if st := rs[planned.Shard]; st != nil {
			sum.Created, sum.Overwritten, sum.Deleted = sum.Created+st.Created, sum.Overwritten+st.Overwritten, sum.Deleted+st.Deleted
			sum.Skipped, sum.Expired, sum.Denied = sum.Skipped+st.Skipped, sum.Expired+st.Expired, sum.Denied+st.Denied
		} else if rs.forgotten(planned.Shard) {
			sum.Unrecorded += planned.Steps
		}
	}
	return sum
}

// Status returns the cluster's last restore, or nil if it has never had one.
func (r *Restorer) Status(ctx context.Context) (*Status, error) {
	return r.status(ctx, Progress(nil).orNone())
}

func (r *Restorer) status(ctx context.Context, progress Progress) (last *Status, _ error) {
	for range 2 { // a record may also be missing because its shard was asked just before it began
		all, _, err := r.askOwners(ctx, progress)
		if err != nil {
			return nil, err
		}
		if last = all.last().sum(); last == nil || last.Unrecorded == 0 {
			break
		}
	}
	return last, nil
}

// Cancel ends the unfinished restore, even if a process is working on it. The keys that it has written stay.
// Error: ErrNone.
func (r *Restorer) Cancel(ctx context.Context) (*Status, error) {
	progress := Progress(nil).orNone()
	all, layout, err := r.askOwners(ctx, progress)
	if err != nil {
		return nil, err
	}
	last := all.last()
	if !last.any(Unfinished) {
		return last.sum(), ErrNone
	}
	if err = r.cancel(ctx, last, layout.Sharded(), progress); err == nil && !last.any(Cancelled) {
		err = ErrNone
	}
	return last.sum(), err
}

// cancel ends a restore on the shards where it is unfinished, and updates their records.
func (r *Restorer) cancel(ctx context.Context, rs records, sharded bool, progress Progress) error {
	for _, shard := range slices.Sorted(maps.Keys(rs)) {
		if rs[shard].State != Unfinished {
			continue
		}
		id := rs[shard].Basis.ID
		err := r.onPrimary(ctx, shard, sharded, progress, func(l *link, _ func()) error {
			if _, err := l.conn.Do("LIVERESTORE", "CANCEL", id); err != nil && respreply.Code(err) != "NORESTORE" {
				return err
			}
			st, err := l.state()
			if err != nil {
				return err
			}
			if rs[shard] = st.last; st.last == nil || st.last.Basis.ID != id {
				delete(rs, shard)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
