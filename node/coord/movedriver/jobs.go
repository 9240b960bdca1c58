package movedriver

import (
	"context"
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/moves"
)

// task is the work on keys that a move needs in its phase.
type task uint8

const (
	noTask task = iota
	receiveKeys
	deleteKeys
)

func (d *driver) taskOf(m *migration.Move) task {
	switch {
	case m.Phase == migration.Deleting || m.Phase == migration.Dropped:
		return deleteKeys
	case m.Target == d.Shard && m.Undecided():
		return receiveKeys
	}
	return noTask
}

type recordKey struct {
	id      string
	source  int
	attempt migration.Attempt
}

func keyOf(m *migration.Move) recordKey { return recordKey{m.ID, m.Source, m.Attempt} }

// record is what the driver keeps in memory of a move in the shard's state.
type record struct {
	phase migration.Phase
	since time.Time // when this term first saw the phase
	task  task
	stop  context.CancelFunc // ends the task
}

// overdue implements migration.View.Overdue.
func (d *driver) overdue(m *migration.Move) bool {
	r := d.records[keyOf(m)]
	return r != nil && r.phase == m.Phase && time.Since(r.since) > holdLimit
}

// track follows the phases of the shard's moves, and starts and stops their jobs.
func (d *driver) track(ctx context.Context, st *migration.State) {
	before := d.records
	d.records = make(map[recordKey]*record, len(before))
	for i := range st.Moves() {
		m := &st.Moves()[i]
		r := before[keyOf(m)]
		if r == nil {
			r = &record{stop: func() {}}
		}
		delete(before, keyOf(m))
		d.records[keyOf(m)] = r
		if r.phase != m.Phase {
			r.phase, r.since = m.Phase, time.Now()
			d.logPhase(m)
		}
		if t := d.taskOf(m); t != r.task {
			r.stop()
			r.task, r.stop = t, d.start(ctx, m, t)
		}
	}
	for _, r := range before {
		r.stop()
	}
}

func (d *driver) logPhase(m *migration.Move) {
	args := []any{"move", m.ID, "phase", m.Phase, "source", m.Source, "target", m.Target, "slots", m.Slots.Len()}
	if m.Reason != "" {
		args = append(args, "reason", m.Reason)
	}
	d.Logger.Info("moving slots", args...)
	if m.Mismatch && m.Source == d.Shard {
		d.Logger.Error("a move was aborted because its copy differs; this shard keeps the slots", "move", m.ID, "reason", m.Reason)
		d.Mismatch(m.Slots)
	}
	if m.Phase == migration.Released || m.Phase == migration.Deleting || m.Phase == migration.Deleted {
		d.Released(m.Slots)
	}
}

func (d *driver) start(ctx context.Context, m *migration.Move, t task) context.CancelFunc {
	ctx, stop := context.WithCancel(ctx)
	if t != noTask {
		j := &job{d: d, move: m, batchSize: min(maxBatch, d.Term.HeadLimit()/16)}
		d.jobs.Go(func() {
			defer d.wake.send()
			j.run(ctx, t)
		})
	}
	return stop
}

// maxFailures is how often a job fails, outside of an outage of object storage, before the target drops the move.
const maxFailures = 5

// refusal is an error after which the target drops the move at once.
type refusal migration.Failure

func (r refusal) Error() string { return r.Reason }

// run does a task until it is done, or the move or the term has ended.
func (j *job) run(ctx context.Context, t task) {
	work := j.deleteKeys
	if t == receiveKeys {
		work = j.receive
		defer j.reportProgress(ctx)()
	}
	wait := backoff.Backoff{Most: 2 * time.Second}
	for failures := 0; ; {
		err := work(ctx)
		if err == nil || ctx.Err() != nil || errors.Is(err, moves.ErrMoveOver) || errors.Is(err, engine.ErrLost) {
			return
		}
		if !j.d.Outage() {
			failures++
		}
		failure := refusal{Reason: err.Error(), Retry: true}
		if errors.As(err, &failure) || failures >= maxFailures {
			if j.drop(ctx, migration.Failure(failure)) {
				return
			}
		}
		j.waitsFor(err.Error())
		j.d.Logger.Warn("cannot continue a move, retrying", "move", j.move.ID, "err", err)
		if backoff.Sleep(ctx, wait.Next()) != nil {
			return
		}
	}
}

// drop gives up the move, and reports whether the target still could.
func (j *job) drop(ctx context.Context, f migration.Failure) bool {
	_, err := j.d.Moves.Receive(ctx, j.move, &moves.Incoming{
		Then: func(st *migration.State, _ migration.Keys) *migration.State { return st.Drop(j.move, f) },
	})
	return err == nil
}

// receive continues a move at its target from the phase that it is in.
func (j *job) receive(ctx context.Context) error {
	st, _, _ := j.d.Moves.Ownership()
	m := st.Find(j.move)
	if m == nil || !m.Undecided() {
		return nil
	}
	j.move = m
	source, at := j.d.Source(m.Source), m.Position
	defer j.closeShared()
	if m.Phase == migration.Copying {
		err := j.deleteKeys(ctx) // of a copy that was interrupted
		if err == nil {
			at, err = j.copy(ctx, source)
		}
		if err != nil {
			return err
		}
	} else if m.Phase != migration.Ready {
		if err := j.loadShared(ctx, source); err != nil {
			return err
		}
	}
	return j.follow(ctx, source, at)
}

// deleteKeys deletes the shard's keys of the move's slots, in bounded steps.
func (j *job) deleteKeys(ctx context.Context) error {
	for p := (moves.Purge{}); !p.Done; {
		err := j.write(ctx, j.batchSize, func() (uint64, error) { return j.d.Moves.DeleteHidden(ctx, j.move, &p, j.batchSize) })
		if err == nil && !p.Done {
			err = j.yieldHead(ctx)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
