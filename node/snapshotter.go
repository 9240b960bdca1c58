package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/storage/autosnap"
	"github.com/redoubtdb/redoubt/node/internal/admin"
	"github.com/redoubtdb/redoubt/snapshot"
)

// SnapshotConfig says how a node has snapshots made by itself, and old ones and the log before
// them removed. Package autosnap decides when.
type SnapshotConfig struct {
	// Program is this program, and Args what of its command line reaches the node's etcd and object
	// storage; what is secret is in Env. Without a program no snapshot is made.
	Program string
	Args    []string
	Env     []string

	LogPercentage int64         // of log behind the newest snapshot, relative to its size, at which there is another; 0: none is made
	MinLog        int64         // bytes of log below which none is made for that
	Age           time.Duration // of the newest one, at which there is another if anything was written; 0: at none
	Segments      int           // sealed since the newest one, per 64 MiB of its size, at which there is another; 0 disables this
	ReplayTime    time.Duration // of the log since the newest one, per 256 MiB of its size, at which there is another; 0 disables this
	Keep          int           // how many stay of those that were made by themselves

	Retention snapshot.Retention // what stays beside them, so that earlier moments can be restored
}

// Defaults of SnapshotConfig. The first two are Redis's.
const (
	DefaultLogPercentage    = 100
	DefaultMinLog           = 64 << 20
	DefaultSnapshotAge      = 24 * time.Hour
	DefaultKeepSnapshots    = 2
	DefaultSnapshotSegments = autosnap.DefaultSegments
	DefaultReplayTime       = autosnap.DefaultReplayTime
)

// check is Config.Check for snapshots.
func (c *SnapshotConfig) check() error {
	if c.Program == "" { // CONFIG shows what would be
		c.LogPercentage, c.MinLog, c.Keep = DefaultLogPercentage, DefaultMinLog, DefaultKeepSnapshots
	}
	switch {
	case c.LogPercentage < 0 || c.LogPercentage > math.MaxInt32:
		return fmt.Errorf("auto-aof-rewrite-percentage must be between 0 and %d, not %d", math.MaxInt32, c.LogPercentage)
	case c.MinLog < 0:
		return fmt.Errorf("auto-aof-rewrite-min-size must not be negative, as %d is", c.MinLog)
	case c.Age < 0:
		return fmt.Errorf("snapshot-age must not be negative, as %v is", c.Age)
	case c.Segments < 0:
		return fmt.Errorf("snapshot-segments must not be negative, as %d is", c.Segments)
	case c.ReplayTime < 0:
		return fmt.Errorf("snapshot-replay-time must not be negative, as %v is", c.ReplayTime)
	case c.Retention.For < 0 || c.Retention.For > autosnap.MaxRetention:
		return fmt.Errorf("log-retention must be between 0 and %s, not %v", autosnap.FormatRetention(autosnap.MaxRetention), c.Retention.For)
	case c.Retention.MaxBytes < 0:
		return fmt.Errorf("log-retention-size must not be negative, as %d is", c.Retention.MaxBytes)
	case c.Keep < 1:
		return fmt.Errorf("keep-snapshots must be at least 1, not %d", c.Keep)
	}
	return nil
}

const (
	// snapshotterEvery is how often a node thinks of a snapshot. It asks object storage only when
	// enough may have been written, and after lookAgain if anything was sealed.
	snapshotterEvery = time.Second
	lookAgain        = 30 * time.Second
	// othersAtIt is how long a node leaves the shard to another that makes a snapshot.
	othersAtIt = 5 * time.Second
	// replicasFirst is how long a primary leaves a snapshot that is due to its replicas.
	replicasFirst = 15 * time.Second
)

// snapshotter has the shard's snapshots made, one at a time, when no other node does. Run's
// goroutine owns it; what is atomic is for those who look.
type snapshotter struct {
	n    *Node
	repo *snapshot.Repo
	free func() int64 // memory that is left
	// child is runSnapshotChild, except in tests.
	child func(context.Context, Config, *settings, *etcdfence.Snapshotter, int64, func(io.Writer) (snapshot.Shard, error)) error

	seen     snapshot.Distance // as of the last look
	looked   time.Time
	logged   uint64    // payload that the node had heard of at that moment
	sealed   uint64    // last entry that was in a segment
	notUntil time.Time // after a failure, or while another node is at it
	failures int       // in a row
	failedAt time.Time // the last one
	overdue  time.Time // since when a snapshot is due that a replica should make; zero: none is

	since   atomic.Int64           // when the snapshot that is being made was begun, Unix ns; 0: none is
	made    atomic.Uint64          // since the node began
	failed  atomic.Uint64          // likewise
	trouble atomic.Pointer[string] // why the last try failed and what to do; nil: it did not
}

