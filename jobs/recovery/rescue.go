package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
	"github.com/redoubtdb/redoubt/wal/level"
)

// ErrWouldLose stops a Rescue while the nodes still have their data.
var ErrWouldLose = errors.New("the recovery would lose acknowledged writes")

// withdrawWithin bounds Close for each shard. A request that it cannot withdraw expires.
const withdrawWithin = 10 * time.Second

// Rescue recovers a cluster together with the log heads that its running nodes hold (package rescue). Call Ask, Check, Save,
// Confirm, Stop, Rebuild and Release in that order, and Close in any case. Until Stop, the cluster can continue with its
// old etcd. The nodes keep their data until Release. After any error, start again with a new Rescue.
type Rescue struct {
	Cluster    Cluster
	LostEtcds  []string                // see Options
	Progress   func(snapshot.Progress) // likewise
	AcceptLoss bool                    // continue despite ErrWouldLose
	// Topology, which may be nil, is used for a sharded cluster of which nothing was stored.
	Topology *etcdfence.Topology
	// Level is a format level that the cluster had finalized, or 0. A log shows only the level of its last write, so
	// without it a shard that nobody has written to would refuse the newer commands.
	Level int
	// Disks are further witnesses. They never prove that nothing was lost.
	Disks []rescue.Disk

	shards    []*shardRescue
	preview   *Result
	committed bool // Stop has begun
	holders   sync.WaitGroup
	cancels   []context.CancelFunc // of the holders
}

// Outcome is what a Rescue has done.
type Outcome struct {
	Result
	Rescued []Rescued `json:"rescued"`
}

// Ask asks the nodes of the shards that need a recovery for their entries, and reports whether there are such shards.
// It does not wait, and renews the requests until ctx ends or Close is called.
//
// Errors: ErrUnknownEtcd, s3segments.ErrNotOwner.
func (r *Rescue) Ask(ctx context.Context) (needed bool, _ error) {
	found, err := r.Cluster.Diagnose(ctx, r.LostEtcds)
	if err != nil {
		return false, err
	}
	for _, f := range found {
		if err := f.Refusal(); err != nil {
			return false, err
		} else if f.unplaced != nil {
			return false, fmt.Errorf("shard %d: %w", f.Shard, f.unplaced)
		}
	}
	for _, f := range found {
		if err := r.ask(ctx, f); err != nil {
			return false, err
		}
		r.shard(f.Shard).led = f.Fault == EtcdRestored
	}
	return len(found) > 0, nil
}

func (r *Rescue) ask(ctx context.Context, f Finding) error {
	w, err := r.Cluster.watch(ctx, f)
	if err != nil {
		return err
	}
	s := &shardRescue{Watch: w, folder: rescue.Open(r.Cluster.Store, f.Shard)}
	r.shards = append(r.shards, s)
	if err := s.ask(ctx); err != nil || f.Fault == Interrupted {
		return err
	}
	s.heads = s.headsOn(r.Disks...)
	ctx, cancel := context.WithCancel(ctx)
	r.cancels = append(r.cancels, cancel)
	r.holders.Go(func() { s.hold(ctx) })
	return nil
}

func (r *Rescue) shard(n int) *shardRescue {
	if i := slices.IndexFunc(r.shards, func(s *shardRescue) bool { return s.Shard == n }); i >= 0 {
		return r.shards[i]
	}
	return nil
}

// Check waits for the answers, and changes nothing. Errors: ErrWouldLose, ErrAlive.
func (r *Rescue) Check(ctx context.Context) error {
	for _, s := range r.shards {
		if _, _, err := s.examine(ctx); err != nil {
			return fmt.Errorf("shard %d: %w", s.Shard, err)
		}
	}
	return errors.Join(r.checkLoss(), r.checkDisks())
}

// Save seals the committed entries of the witnesses, as their primary would have, and proves that the logs load.
//
// Errors: those of Check and of Cluster.Recover.
func (r *Rescue) Save(ctx context.Context) (err error) {
	if err := r.save(ctx, r.shards); err != nil {
		return err
	}
	if r.preview, err = r.recover(ctx, true); errors.Is(err, ErrInUse) && r.led() {
		return nil // Stop gets the missing entries
	} else if err != nil {
		return err
	}
	r.compare(r.preview)
	return r.checkLoss()
}

