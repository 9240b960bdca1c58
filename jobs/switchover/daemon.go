package switchover

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
)

// The pauses of a daemon's loops.
const (
	etcdPoll     = time.Second
	ownPoll      = 2 * time.Second
	pairedPoll   = 3 * time.Second // replaces ownPoll once the region knows its pair
	peerPoll     = time.Second
	unpairedPoll = 5 * time.Second
	applyPoll    = 2 * time.Second
	levelPoll    = 5 * time.Second
	sweepPoll    = time.Minute
	// busyFor is how long after a new record busyPoll may apply, so that a stalled change of roles costs little.
	busyFor = 30 * time.Second
)

// daemon is one call of Run. Each bucket has a loop of its own, so that an outage of one delays nothing else.
type daemon struct {
	*Region
	ownSeen, peerSeen   atomic.Pointer[reading] // nil until the first read
	peerPause           atomic.Int64
	driving, peerLooker *loop

	// The rest belongs to the driving loop.
	numbers [2]uint64 // of both records
	changed time.Time // when they did
	vetted  time.Time // see vet
	duty    duty
	stop    func() // ends the duty's goroutine
	copier  *mirror.Copier
}

type reading struct{ record *pairing.Record }

// duty identifies the background work of a phase. It is restarted when the value changes.
type duty struct {
	copies, applies, sweeps, warns bool
	version                        uint64
}

// Run mirrors the cluster, or keeps a standby's settings current, and executes the pair's steps. It logs and retries
// every failure, and returns ctx's error.
func (r *Region) Run(ctx context.Context) error {
	if r.other == nil {
		return errNoOther
	}
	log := r.cfg.Cluster.Logger
	d := &daemon{
		Region: r, stop: func() {},
		driving: newLoop(log, "cannot take the pair's next step"), peerLooker: newLoop(log, "cannot read the other region's state"),
	}
	d.peerPause.Store(int64(peerPoll))
	var loops sync.WaitGroup
	loops.Go(func() {
		newLoop(log, "cannot read this region's state").run(ctx, func() (time.Duration, error) {
			err := d.look(ctx, r.refresh, &d.ownSeen)
			if seen := d.ownSeen.Load(); seen != nil && seen.record.HasStandby() {
				return pairedPoll, err
			}
			return ownPoll, err
		})
	})
	loops.Go(func() {
		d.peerLooker.run(ctx, func() (time.Duration, error) {
			return time.Duration(d.peerPause.Load()), d.look(ctx, r.readPeer, &d.peerSeen)
		})
	})
	loops.Go(func() {
		f := finalizer{Region: r}
		newLoop(log, "cannot agree on the format level with the other region").run(ctx, func() (time.Duration, error) { return levelPoll, f.step(ctx, d.ownSeen.Load()) })
	})
	loops.Go(func() {
		p := reporter{Region: r}
		newLoop(log, "cannot publish this region's report").run(ctx, func() (time.Duration, error) { return reportPoll, p.step(ctx) })
	})
	loops.Go(func() {
		f := fetcher{Region: r}
		newLoop(log, "cannot read the other region's report").run(ctx, func() (time.Duration, error) { return recheckEvery, f.step(ctx) })
	})
	d.driving.run(ctx, func() (time.Duration, error) { return d.drive(ctx) })
	d.stop()
	loops.Wait()
	return ctx.Err()
}

// look reads a bucket's record, and wakes the driving loop if it is new.
func (d *daemon) look(ctx context.Context, read func(context.Context) (*pairing.Record, error), into *atomic.Pointer[reading]) error {
	record, err := read(ctx)
	if err != nil {
		return err
	}
	if was := into.Swap(&reading{record}); was == nil || number(was.record) != number(record) {
		d.driving.wake()
	}
	return nil
}

func (d *daemon) peer() *pairing.Record {
	if seen := d.peerSeen.Load(); seen != nil {
		return seen.record
	}
	return nil
}

// drive runs one round, and returns the pause before the next.
func (d *daemon) drive(ctx context.Context) (time.Duration, error) {
	seen := d.ownSeen.Load()
	o, err := observe(ctx, d.cfg.Cluster, d.peer())
	if err != nil {
		return etcdPoll, errors.Join(err, d.fenceIfDeposed(ctx))
	}
	if seen != nil && number(o.Own) >= number(seen.record) {
		d.assign(ctx, o)
	}
	pause := d.pace(o)
	if err := d.vet(ctx, o); err != nil {
		return etcdPoll, err
	}
	steps := pairing.Next(o.View).Steps
	flush := func(ctx context.Context) error { return d.flush(ctx, o) }
	switch err := (round{d.Region, o, flush, func(string) {}}).run(ctx, steps); {
	case overtaken(err):
		return busyPoll, nil
	case err != nil:
		return min(etcdPoll, 5*pause), err
	case len(steps) > 0:
		return pause / 10, nil
	}
	return pause, nil
}

