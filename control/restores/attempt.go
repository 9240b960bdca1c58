package restores

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/control/restorejob"
	"github.com/redoubtdb/redoubt/control/restorewire"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/jobs/restore"
	"github.com/redoubtdb/redoubt/snapshot"
)

const (
	// maxAttempts in a row may fail without progress. An attempt is counted before it starts, so a restore that
	// crashes its control plane does not do so forever.
	maxAttempts = 5
	// retryAfter is the pause after a failed attempt.
	retryAfter = 5 * time.Second
)

// errReplaced is the error for a restore that has begun, but that the cluster no longer remembers.
var errReplaced = errors.New("the restore ended outside the API, and another has begun since")

// permanent lists the errors that another attempt would not fix.
var permanent = []error{
	restorejob.ErrNoSpace, errReplaced, snapshot.ErrOutOfReach,
	restore.ErrRequest, restore.ErrUnfinished, restore.ErrResharded, restore.ErrMemory, restore.ErrImporting, restore.ErrDenied,
}

// attempt is one try at a job.
type attempt struct {
	*Runner
	job      *job // as it was when the attempt began
	progress atomic.Pointer[wire.RestoreProgress]
}

// update changes the job, unless it has ended or been replaced.
func (a *attempt) update(ctx context.Context, change func(*job)) (*job, error) {
	ctx, cancel := context.WithTimeout(ctx, etcdWithin)
	defer cancel()
	return a.changeJob(ctx, a.job.Cluster, func(j *job) error {
		if j.Basis.ID != a.job.Basis.ID || !j.State.Active() {
			return errSuperseded
		}
		change(j)
		return nil
	}, a.Leader)
}

func (a *attempt) run(ctx context.Context) {
	j, err := a.update(ctx, func(j *job) { j.Attempts++ })
	if err != nil {
		return
	}
	a.job = j
	result, err := a.carryOut(ctx)
	if ctx.Err() != nil || errors.Is(err, errSuperseded) || errors.Is(err, errDeposed) {
		_, _ = a.update(ctx, func(j *job) { j.Attempts = 0 }) // for a cancellation; it fails in the other cases
		return
	}
	skipped := a.hideSkipped(ctx, j.Cluster, j.Basis.ID, &result.SkippedKeys)
	j, storeErr := a.update(ctx, func(j *job) { j.conclude(result, skipped, err) })
	if storeErr == nil && !j.State.Active() {
		a.announce(ctx, j)
		return
	}
	a.Logger.Warn("a restore will be retried", "cluster", a.job.Cluster.Name, "err", errors.Join(err, storeErr))
	_ = backoff.Sleep(ctx, retryAfter)
}

// conclude records the outcome of an attempt. The result has no State if nothing is known of the cluster's record.
func (j *job) conclude(result restore.Result, skipped *encrypted, err error) {
	if result.State != "" {
		counts := restorewire.EncodeStatus(result.Status)
		counts.Basis, counts.State, counts.User, counts.SkippedKeys = j.Basis, j.State, j.User, restorewire.EncodeKeys(result.SkippedKeys)
		j.Restore, j.EncryptedSkipped, j.Begun = counts, skipped, result.Steps > 0
	}
	j.Progress, j.Problem = nil, ""
	switch {
	case result.State == restore.Finished:
		if j.State = wire.RestoreFinished; errors.Is(err, restore.ErrIndexRefused) {
			j.Problem = err.Error()
		}
	case result.State == restore.Cancelled, err == nil:
		if j.State = wire.RestoreCanceled; errors.Is(err, restore.ErrResharded) || errors.Is(err, restore.ErrUnfinished) {
			j.Problem = err.Error()
		}
	default:
		j.Problem, j.OutOfMemory = err.Error(), errors.Is(err, restore.ErrMemory)
		if j.Attempts >= maxAttempts || slices.ContainsFunc(permanent, func(e error) bool { return errors.Is(err, e) }) {
			j.State = wire.RestoreStopped
		}
	}
}

