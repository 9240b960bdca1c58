package movedriver

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/moves"
)

const (
	// holdLimit is how long a source holds requests for a target that is not ready, before it aborts.
	holdLimit = 2 * time.Second
	// tickEvery is how often the driver looks at the clock and the sealed pointer while the shard has moves.
	tickEvery = 100 * time.Millisecond
	// retryEvery is the longest pause before the driver repeats what etcd or the engine has refused.
	retryEvery = 5 * time.Second
)

// Log is the shard's log, and the node's role in it. The engine implements it, and its lock is not held.
type Log interface {
	Role() engine.Role
	Level() int
	AwaitCommit(ctx context.Context, seq uint64) error
}

// Config is what a term gives to Run.
type Config struct {
	Shard   int
	Moves   *moves.Executor
	Log     Log
	Cluster *etcdfence.Cluster
	Term    *etcdfence.Term
	Source  func(shard int) Source
	Logger  *slog.Logger
	// Crowded reports whether the rest of the log head should be left to clients.
	Crowded func() bool
	// Outage reports whether object storage is unavailable.
	Outage func() bool
	// Requests is told the requests of all shards, now and after each change.
	Requests func([]etcdfence.Move)
	// Mismatch is called for each move from this shard whose copy has differed, and Released for each whose copy has not.
	Mismatch, Released func(slot.Set)
}

// driver is one term's part in moves.
type driver struct {
	Config
	wake, unpublished signal
	marked            signal        // a checksum of values may have begun
	reports           chan []report // the latest ones

	mu        sync.Mutex
	topology  *etcdfence.Topology
	peers     map[int]*migration.State // replaced, never changed; nil: not read yet
	moves     []etcdfence.Move
	movesRead bool
	committed uint64 // version of the shard's own state, plus 1; 0: not known

	// The rest belongs to the goroutine of drive.
	unsealed []logged
	sealed   uint64 // version
	records  map[recordKey]*record
	jobs     sync.WaitGroup
}

// logged is a version of the shard's state and its entry.
type logged struct{ version, seq uint64 }

// signal wakes one goroutine, and never blocks.
type signal chan struct{}

func (s signal) send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// Run waits until the shard is a member of a sharded cluster, and then moves slots until ctx or the term ends.
// No error of etcd ends it, since a fence must be aborted in time even if nothing can be read or published.
func Run(ctx context.Context, cfg Config) error {
	d := &driver{
		Config: cfg, wake: make(signal, 1), unpublished: make(signal, 1), reports: make(chan []report, 1),
		marked: make(signal, 1), records: map[recordKey]*record{},
	}
	if err := d.abortInheritedFences(ctx); err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	member := false
	watchTopology := func(ctx context.Context) error {
		return d.Cluster.WatchTopology(ctx, func(t *etcdfence.Topology) error {
			d.update(func() { d.topology = t })
			if !member && t != nil && t.Has(d.Shard) {
				member = true
				g.Go(func() error { return d.join(ctx, g, t.Shard(d.Shard)) })
			}
			return nil
		})
	}
	g.Go(func() error { return d.retry(ctx, "watch the topology", watchTopology) })
	return g.Wait()
}

// abortInheritedFences aborts the moves that an earlier primary has fenced. That needs nothing but the shard's own log.
func (d *driver) abortInheritedFences(ctx context.Context) error {
	for {
		if st, _, _ := d.Moves.Ownership(); !st.Has(migration.Fenced) {
			return nil
		}
		if err := d.Moves.ChangeOwnership(ctx, &migration.View{}, (*migration.State).AbortInheritedFence); err != nil {
			return err
		}
	}
}

// retry calls try until it succeeds, or ctx or the term ends. It is for errors that need an operator, such as a missing permission.
func (d *driver) retry(ctx context.Context, what string, try func(context.Context) error) error {
	wait := backoff.Backoff{Most: retryEvery}
	for {
		err := try(ctx)
		if err == nil || ctx.Err() != nil || errors.Is(err, engine.ErrLost) {
			return err
		}
		d.Logger.Error("slot migration cannot "+what+", retrying", "err", err)
		if err := backoff.Sleep(ctx, wait.Next()); err != nil {
			return err
		}
	}
}

// join makes sure that the shard has ownership, and starts the rest.
func (d *driver) join(ctx context.Context, g *errgroup.Group, self *etcdfence.ShardEntry) error {
	assign := func(ctx context.Context) error { return d.Moves.AssignSlots(ctx, self.Initial) }
	if err := d.retry(ctx, "join the cluster", assign); err != nil {
		return err
	}
	watchSlots := func(ctx context.Context) error { return d.Cluster.WatchSlots(ctx, d.observe) }
	watchMoves := func(ctx context.Context) error {
		return d.Cluster.WatchMoves(ctx, func(moves []etcdfence.Move) {
			d.update(func() { d.moves, d.movesRead = moves, true })
			d.Requests(moves)
		})
	}
	g.Go(func() error { return d.retry(ctx, "watch the shards' slots", watchSlots) })
	g.Go(func() error { return d.retry(ctx, "watch the requested moves", watchMoves) })
	g.Go(func() error { return d.retry(ctx, "publish the shard's slots", d.publish) })
	g.Go(func() error { return d.sendReports(ctx) })
	g.Go(func() error { return d.compare(ctx) })
	return d.drive(ctx)
}

