package snapshotter

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/config/autosnap"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"github.com/redoubtdb/redoubt/node/ops/admin"
)

const (
	// considerEvery is how often a node considers a snapshot. It asks object storage only when
	// enough may have been written, and after RecheckAfter if anything was sealed.
	considerEvery = time.Second
	// RecheckAfter is the longest time for which newly sealed segments go uncounted.
	RecheckAfter = 30 * time.Second
	// lockRetry is how long a node waits after it has failed to acquire the lock.
	lockRetry = 5 * time.Second
	// replicasFirst is how long a primary leaves a snapshot that is due to its replicas.
	replicasFirst = 15 * time.Second
)

// Run takes snapshots until ctx ends.
func (s *Snapshotter) Run(ctx context.Context) error {
	tick := cadence.NewTicker(considerEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
		if !s.mayBeDue() {
			continue
		}
		why, err := s.Check(ctx)
		if err != nil {
			continue // outages of object storage are reported elsewhere
		}
		if m := s.seen.Newest; m != nil && m.AsOf().After(s.failedAt) {
			s.lastError.Store(nil) // another node or an operator has taken one
		}
		if s.isMine(why) {
			s.take(ctx)
		}
	}
}

// mayBeDue estimates without a request, from the log that the node has seen since the last check.
func (s *Snapshotter) mayBeDue() bool {
	now := time.Now()
	if s.TakenBy() != byNodes || !s.env.Serving() || s.env.WrongClock() || now.Before(s.notUntil) {
		return false
	}
	if _, away := s.env.Store.Outage(); away {
		return false
	}
	again := min(RecheckAfter, 3*s.cfg.SegmentAge)
	return s.due() != autosnap.NotDue || s.env.Sealed() != s.sealed && now.Sub(s.checked) > again
}

// isMine reports whether this node should make a snapshot that is due.
func (s *Snapshotter) isMine(why autosnap.Why) bool {
	if why == autosnap.NotDue || why == autosnap.Requested || !s.env.HasReplica() { // replicas do not know of a request
		s.overdue = time.Time{}
		return why != autosnap.NotDue
	}
	if s.overdue.IsZero() {
		s.overdue = time.Now()
	}
	return time.Since(s.overdue) >= replicasFirst
}

// due is the decision on what is known now.
func (s *Snapshotter) due() autosnap.Why {
	if s.requestDue(s.seen.Newest, s.seen.Seq, s.seen.Data) {
		return autosnap.Requested
	}
	l := autosnap.Log{
		Bytes: s.seen.Log + int64(s.env.Logged()-s.logged), Segments: s.seen.Segments, Data: s.seen.Data,
		Replay: s.env.ReplayAfter(s.seen.Seq), Age: time.Since(s.cfg.Started), Others: s.env.HasReplica(),
	}
	if m := s.seen.Newest; m != nil {
		l.Age = time.Since(m.AsOf())
	}
	c, settings := &s.cfg, s.env.Settings()
	growth := autosnap.Growth{Share: float64(settings.LogPercentage) / 100, Least: settings.MinLog}
	return autosnap.Policy{Growth: growth, Segments: autosnap.SegmentLimit(c.Segments), Replay: autosnap.ReplayLimit(c.ReplayTime), Age: c.Age}.Due(l)
}

// Check asks object storage how far the log has grown, and returns why a snapshot is due.
// No other goroutine may call it during Run.
func (s *Snapshotter) Check(ctx context.Context) (autosnap.Why, error) {
	sealed := s.env.Sealed()
	d, err := s.repo.Distance(ctx, s.cfg.Shard)
	if err != nil {
		return autosnap.NotDue, err
	}
	if was := s.seen.Newest; d.Newest != nil && (was == nil || was.Name != d.Newest.Name) {
		s.overdue = time.Time{} // replicas do it
	}
	s.seen, s.checked, s.logged, s.sealed = d, time.Now(), s.env.Logged(), sealed
	return s.due(), nil
}

// take makes a snapshot unless another node holds the lock.
func (s *Snapshotter) take(ctx context.Context) {
	lock, err := s.env.Lock(ctx)
	if err != nil {
		s.notUntil, s.overdue = time.Now().Add(lockRetry), time.Time{}
		if !errors.Is(err, etcdfence.ErrSnapshotterExists) {
			s.env.Logger.Warn("cannot acquire the snapshot lock in etcd", "err", err)
		}
		return
	}
	defer lock.Close()
	// Another node may have finished one a moment ago.
	why, err := s.Check(ctx)
	if err != nil || why == autosnap.NotDue {
		return
	}
	began := time.Now()
	s.since.Store(began.UnixNano())
	defer s.since.Store(0)
	s.env.Logger.Info("making a snapshot", "because", why, "log", s.seen.Log, "segments", s.seen.Segments, "replay", s.env.ReplayAfter(s.seen.Seq), "data", s.seen.Data)
	err = s.Create(ctx, lock)
	switch {
	case ctx.Err() != nil:
	case err != nil:
		s.failures++
		s.failedAt = time.Now()
		s.failed.Add(1)
		s.notUntil = time.Now().Add(autosnap.Retry(s.failures))
		text := err.Error()
		s.lastError.Store(&text)
		s.env.Logger.Error("automatic snapshot failed", "err", err, "failures", s.failures, "next try in", time.Until(s.notUntil).Round(time.Second))
	default:
		s.failures = 0
		s.made.Add(1)
		s.lastError.Store(nil)
		s.env.Logger.Info("made a snapshot", "took", time.Since(began).Round(time.Millisecond))
		s.listNow()
		s.checked = time.Time{}
	}
}

// memoryAdvice is what to do when a node has no memory for a snapshot.
const memoryAdvice = "run `redoubt snapshot create` on another machine, add a replica, or give this machine more memory"

// Create takes a snapshot from the source that there is memory for. If a merge turns out to need too much,
// a replica uses its own data.
func (s *Snapshotter) Create(ctx context.Context, lock *etcdfence.Snapshotter) error {
	need := autosnap.Need(s.env.DataBytes(), TempInMemory())
	free := s.FreeMemory()
	source := autosnap.Choose(need, free, s.env.IsReplica())
	err := fmt.Errorf("a snapshot needs %s of memory, but only %s are free", admin.Human(uint64(need)), admin.Human(uint64(free)))
	if source == autosnap.ObjectStorage {
		if err = s.RunChild(ctx, lock, free, nil); !errors.Is(err, ErrChildMemory) {
			return err
		}
		free = s.FreeMemory()
		source = autosnap.WithoutReplay(free, s.env.IsReplica())
	}
	if source == autosnap.Memory {
		s.env.Logger.Info("taking the snapshot from this node's memory; replication is paused meanwhile", "why", err)
		if err = s.RunChild(ctx, lock, free, s.env.Dump); !errors.Is(err, ErrChildMemory) {
			return err
		}
	}
	return fmt.Errorf("%w; %s", err, memoryAdvice)
}
