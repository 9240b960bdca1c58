package restorecmd

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/redoubtdb/redoubt/cmd/cli/target"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/restorewire"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/jobs/restore"
)

// apiRestore is the restoreBackend that has the control plane do the work.
type apiRestore struct {
	clusters *apiclient.Clusters
	cluster  string
	notes    io.Writer // for what a restore.Status cannot say
	planned  wire.RestoreBasis
	empty    bool
}

func newAPIRestore(s *target.Session, notes io.Writer) *apiRestore {
	return &apiRestore{clusters: s.API.Clusters, cluster: s.Conn.Cluster, notes: notes}
}

func (a *apiRestore) plan(ctx context.Context, r restore.Request, p restore.Progress) (restore.Summary, error) {
	return a.request(ctx, restorewire.EncodeRequest(r), p)
}

func (a *apiRestore) resume(ctx context.Context, p restore.Progress) (restore.Summary, error) {
	return a.request(ctx, wire.RestoreRequest{Resume: true}, p)
}

func (a *apiRestore) request(ctx context.Context, r wire.RestoreRequest, progress restore.Progress) (restore.Summary, error) {
	plan, err := a.clusters.PlanRestore(ctx, a.cluster, r, func(p wire.RestoreProgress) { progress(p.Phase, p.Done, p.Total) })
	if err != nil {
		return restore.Summary{}, classRestoreProblem(err)
	}
	summary, err := restorewire.DecodePlan(*plan)
	a.planned, a.empty = plan.Basis, summary.Empty()
	return summary, err
}

func (a *apiRestore) apply(ctx context.Context, progress restore.Progress) (result restore.Result, err error) {
	last := &wire.Restore{Basis: a.planned, State: wire.RestoreFinished}
	if !a.empty {
		if last, err = a.clusters.StartRestore(ctx, a.cluster, a.planned); err != nil {
			return result, classRestoreProblem(err)
		}
	}
	last, err = a.clusters.WaitRestore(ctx, a.cluster, last, func(r *wire.Restore) {
		if p := r.Progress; p != nil {
			progress(p.Phase, p.Done, p.Total)
		} else if r.Problem != "" {
			progress("retrying: "+r.Problem, 0, 0)
		}
	})
	if err != nil {
		fmt.Fprintln(a.notes, "\nThe control plane continues the restore. Check it with --status, or end it with --cancel.")
		return result, err
	}
	result.SkippedKeys = restorewire.DecodeKeys(last.SkippedKeys)
	switch result.Status, err = restorewire.DecodeStatus(*last); {
	case last.OutOfMemory:
		return result, restore.ErrMemory
	case last.State == wire.RestoreCanceled && last.Problem != "":
		return result, fmt.Errorf("%w: %s", restore.ErrCancelled, printable.Line(last.Problem))
	case last.State == wire.RestoreCanceled:
		return result, restore.ErrCancelled
	case last.State == wire.RestoreFinished && last.Problem != "":
		return result, errors.New(printable.Line(last.Problem))
	case last.State == wire.RestoreStopped:
		return result, fmt.Errorf("the restore has stopped: %s", printable.Line(last.Problem))
	}
	return result, err
}

func (a *apiRestore) status(ctx context.Context) (*restore.Status, error) {
	last, err := a.clusters.Restore(ctx, a.cluster)
	if _, missing := errors.AsType[*apiclient.NotFoundError](err); missing {
		_, err = a.clusters.Get(ctx, a.cluster) // nil: the cluster exists, and has had no restore
		return nil, err
	}
	if err != nil {
		return nil, err
	}
	if last.State.Active() {
		fmt.Fprintf(a.notes, "The control plane is %s this restore.\n", last.State)
	}
	if last.Problem != "" {
		fmt.Fprintf(a.notes, "The last attempt failed: %s\n", printable.Line(last.Problem))
	}
	s, err := restorewire.DecodeStatus(*last)
	return &s, err
}

func (a *apiRestore) cancel(ctx context.Context) (*restore.Status, error) {
	last, err := a.clusters.CancelRestore(ctx, a.cluster)
	if err == nil {
		last, err = a.clusters.WaitRestore(ctx, a.cluster, last, nil)
	}
	if err != nil {
		return nil, err
	}
	if last.State == wire.RestoreStopped {
		return nil, fmt.Errorf("the restore could not be canceled: %s", printable.Line(last.Problem))
	}
	s, err := restorewire.DecodeStatus(*last)
	return &s, err
}

// unfinishedError is restore.ErrUnfinished in the control plane's words.
type unfinishedError struct{ error }

func (unfinishedError) Is(target error) bool { return target == restore.ErrUnfinished }

func classRestoreProblem(err error) error {
	if answer, ok := errors.AsType[*apiclient.Error](err); ok && answer.Type == wire.ProblemUnfinished {
		return unfinishedError{err}
	}
	return err
}
