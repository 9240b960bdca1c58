package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/redoubtdb/redoubt/control/wire"
)

// restoreAwayFor is how long the control plane may be unavailable while a restore is waited for.
const restoreAwayFor = 5 * time.Minute

// PlanRestore makes the plan of a restore into the running cluster. It changes nothing. progress may be nil.
func (r *Clusters) PlanRestore(ctx context.Context, name string, in wire.RestoreRequest, progress func(wire.RestoreProgress)) (plan *wire.RestorePlan, _ error) {
	err := r.c.stream(ctx, call{method: http.MethodPost, path: []string{r.kind, name, "plan-restore"}, body: in, idempotent: true}, func(l Line) error {
		if plan = l.Note.Plan; l.Note.Progress != nil && progress != nil {
			progress(*l.Note.Progress)
		}
		return nil
	})
	if err == nil && plan == nil {
		err = errors.New("the response contains no plan")
	}
	return plan, err
}

// StartRestore asks the control plane to apply a plan, or to resume it if it has stopped.
func (r *Clusters) StartRestore(ctx context.Context, name string, basis wire.RestoreBasis) (*wire.Restore, error) {
	return r.ofRestore(ctx, call{method: http.MethodPost, path: []string{r.kind, name, "start-restore"}, body: wire.StartRestore{Basis: basis}, idempotent: true})
}

// Restore reads a cluster's latest restore.
func (r *Clusters) Restore(ctx context.Context, name string) (*wire.Restore, error) {
	return r.ofRestore(ctx, call{method: http.MethodGet, path: []string{r.kind, name, "restore"}})
}

// CancelRestore asks for the unfinished restore to end. The keys that it has written stay.
func (r *Clusters) CancelRestore(ctx context.Context, name string) (*wire.Restore, error) {
	return r.ofRestore(ctx, call{method: http.MethodPost, path: []string{r.kind, name, "cancel-restore"}})
}

func (r *Clusters) ofRestore(ctx context.Context, k call) (*wire.Restore, error) {
	now := new(wire.Restore)
	if err := r.c.do(ctx, k, now); err != nil {
		return nil, err
	}
	return now, nil
}

// WaitRestore waits until a restore is finished, canceled or stopped, also while control planes restart. tell, which
// may be nil, is given each state that is read. The last one is returned with an error too.
func (r *Clusters) WaitRestore(ctx context.Context, name string, last *wire.Restore, tell func(*wire.Restore)) (*wire.Restore, error) {
	for began, heard := time.Now(), time.Now(); last.State.Active(); {
		if err := r.c.pause(ctx, min(firstPoll+time.Since(began)/10, maxPoll)); err != nil {
			return last, fmt.Errorf("stopped waiting for the restore of cluster %s, which continues: %w", name, err)
		}
		now, err := r.Restore(ctx, name)
		switch e, answered := errors.AsType[*Error](err); {
		case err == nil && now.Basis.ID != last.Basis.ID:
			return last, fmt.Errorf("restore %s has ended, and %s has started another", last.Basis.ID, now.User)
		case err == nil:
			if last, heard = now, time.Now(); tell != nil {
				tell(now)
			}
		case answered && e.Status < http.StatusInternalServerError, time.Since(heard) > restoreAwayFor:
			return last, err
		}
	}
	return last, nil
}