// carryOut applies or cancels the restore, as the job asks. Its error is nil once the restore is over.
func (a *attempt) carryOut(ctx context.Context) (result restore.Result, _ error) {
	var reporting sync.WaitGroup
	defer reporting.Wait()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	reporting.Go(func() { stop(a.report(ctx)) })
	err := a.withRestorer(ctx, a.job.Cluster, a.job.User, func(r *restore.Restorer) (err error) {
		result, err = a.work(ctx, r)
		return err
	})
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return result, err
}

func (a *attempt) work(ctx context.Context, r *restore.Restorer) (result restore.Result, _ error) {
	stored, err := r.Status(ctx)
	if err != nil {
		return result, err
	}
	if stored != nil && stored.Basis.ID == a.job.Basis.ID {
		result.Status = *stored
	}
	switch canceling := a.job.State == wire.RestoreCanceling; {
	case canceling && result.State == restore.Unfinished:
		if stored, err = r.Cancel(ctx); err == nil {
			result.Status = *stored
		}
		return result, err
	case canceling, result.State == restore.Finished, result.State == restore.Cancelled:
		return result, nil
	case a.job.Begun && result.State == "":
		return result, errReplaced
	case a.job.Attempts > maxAttempts:
		return result, fmt.Errorf("the control plane stopped %d times before the restore made progress", maxAttempts)
	}
	basis, err := a.decodeBasis(ctx, a.job.Cluster, a.job)
	if err != nil {
		return result, err
	}
	progress := func(phase string, done, total int64) {
		a.progress.Store(&wire.RestoreProgress{Phase: phase, Done: done, Total: total})
	}
	outcome, err := a.runJob(ctx, a.job.Cluster, restorejob.Job{Actor: a.job.User, Basis: &basis, Apply: true}, progress)
	if outcome.Result != nil {
		result = *outcome.Result
	}
	return result, err
}

// report stores the progress until ctx ends, or returns why the attempt must stop.
func (a *attempt) report(ctx context.Context) error {
	for backoff.Sleep(ctx, pollEvery) == nil {
		stored, _ := a.ask(ctx, a.job.Cluster, a.job.User, (*restore.Restorer).Status) // the attempt itself meets any error
		j, err := a.update(ctx, func(j *job) { j.advance(a.progress.Load(), stored) })
		switch {
		case errors.Is(err, errSuperseded), errors.Is(err, errDeposed):
			return err
		case err == nil && (j.State != a.job.State || a.isGone(ctx, j.Cluster)):
			return errSuperseded
		}
	}
	return nil
}

// advance records the progress of an attempt, and what the cluster has stored, which may be nil.
func (j *job) advance(progress *wire.RestoreProgress, stored *wire.Restore) {
	if j.Progress = progress; stored == nil || stored.Basis.ID != j.Basis.ID {
		return
	}
	now := *latest(j, stored)
	now.Basis = j.Basis // the cluster's has the patterns in clear text
	if stepsDone(&now) > stepsDone(&j.Restore) {
		j.Attempts, now.Problem = 0, ""
	}
	j.Restore, j.Begun = now, true
}

func stepsDone(r *wire.Restore) int {
	return r.Created + r.Overwritten + r.Deleted + r.Skipped + r.Expired + r.Denied + r.Unrecorded
}

// announce records the end of a job as an event and in the audit log.
func (a *attempt) announce(ctx context.Context, j *job) {
	ctx, cancel := context.WithTimeout(ctx, etcdWithin)
	defer cancel()
	text := fmt.Sprintf("restore %s is %s: %d keys created, %d overwritten, %d deleted, %d skipped", j.Basis.ID, j.State, j.Created, j.Overwritten, j.Deleted, j.Skipped)
	e := audit.Event{Action: "cluster.restore-end", Actor: j.User, Cluster: j.Cluster.Name, Resource: wire.Clusters + "/" + j.Cluster.Name, Reason: text}
	if j.State == wire.RestoreStopped {
		e.Outcome, e.Reason = audit.Failed, text+"; "+j.Problem
		a.note(ctx, j.Cluster, wire.Warning, "LiveRestoreStopped", "%s; `redoubt restore --status` gives the reason", text)
	} else {
		a.note(ctx, j.Cluster, wire.Normal, "LiveRestoreEnded", "%s", text)
	}
	if a.Audit != nil {
		a.Audit.Record(e)
	}
}