// fenceIfDeposed stops the shards that can be reached while the etcd of another one is unavailable.
func (d *daemon) fenceIfDeposed(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	o, numbers, err := outline(ctx, d.cfg.Cluster)
	if err != nil {
		return nil // the caller reports that
	}
	if o.Peer = d.peer(); !o.Deposed() {
		return nil
	}
	for _, i := range rand.Perm(len(numbers)) { // unavailable shards must not always come first
		o.Shards = append(o.Shards, pairing.Shard{Point: pairing.Point{Shard: numbers[i]}, Mode: pairing.ModeWriting})
	}
	return round{Region: d.Region, observation: o, progress: func(string) {}}.run(ctx, pairing.Next(o.View).Steps)
}

// pace sets how often the other bucket is read, and returns how often etcd is.
func (d *daemon) pace(o *observation) time.Duration {
	if now := [2]uint64{number(o.Own), number(o.Peer)}; now != d.numbers {
		d.numbers, d.changed = now, time.Now()
	}
	own, peer := etcdPoll, peerPoll
	switch {
	case o.Own.Role() == pairing.RoleNone:
		peer = unpairedPoll
	case (changing(o.Own) || changing(o.Peer)) && time.Since(d.changed) < busyFor:
		own, peer = busyPoll, busyPoll
	}
	if d.peerPause.Swap(int64(peer)) > int64(peer) {
		d.peerLooker.wake()
	}
	return own
}

func changing(r *pairing.Record) bool {
	return r.In(pairing.Requested, pairing.Switching, pairing.Ready, pairing.Released, pairing.Promoting, pairing.TakingOver, pairing.Rejoining)
}

// assign starts the background work of the observed phase, after it has stopped that of the last one.
func (d *daemon) assign(ctx context.Context, o *observation) {
	var want duty
	switch {
	case pairing.Copies(o.Own, o.Peer),
		o.Own == nil && o.Peer.Role() == pairing.RoleStandby: // another cluster's standby refuses the copier, which reports that
		want = duty{copies: true, version: generation(o.Own)}
	case pairing.MirrorTaken(o.Own, o.Peer) && !lacksShard(o.View): // without shards, it may be about to become a standby
		want = duty{warns: true, version: generation(o.Own)}
	case o.Own.In(pairing.Following, pairing.Ready, pairing.Left):
		want = duty{applies: true, version: o.Own.Number}
	case o.Own.In(pairing.Promoted) && !o.Own.Contested:
		want = duty{sweeps: true, version: o.Own.Number}
	}
	if want == d.duty {
		return
	}
	d.stop()
	d.duty, d.copier = want, nil
	ctx, cancel := context.WithCancel(ctx)
	var work sync.WaitGroup
	d.stop = func() { cancel(); work.Wait() }
	repeat := func(failure string, pause time.Duration, do func() error) {
		work.Go(func() {
			newLoop(d.cfg.Cluster.Logger, failure).run(ctx, func() (time.Duration, error) { return pause, do() })
		})
	}
	switch {
	case want.copies:
		copier := d.newCopier(want.version)
		d.copier = copier
		repeat("the mirror has stopped", unpairedPoll, func() error { return copier.Run(ctx) })
	case want.warns:
		copier := d.newCopier(want.version)
		repeat("cannot report that the mirror has ended", unpairedPoll, func() error { return copier.ReportRival(ctx, mirror.ErrTaken) })
	case want.applies:
		applier := o.applier(d.cfg.Cluster)
		repeat("cannot apply the primary region's settings", applyPoll, func() error { _, err := d.follow(ctx, applier); return err })
	case want.sweeps:
		sweep := pairing.Step{Op: pairing.Sweep, Points: o.Own.Points}
		repeat("cannot remove late segments", sweepPoll, func() error { return round{Region: d.Region, observation: o}.step(ctx, sweep) })
		copier := d.newCopier(generation(o.Own))
		repeat("cannot check the old primary region for another cluster", unpairedPoll, func() error { return d.reportReplacement(ctx, o.Own, copier) })
	}
}

func (r *Region) newCopier(term uint64) *mirror.Copier {
	cfg := r.cfg.Mirror
	cfg.Source, cfg.To, cfg.Term = r.cfg.Cluster, r.cfg.Other, term
	return mirror.New(cfg)
}

// flush waits for the copier, but not beyond the deadline, a cancellation or a promotion.
func (d *daemon) flush(ctx context.Context, o *observation) error {
	if d.copier == nil {
		return errOvertaken
	}
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithDeadline(ctx, o.Own.Deadline)
	defer cancel()
	watching.Go(func() {
		for backoff.Sleep(ctx, busyPoll) == nil {
			own, _, err := pairstore.Published(ctx, d.cfg.Cluster.Etcd, d.cfg.Cluster.Name)
			if err == nil && number(own) != o.Own.Number || !pairing.Copies(o.Own, d.peer()) {
				cancel()
			}
		}
	})
	err := d.copier.Flush(ctx)
	if err == nil && o.Own.In(pairing.Requested) {
		err = errors.Join(d.checkRepairsMirrored(ctx, o.Shards), d.reportNow(ctx, o.Own))
	}
	if err != nil && ctx.Err() != nil {
		return errors.Join(err, errOvertaken)
	}
	return err
}