func (r *Rescue) led() bool {
	return slices.ContainsFunc(r.shards, func(s *shardRescue) bool { return s.led })
}

func (r *Rescue) save(ctx context.Context, shards []*shardRescue) error {
	for _, s := range shards {
		l, fromDisks, err := s.examine(ctx)
		if err == nil && r.checkLoss() == nil {
			err = s.save(ctx, l, fromDisks)
		}
		if err != nil {
			return fmt.Errorf("shard %d: %w", s.Shard, err)
		}
	}
	return r.checkLoss()
}

// Confirm checks that the cluster has stayed down while the logs were loaded. Errors: ErrAlive, rescue.ErrLapsed.
func (r *Rescue) Confirm(ctx context.Context) error {
	for _, s := range r.shards {
		if err := errors.Join(s.check(ctx, s.answers()), s.renew(ctx)); err != nil {
			return fmt.Errorf("shard %d: %w", s.Shard, err)
		}
	}
	return nil
}

// Stop commits to the recovery. It stops the nodes that serve from a restored etcd, and saves what they hold.
//
// Errors: those of Save.
func (r *Rescue) Stop(ctx context.Context) error {
	if r.committed = true; r.led() {
		for _, s := range r.shards {
			if !s.led {
				continue
			}
			if err := s.depose(ctx); err != nil {
				return fmt.Errorf("shard %d: depose its primary: %w", s.Shard, err)
			}
		}
		if err := r.Save(ctx); err != nil {
			return err
		}
	}
	return r.stopServing(ctx, r.preview)
}

func (r *Rescue) checkLoss() (err error) {
	for _, s := range r.shards {
		if s.result.Loss == CertainLoss && s.Fault != Interrupted && !r.AcceptLoss {
			cause := ErrWouldLose
			if s.unsavedMemory {
				cause = ErrUnsavedMemory
			}
			err = errors.Join(err, fmt.Errorf("shard %d: %w: %s", s.Shard, cause, s.result.Why))
		}
	}
	return err
}

// stopServing stops the nodes that still use a restored etcd, also in shards that look intact.
func (r *Rescue) stopServing(ctx context.Context, preview *Result) error {
	var serving []*shardRescue
	var lastWrite time.Time // that etcd has lost
	for _, rec := range preview.Shards {
		if !rec.KeptEtcd && rec.EntryTime.After(lastWrite) {
			lastWrite = rec.EntryTime
		}
		if r.shard(rec.Shard) == nil {
			o, err := r.Cluster.Repo.ShardObjects(rec.Shard).Owner(ctx)
			if err == nil {
				err = r.ask(ctx, Finding{Shard: rec.Shard, Fault: EtcdRestored, Owner: o, fence: r.Cluster.Shard(rec.Shard).Fence})
			}
			if err != nil {
				return err
			}
		}
		if s := r.shard(rec.Shard); s.Fault != EtcdLost && s.result.Loss != NoLoss {
			s.Fault, serving = EtcdRestored, append(serving, s)
			if err := s.evict(ctx); err != nil {
				return err
			}
		}
	}
	err := r.save(ctx, serving)
	for _, s := range serving {
		if s.result.Loss == NoLoss && slices.ContainsFunc(s.answers(), func(a rescue.Report) bool { return a.Started.After(lastWrite) }) {
			s.result.Loss, s.result.Why = PossibleLoss, "some of its nodes may have restarted since etcd was restored"
		}
	}
	return err
}

// compare notes the losses that only loading the shards reveals.
func (r *Rescue) compare(loaded *Result) {
	for _, rec := range loaded.Shards {
		switch s := r.shard(rec.Shard); {
		case s == nil || s.result.Loss == CertainLoss:
		case rec.Aside != nil:
			s.lose(twoHistories)
		case !rec.KeptEtcd && rec.Position.Seq < max(s.known, s.stored):
			s.lose("the log had reached entry %d, and can be loaded only up to entry %d", max(s.known, s.stored), rec.Position.Seq)
		}
	}
}

