package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/s3segments/conformance"
	"github.com/redoubtdb/redoubt/s3segments/damage"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
)

func (e *examination) examineStore(ctx context.Context) {
	e.step("checking object storage")
	store := e.lookAtStore(ctx)
	e.target.StoreErr, e.spareStore = store.Err, e.Quick && store.Slow()
	switch {
	case store.Err != nil:
	case store.Slow(): // the check would reach its time limit, and leave objects behind
		e.skip(condition.AreaStore, "concurrent writes and listings: the bucket is too slow", "Run `redoubt store check`.")
	case store.Conditions == nil || errors.Is(store.Conditions, health.ErrNoOwner):
		e.checkConformance(ctx, &store)
	}
	e.found.Stores = append(e.found.Stores, store)
}

// checkConformance runs the quick check, unless it would leave objects behind, as with a host's credentials.
func (e *examination) checkConformance(ctx context.Context, facts *health.Store) {
	ctx, cancel := context.WithTimeout(ctx, 3*componentTimeout)
	defer cancel()
	store := e.target.Store
	if store.Cluster() == "" {
		store = store.Folder(bucketkeys.ServerFolder)
	}
	if facts.NoDelete = !conformance.CanCleanUp(ctx, store); !facts.NoDelete {
		facts.Conditions = conformance.Verify(ctx, store)
	}
}

func (e *examination) lookAtStore(ctx context.Context) health.Store {
	e.examineServers(ctx, e.target.StoreEndpoint)
	if e.target.StoreErr != nil {
		return health.Store{URL: e.target.StoreURL, Err: e.target.StoreErr}
	}
	facts := e.reachStore(ctx)
	if facts.Err != nil {
		return facts
	}

	ctx, cancel := briefly(ctx)
	defer cancel()
	var all sync.WaitGroup
	all.Go(func() { facts.Conditions = e.checkConditions(ctx) })
	all.Go(func() { facts.SingleZone, facts.ZonesErr = e.target.Store.SingleZone(ctx) })
	all.Go(func() { facts.Rules, facts.RulesErr = e.target.Store.HarmfulRules(ctx) })
	all.Wait()
	return facts
}

// reachStore makes two small requests, and times them.
func (e *examination) reachStore(ctx context.Context) health.Store {
	store := e.target.Store
	ctx, cancel := briefly(ctx)
	defer cancel()
	facts := health.Store{URL: store.URL("")}
	clock := health.Clock{Of: "object storage", Asked: time.Now(), Step: time.Second}
	clock.Said, facts.Err = store.Clock(ctx)
	clock.Answered = time.Now()
	e.shared.Clocks = append(e.shared.Clocks, clock)
	if facts.Err == nil {
		facts.Server, facts.Err = store.Server(ctx)
	}
	if facts.Err != nil {
		if outage, away := store.Outage(); away {
			facts.Err = errors.New(outage.Reason())
		}
		facts.Err = cmp.Or(context.Cause(ctx), facts.Err)
		return facts
	}
	// The first request also fetches credentials and connects.
	facts.Latency = min(clock.Answered.Sub(clock.Asked), time.Since(clock.Answered))
	return facts
}

// checkConditions tries a conditional write that the store must reject.
func (e *examination) checkConditions(ctx context.Context) error {
	if servers := e.target.Servers; servers != nil {
		return servers.CheckConditions(ctx)
	}
	segments := e.anyShard().Log.Segments
	owner, err := segments.Owner(ctx)
	if owner == nil {
		return cmp.Or(err, health.ErrNoOwner)
	}
	return segments.CheckConditions(ctx, *owner)
}