func newSnapshotter(n *Node) *snapshotter {
	return &snapshotter{n: n, repo: snapshot.Open(n.store, n.cfg.Cluster, snapshot.Options{Logger: n.log}), free: freeMemory, child: runSnapshotChild}
}

// snapshotsBy says who makes the shard's snapshots: "nodes", "control plane", or "nobody" but people.
func (n *Node) snapshotsBy() string {
	switch {
	case n.cfg.ManagedParameters:
		return "control plane" // which knows them as its resources, and keeps to the cluster's window
	case n.cfg.Snapshots.Program == "", n.settings.snapshotPercentage.Load() == 0:
		return "nobody"
	}
	return "nodes"
}

// run makes snapshots until ctx ends.
func (s *snapshotter) run(ctx context.Context) error {
	tick := time.NewTicker(snapshotterEvery)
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
		why, err := s.look(ctx)
		if err != nil {
			continue // that object storage is away is noticed elsewhere
		}
		if m := s.seen.Newest; m != nil && m.AsOf().After(s.failedAt) {
			s.trouble.Store(nil) // another node has made one, or somebody
		}
		if s.isMine(why) {
			s.take(ctx)
		}
	}
}

// mayBeDue guesses, from what the node itself has heard of the log since the last look.
func (s *snapshotter) mayBeDue() bool {
	now := time.Now()
	if s.n.snapshotsBy() != "nodes" || s.n.Role() == RoleLoading || !s.n.ready.Load() || now.Before(s.notUntil) {
		return false
	}
	if _, away := s.n.store.Outage(); away {
		return false
	}
	again := min(lookAgain, 3*s.n.cfg.SegmentAge)
	return s.due() != autosnap.NotDue || s.n.sealedUpTo() != s.sealed && now.Sub(s.looked) > again
}

// isMine tells whether this node should make a snapshot that is due.
func (s *snapshotter) isMine(why autosnap.Why) bool {
	if why == autosnap.NotDue || !s.hasReplica() {
		s.overdue = time.Time{}
		return why != autosnap.NotDue
	}
	if s.overdue.IsZero() {
		s.overdue = time.Now()
	}
	return time.Since(s.overdue) >= replicasFirst
}

// hasReplica tells whether this node is the primary, and a replica follows it.
func (s *snapshotter) hasReplica() bool {
	return s.n.leading.Load() != nil && s.n.readyReplica() != nil
}

// due is the decision on what is known now.
func (s *snapshotter) due() autosnap.Why {
	n := s.n
	l := autosnap.Log{
		Bytes: s.seen.Log + int64(n.metrics.logged.Load()-s.logged), Segments: s.seen.Segments, Data: s.seen.Data,
		Replay: s.replayAfter(s.seen.Seq), Age: time.Since(n.engine.Started()), Others: s.hasReplica(),
	}
	if m := s.seen.Newest; m != nil {
		l.Age = time.Since(m.AsOf())
	}
	growth := autosnap.Growth{Share: float64(n.settings.snapshotPercentage.Load()) / 100, Least: n.settings.snapshotMinLog.Load()}
	c := &n.cfg.Snapshots
	return autosnap.Policy{Growth: growth, Segments: autosnap.SegmentLimit(c.Segments), Replay: autosnap.ReplayLimit(c.ReplayTime), Age: c.Age}.Due(l)
}

// replayAfter estimates the time to replay the committed entries after seq.
func (s *snapshotter) replayAfter(seq uint64) time.Duration {
	return s.n.engine.Replay.Between(seq, s.n.committedSeq())
}

// replayTime is replayAfter the snapshot that a node would start from. Any goroutine may call it.
func (s *snapshotter) replayTime() time.Duration {
	if seen := s.n.snapshot.Load(); seen != nil {
		return s.replayAfter(seen.base.Position.Seq)
	}
	return s.replayAfter(0)
}