// recover recovers a sharded cluster, or else each shard as a database of its own.
func (r *Rescue) recover(ctx context.Context, dryRun bool) (*Result, error) {
	all := &Result{}
	for _, s := range r.shards {
		one, err := r.Cluster.Recover(ctx, clusterlog.Selection{Shard: s.Shard}, Options{LostEtcds: r.LostEtcds, Progress: r.Progress, DryRun: dryRun, level: r.Level, fenced: r.keepUnconfirmed})
		switch {
		case errors.Is(err, snapshot.ErrNoData) && r.Topology != nil && !dryRun:
			if err := r.Cluster.Shard(0).Fence.RestoreTopology(ctx, nil, r.Topology.Shards); err != nil {
				return nil, err
			}
			r.Topology = nil
			return r.recover(ctx, false)
		case errors.Is(err, snapshot.ErrNoData): // it starts empty, and Recover has taken it over
			empty := &snapshot.Recovered{Shard: s.Shard, Level: max(level.First, r.Level)}
			if all.Shards = append(all.Shards, empty); !dryRun {
				if err := initialize(ctx, s.fence, empty); err != nil && !errors.Is(err, ErrKnown) {
					return nil, err
				}
			}
		case errors.Is(err, ErrKnown):
		case err != nil:
			return nil, err
		case one.Members != nil:
			return one, nil
		default:
			all.Shards = append(all.Shards, one.Shards...)
		}
	}
	return all, nil
}

// abandon continues the log of a restored etcd, if nothing could be added to it. The new owner and epoch base tell the
// nodes and later diagnoses that the other entries are given up.
func (r *Rescue) abandon(ctx context.Context, s *shardRescue, done *Result) error {
	if s.Fault != EtcdRestored || slices.ContainsFunc(done.Shards, func(rec *snapshot.Recovered) bool { return rec.Shard == s.Shard }) {
		return nil
	}
	if err := vacant(ctx, s.fence, s.Shard, Options{}); err != nil {
		return err
	}
	p, err := prepareOutdated(ctx, r.Cluster.Repo, s.fence, s.Shard, Options{})
	if err != nil {
		return err
	}
	return p.commit(ctx)
}

// Rebuild creates the shards in etcd.
func (r *Rescue) Rebuild(ctx context.Context) (*Outcome, error) {
	if err := r.chooseUnconfirmed(ctx); err != nil {
		return nil, err
	}
	result, err := r.recover(ctx, false)
	if err != nil {
		return nil, err
	}
	r.compare(result)
	t, err := r.Cluster.Fence.Topology(ctx)
	if err != nil {
		return nil, err
	}
	out := &Outcome{Result: *result}
	for _, s := range r.shards {
		if t.Shard(s.Shard) == nil || t.Has(s.Shard) {
			if err := r.abandon(ctx, s, result); err != nil {
				return nil, fmt.Errorf("shard %d: %w", s.Shard, err)
			}
			if s.lapsed.Load() && s.result.Loss == NoLoss {
				s.result.Loss, s.result.Why = PossibleLoss, rescue.ErrLapsed.Error()
			}
			out.Rescued = append(out.Rescued, s.result)
		}
	}
	return out, nil
}

// Release lets the nodes restart. Until then, a new Rescue reports the same losses again.
func (r *Rescue) Release(ctx context.Context) (err error) {
	for _, s := range r.shards {
		err = errors.Join(err, s.folder.Release(ctx))
	}
	return err
}

// Close withdraws the requests of a Rescue that has not reached Stop, even if ctx has ended. After Stop a takeover may be
// in flight, so they are left to expire.
func (r *Rescue) Close(ctx context.Context) error {
	for _, cancel := range r.cancels {
		cancel()
	}
	r.holders.Wait()
	for _, s := range r.shards {
		if r.committed || s.request == nil || s.Fault == Interrupted {
			continue
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), withdrawWithin)
		err := s.folder.Withdraw(ctx, s.request)
		if cancel(); err != nil {
			return fmt.Errorf("withdraw the request to stop its nodes, which expires in %v: %w", rescue.Lifetime, err)
		}
	}
	return nil
}