// examineData looks at what is stored of a shard.
func (e *examination) examineData(ctx context.Context, shard int, st etcdfence.State, nodes []etcdfence.NodeInfo) {
	if e.target.StoreErr != nil {
		e.skip(condition.AreaLog, fmt.Sprintf("log and snapshots of shard %d", shard), "Run doctor again when object storage is available.")
		return
	}
	if e.spareStore {
		e.skip(condition.AreaLog, fmt.Sprintf("log and snapshots of shard %d: the bucket is too slow for a quick check", shard), "Run `redoubt doctor`, which waits for it.")
		return
	}
	e.step("reading the log of shard %d", shard)
	log := health.Log{Shard: shard, Err: e.target.Shard(shard).CheckOwner(ctx)}
	if log.Err == nil {
		if !st.Initialized {
			return
		}
		e.examineSnapshots(ctx, shard, st.Tail)
		log.Err = e.lookAtLog(ctx, shard, st.Sealed.Seq, nodes, &log)
	}
	switch {
	case errors.Is(log.Err, s3segments.ErrNotOwner), errors.Is(log.Err, snapshot.ErrOtherHistory):
		log.Foreign, log.Err = log.Err, nil
	case errors.Is(log.Err, s3segments.ErrUnreadable):
		log.Unreadable, log.Err = append(log.Unreadable, log.Err.Error()), nil
	case admin.IsMissingOrDamaged(log.Err) && !errors.Is(log.Err, s3segments.ErrNotFound): // not one that was cleaned up meanwhile
		log.Damage, log.Err = append(log.Damage, log.Err.Error()), nil
	}
	e.found.Logs = append(e.found.Logs, log)
}

// lookAtLog makes the checks of a node that starts, of a primary and of `wal verify`.
func (e *examination) lookAtLog(ctx context.Context, shard int, sealed uint64, nodes []etcdfence.NodeInfo, log *health.Log) error {
	s := e.target.Shard(shard)
	if err := e.target.Snapshots.CheckHistory(ctx, shard, s.Fence); err != nil {
		return err
	}
	missing, err := s.FindLoss(ctx, sealed, nodes)
	scrubs, _ := scrub.Read(ctx, e.target.Etcd, e.target.Name) // without them, all damage is a problem
	if st := scrubs.Shards[shard]; missing != nil && st.Critical() && st.Damage[0].Unreadable && st.Damage[0].Snapshot != "" {
		log.Unreadable = append(log.Unreadable, st.Damage[0].String()) // the log before it was cleaned up, and not lost
	} else if missing != nil {
		log.Missing = missing.String()
	}
	if err != nil || missing != nil || e.Quick {
		return err
	}
	r, err := s.VerifyLog(ctx, func(entry, last uint64) { e.step("reading the log, entry %d of %d", entry, last) })
	log.Walked, log.Entries = true, r.Entries
	for _, f := range r.Findings {
		if f.DataKey {
			log.DataKey = f.Problem
		} else if onlyHistory(scrubs.Shards[shard], f.Object) {
			log.OldDamage = true
		} else if f.Unreadable {
			log.Unreadable = append(log.Unreadable, f.Object+": "+f.Problem)
		} else {
			log.Damage = append(log.Damage, f.Object+": "+f.Problem)
		}
	}
	return err
}

func (e *examination) examineSnapshots(ctx context.Context, shard int, tail uint64) {
	facts := health.Snapshot{Shard: shard, Behind: tail, MaxAge: e.MaxSnapshotAge}
	all, err := e.target.Snapshots.List(ctx)
	if newest := admin.NewestSnapshot(all, shard); newest != nil {
		facts.Name, facts.Age, facts.Behind = newest.Name, time.Since(newest.AsOf), tail-min(tail, newest.Seq)
	} else if owner, ownerErr := e.target.Shard(shard).Log.Segments.Owner(ctx); owner != nil {
		facts.Age = time.Since(owner.Time)
	} else {
		err = cmp.Or(err, ownerErr, health.ErrNoOwner)
	}
	if err != nil {
		e.skip(condition.AreaSnapshots, err.Error(), "Check the snapshots with `redoubt snapshot ls`.")
		return
	}
	e.found.Snapshots = append(e.found.Snapshots, facts)
}

// onlyHistory reports whether a scrub has found an object damaged or unreadable, and that the current data does not depend on it.
func onlyHistory(s scrub.Status, object string) bool {
	var first, last uint64
	_, err := fmt.Sscanf(path.Base(object), "%d-%d-", &first, &last)
	return !s.Critical() && slices.ContainsFunc(s.Damage, func(f damage.Finding) bool {
		return err == nil && f.First <= first && last <= f.Last || f.Unreadable && f.Key != "" && strings.HasSuffix(object, "/"+f.Key)
	})
}
