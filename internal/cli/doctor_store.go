package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/app/admin"
	"github.com/redoubtdb/redoubt/internal/app/doctor"
	"github.com/redoubtdb/redoubt/internal/crypto/keyring"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
)

// lookAtStore gives the session its store, if that can be used.
func (e *examination) lookAtStore(ctx context.Context) doctor.Store {
	s := e.s
	e.examineServers(ctx, s.conn.endpoint)
	store, err := s.conn.openStore(ctx, s.log, nil)
	if err != nil {
		return doctor.Store{URL: s.conn.store, Err: err}
	}
	ctx, cancel := briefly(ctx)
	defer cancel()
	facts := doctor.Store{URL: store.URL("")}
	clock := doctor.Clock{Of: "object storage", Asked: time.Now(), Step: time.Second}
	clock.Said, facts.Err = store.Clock(ctx)
	clock.Answered = time.Now()
	e.clocks = append(e.clocks, clock)
	if facts.Err != nil {
		if outage, away := store.Outage(); away {
			facts.Err = errors.New(outage.Reason())
		}
		facts.Err = cmp.Or(context.Cause(ctx), facts.Err)
		return facts
	}
	s.store, s.keys = store, keyring.New(s.master, store, s.conn.cluster)
	if owner, err := s.segments().Owner(ctx); owner == nil {
		facts.Conditions = cmp.Or(err, doctor.ErrNoOwner)
	} else {
		facts.Conditions = s.segments().CheckConditions(ctx, *owner)
	}
	facts.Rules, facts.RulesErr = store.HarmfulRules(ctx)
	return facts
}

// examineData looks at what is stored of a shard.
func (e *examination) examineData(ctx context.Context, s *session, st etcdfence.State, nodes []etcdfence.NodeInfo) {
	if s.store == nil {
		e.report.Add(doctor.Unchecked, doctor.AreaLog, fmt.Sprintf("log and snapshots of shard %d", s.shard), "Run doctor again when object storage is available.")
		return
	}
	e.progress.set("reading the log of shard %d", s.shard)
	log := doctor.Log{Shard: s.shard, Err: s.notOthers(ctx)}
	if log.Err == nil {
		if !st.Initialized {
			return
		}
		e.examineSnapshots(ctx, s, st.Tail)
		log.Err = e.lookAtLog(ctx, s, st.Sealed.Seq, nodes, &log)
	}
	switch {
	case errors.Is(log.Err, s3segments.ErrNotOwner), errors.Is(log.Err, snapshot.ErrOtherHistory):
		log.Foreign, log.Err = log.Err, nil
	case exitCode(log.Err) == exitNot && !errors.Is(log.Err, s3segments.ErrNotFound): // not one that was cleaned up meanwhile
		log.Damage, log.Err = append(log.Damage, log.Err.Error()), nil
	}
	log.Judge(&e.report)
}

// lookAtLog makes the checks of a node that starts, of a primary and of `wal verify`.
func (e *examination) lookAtLog(ctx context.Context, s *session, sealed uint64, nodes []etcdfence.NodeInfo, log *doctor.Log) error {
	if err := s.repo().CheckHistory(ctx, s.shard, s.fence()); err != nil {
		return err
	}
	missing, err := s.adminShard().FindLoss(ctx, sealed, nodes)
	if missing != nil {
		log.Missing = missing.String()
	}
	if err != nil || missing != nil || e.quick {
		return err
	}
	r, err := s.adminShard().VerifyLog(ctx, func(entry, last uint64) { e.progress.set("reading the log, entry %d of %d", entry, last) })
	log.Walked, log.Entries = true, r.Entries
	for _, f := range r.Findings {
		log.Damage = append(log.Damage, f.Object+": "+f.Problem)
	}
	return err
}

func (e *examination) examineSnapshots(ctx context.Context, s *session, tail uint64) {
	facts := doctor.Snapshot{Shard: s.shard, Behind: tail, MaxAge: e.maxSnapshotAge}
	all, err := s.repo().List(ctx)
	if newest := admin.NewestSnapshot(all, s.shard); newest != nil {
		facts.Name, facts.Age, facts.Behind = newest.Name, time.Since(newest.AsOf), tail-min(tail, newest.Seq)
	} else if owner, ownerErr := s.segments().Owner(ctx); owner != nil {
		facts.Age = time.Since(owner.Time)
	} else {
		err = cmp.Or(err, ownerErr, doctor.ErrNoOwner)
	}
	if err != nil {
		e.report.Add(doctor.Unchecked, doctor.AreaSnapshots, err.Error(), "Check the snapshots with `redoubt snapshot ls`.")
		return
	}
	facts.Judge(&e.report)
}