// update changes what the driver sees.
func (d *driver) update(change func()) {
	d.mu.Lock()
	change()
	d.mu.Unlock()
	d.wake.send()
}

// observe takes committed states of shards, from their publications or their logs. It never goes back to an earlier one.
func (d *driver) observe(states etcdfence.Slots) {
	d.update(func() {
		peers := map[int]*migration.State{}
		maps.Copy(peers, d.peers)
		for shard, st := range states {
			if shard != d.Shard && st.Supersedes(peers[shard]) {
				peers[shard] = st
			}
		}
		d.peers = peers
	})
}

// drive takes each step as soon as it is due.
func (d *driver) drive(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer d.jobs.Wait()
	defer cancel()
	_, _, changed := d.Moves.Ownership()
	for {
		if err := d.step(ctx); err != nil {
			return err
		}
		var tick <-chan time.Time
		if len(d.records) > 0 || d.hasRequests() {
			tick = time.After(tickEvery)
		}
		select {
		case <-changed:
			d.unpublished.send()
		case <-d.wake:
		case <-tick:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// hasRequests reports whether a move from or to the shard is unfinished. It may be waiting for room in the log.
func (d *driver) hasRequests() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := range d.moves {
		if m := &d.moves[i]; !m.Finished() && (m.Source == d.Shard || m.Target == d.Shard) {
			return true
		}
	}
	return false
}

// step logs the next state, if there is one. Otherwise it reports on the requests.
func (d *driver) step(ctx context.Context) error {
	d.mu.Lock()
	v := &migration.View{Peers: d.peers, Overdue: d.overdue}
	if d.topology != nil {
		v.Shards = d.topology.Members()
	}
	moves, known, committed := d.moves, d.movesRead && d.peers != nil, d.committed
	d.mu.Unlock()
	if !known {
		return nil
	}
	for i := range moves {
		if moves[i].Source == d.Shard {
			v.Requests = append(v.Requests, moves[i].Request())
		}
	}
	v.Sealed = d.sealedVersion()
	var st, next *migration.State
	err := d.Moves.ChangeOwnership(ctx, v, func(now *migration.State) *migration.State {
		st, next = now, now.Next(v)
		return next
	})
	if err != nil {
		return err
	}
	if next != nil {
		d.unpublished.send()
		d.marked.send()
	} else if committed == st.Version()+1 {
		d.report(st, v, moves)
	}
	st, seq, changed := d.Moves.Ownership()
	if changed == nil {
		return engine.ErrLost
	}
	if n := len(d.unsealed); st.Version() > d.sealed && (n == 0 || d.unsealed[n-1].version < st.Version()) {
		d.unsealed = append(d.unsealed, logged{st.Version(), seq})
	}
	d.track(ctx, st)
	return nil
}

// sealedVersion returns the latest version of the shard's state that is known to be in object storage.
func (d *driver) sealedVersion() uint64 {
	for sealed := d.Term.Sealed().Seq; len(d.unsealed) > 0 && d.unsealed[0].seq <= sealed; d.unsealed = d.unsealed[1:] {
		d.sealed = d.unsealed[0].version
	}
	return d.sealed
}

// publish publishes the shard's latest state whenever it is committed.
func (d *driver) publish(ctx context.Context) error {
	to := d.Term.SlotsPublisher()
	var published *migration.State
	for {
		st, seq, leads := d.Moves.Ownership()
		if leads == nil {
			return engine.ErrLost
		}
		if st.After(published) {
			if err := d.Log.AwaitCommit(ctx, seq); err != nil {
				return err
			}
			if err := to.Publish(ctx, st); err != nil {
				return err
			}
			published = st
			d.update(func() { d.committed = st.Version() + 1 })
		}
		select {
		case <-d.unpublished:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// report is a status that is to replace that of a move.
type report struct {
	move   *etcdfence.Move
	status migration.Status
}

// report has the requests' statuses brought up to date with a committed state.
func (d *driver) report(st *migration.State, v *migration.View, moves []etcdfence.Move) {
	var due []report
	for i := range moves {
		if r := moves[i].Request(); r.Source == d.Shard {
			if status := st.Report(&r, v); status != r.Status {
				due = append(due, report{&moves[i], status})
			}
		}
	}
	select {
	case <-d.reports:
	default:
	}
	if len(due) > 0 {
		d.reports <- due
	}
}

// sendReports writes the statuses, so that the driver never waits for etcd.
func (d *driver) sendReports(ctx context.Context) error {
	for {
		select {
		case due := <-d.reports:
			for _, r := range due {
				if err := d.Term.ReportMove(ctx, r.move, r.status); err != nil && ctx.Err() == nil {
					d.Logger.Warn("cannot report on a move", "move", r.move.ID, "err", err)
				}
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
