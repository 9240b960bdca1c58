package movedriver

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/moves"
)

const (
	// maxBatch is about how many bytes one unit of a move has. It bounds the time under the engine's lock.
	maxBatch = 256 << 10
	// windowBatches is how many such units may be uncommitted. Clients' writes commit after them.
	windowBatches = 8
	// roomPoll is how often a job checks whether the log has room again.
	roomPoll = 20 * time.Millisecond
	// progressEvery is how often a target reports its progress, if that has changed.
	progressEvery = 500 * time.Millisecond
)

// job is the work on the keys of one move. One goroutine runs it.
type job struct {
	d         *driver
	move      *migration.Move
	batchSize int64
	shared    *sharedState // while it receives keys

	inFlight      []flight
	inFlightBytes int64
	due           time.Time // when the rate allows the next batch

	mu       sync.Mutex
	progress etcdfence.MoveProgress
}

// flight is a unit that may be uncommitted.
type flight struct {
	seq  uint64
	size int64
}

// write logs a unit of size bytes as soon as the log has room, and then waits until the window has room for another.
func (j *job) write(ctx context.Context, size int64, unit func() (seq uint64, err error)) error {
	seq, err := unit()
	for ; errors.As(err, new(moves.NoRoomError)); seq, err = unit() {
		j.waitsFor(err.Error())
		if err := backoff.Sleep(ctx, roomPoll); err != nil {
			return err
		}
	}
	if err != nil {
		return err
	}
	j.waitsFor("")
	if n := len(j.inFlight); n > 0 && j.inFlight[n-1].seq == seq {
		j.inFlight[n-1].size += size
	} else {
		j.inFlight = append(j.inFlight, flight{seq, size})
	}
	j.inFlightBytes += size
	for committed := j.d.Term.Tail().Seq; len(j.inFlight) > 0; j.inFlight = j.inFlight[1:] {
		if oldest := j.inFlight[0]; oldest.seq > committed {
			if j.inFlightBytes <= windowBatches*j.batchSize {
				break
			}
			if err := j.d.Log.AwaitCommit(ctx, oldest.seq); err != nil {
				return err
			}
		}
		j.inFlightBytes -= j.inFlight[0].size
	}
	return nil
}

// send applies a unit at the target.
func (j *job) send(ctx context.Context, in *moves.Incoming) error {
	return j.write(ctx, in.Size, func() (uint64, error) { return j.d.Moves.Receive(ctx, j.move, in) })
}

// yieldHead waits while clients need the rest of the log head, as during an outage of object storage.
func (j *job) yieldHead(ctx context.Context) error {
	for j.d.Crowded() {
		if j.d.Outage() {
			j.waitsFor("the target's log head is half full, and object storage is unavailable")
		}
		if err := backoff.Sleep(ctx, roomPoll); err != nil {
			return err
		}
	}
	return nil
}

// throttle waits until the request's rate allows for bytes more. Time that was not used is not saved up.
func (j *job) throttle(ctx context.Context, bytes int64) error {
	rate := j.d.request(j.move.ID).BytesPerSecond
	if rate == 0 {
		return nil
	}
	takes := time.Duration(float64(bytes) / float64(rate) * float64(time.Second))
	if earliest := time.Now().Add(-takes); j.due.IsZero() {
		j.due = time.Now()
	} else if j.due.Before(earliest) {
		j.due = earliest
	}
	j.due = j.due.Add(takes)
	return backoff.Sleep(ctx, time.Until(j.due))
}

// request returns the request of a move, or the zero value if it is gone.
func (d *driver) request(id string) etcdfence.Move {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := range d.moves {
		if d.moves[i].ID == id {
			return d.moves[i]
		}
	}
	return etcdfence.Move{}
}

// progressed changes the progress that is reported.
func (j *job) progressed(change func(*etcdfence.MoveProgress)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	change(&j.progress)
}

func (j *job) waitsFor(what string) {
	j.progressed(func(p *etcdfence.MoveProgress) { p.Waiting = what })
}

// reportProgress writes the job's progress to etcd from time to time, and a last time when stop is called.
func (j *job) reportProgress(ctx context.Context) (stop func()) {
	id := j.move.ID
	reported := j.d.request(id).Progress
	j.progress = reported
	report := func(ctx context.Context) {
		j.mu.Lock()
		now := j.progress
		j.mu.Unlock()
		if now != reported && j.d.Term.ReportProgress(ctx, id, now) == nil {
			reported = now
		}
	}
	running, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		for backoff.Sleep(running, progressEvery) == nil {
			report(running)
		}
	})
	return func() {
		cancel()
		wg.Wait()
		j.waitsFor("")
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), progressEvery)
		defer cancel()
		if j.d.Log.Role() == engine.Primary { // otherwise the next primary should not wait for it
			report(last)
		}
	}
}