// slowReplayFrom is etcdfence.NodeInfo.SlowReplayFrom. Any goroutine may call it.
func (s *snapshotter) slowReplayFrom() uint64 {
	seen, limit := s.n.snapshot.Load(), autosnap.ReplayLimit(s.n.cfg.Snapshots.ReplayTime)
	if seen == nil || !limit.Reached(s.replayAfter(seen.base.Position.Seq), seen.base.RDB.Size) {
		return 0
	}
	return seen.base.Position.Seq + 1
}

// look asks object storage how far the log has come.
func (s *snapshotter) look(ctx context.Context) (autosnap.Why, error) {
	sealed := s.n.sealedUpTo()
	d, err := s.repo.Distance(ctx, s.n.cfg.Shard)
	if err != nil {
		return autosnap.NotDue, err
	}
	if was := s.seen.Newest; d.Newest != nil && (was == nil || was.Name != d.Newest.Name) {
		s.overdue = time.Time{} // replicas do it
	}
	s.seen, s.looked, s.logged, s.sealed = d, time.Now(), s.n.metrics.logged.Load(), sealed
	return s.due(), nil
}

// take makes a snapshot if no other node is at it.
func (s *snapshotter) take(ctx context.Context) {
	n := s.n
	place, err := n.shard.BecomeSnapshotter(ctx, n.cfg.NodeID)
	if err != nil {
		s.notUntil, s.overdue = time.Now().Add(othersAtIt), time.Time{}
		if !errors.Is(err, etcdfence.ErrSnapshotterExists) {
			n.log.Warn("cannot acquire the snapshot lock in etcd", "err", err)
		}
		return
	}
	defer place.Close()
	// Another node may have been done with one a moment ago.
	why, err := s.look(ctx)
	if err != nil || why == autosnap.NotDue {
		return
	}
	began := time.Now()
	s.since.Store(began.UnixNano())
	defer s.since.Store(0)
	n.log.Info("making a snapshot", "because", why, "log", s.seen.Log, "segments", s.seen.Segments, "replay", s.replayAfter(s.seen.Seq), "data", s.seen.Data)
	err = s.make(ctx, place)
	switch {
	case ctx.Err() != nil:
	case err != nil:
		s.failures++
		s.failedAt = time.Now()
		s.failed.Add(1)
		s.notUntil = time.Now().Add(autosnap.Retry(s.failures))
		text := err.Error()
		s.trouble.Store(&text)
		n.log.Error("automatic snapshot failed", "err", err, "failures", s.failures, "next try in", time.Until(s.notUntil).Round(time.Second))
	default:
		s.failures = 0
		s.made.Add(1)
		s.trouble.Store(nil)
		n.log.Info("made a snapshot", "took", time.Since(began).Round(time.Millisecond))
		n.lookForSnapshots()
		s.looked = time.Time{}
	}
}

// memoryAdvice is what to do when a node has no memory for a snapshot.
const memoryAdvice = "run `redoubt snapshot create` on another machine, add a replica, or give this machine more memory"

// make has a snapshot made from the source that there is memory for. A replay needs memory for the largest size
// that the data has had since the last snapshot. If that turns out to be too much, a replica uses its own data.
func (s *snapshotter) make(ctx context.Context, place *etcdfence.Snapshotter) error {
	n := s.n
	n.engine.Lock()
	data := n.engine.Keyspace().MemoryUsed()
	n.engine.Unlock()
	free := s.free()
	source := autosnap.Choose(data, free, n.Role() == RoleReplica)
	err := fmt.Errorf("a snapshot needs memory for a second copy of the data, %s, but only %s are free", admin.Human(uint64(data)), admin.Human(uint64(free)))
	if source == autosnap.ObjectStorage {
		if err = s.child(ctx, n.cfg, n.settings, place, free, nil); !errors.Is(err, errChildMemory) {
			return err
		}
		free = s.free()
		source = autosnap.WithoutReplay(free, n.Role() == RoleReplica)
	}
	if source == autosnap.Memory {
		n.log.Info("taking the snapshot from this node's memory; replication is paused meanwhile", "why", err)
		if err = s.child(ctx, n.cfg, n.settings, place, free, n.admin.DumpTo); !errors.Is(err, errChildMemory) {
			return err
		}
	}
	return fmt.Errorf("%w; %s", err, memoryAdvice)
}

// state is what others are told: since when a snapshot is being made, and why none could be.
func (s *snapshotter) state() (making time.Time, trouble string) {
	if since := s.since.Load(); since != 0 {
		making = time.Unix(0, since).UTC()
	}
	if t := s.trouble.Load(); t != nil {
		trouble = *t
	}
	return making, trouble
}
