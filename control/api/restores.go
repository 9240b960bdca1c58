package api

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/live"
	"github.com/redoubtdb/redoubt/control/restorejob"
	"github.com/redoubtdb/redoubt/control/restores"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/jobs/restore"
	"github.com/redoubtdb/redoubt/snapshot"
)

// restoreRoutes restore keys into the running cluster. Even reading one needs operate, because it names keys.
func (a *API) restoreRoutes() []route {
	return []route{
		a.planRestoreRoute(),
		{http.MethodPost, "/v1/clusters/{name}/start-restore", wire.Operate, a.ofRestore(a.startRestore)},
		{http.MethodPost, "/v1/clusters/{name}/cancel-restore", wire.Operate, a.ofRestore(a.cancelRestore)},
		{http.MethodGet, "/v1/clusters/{name}/restore", wire.Operate, a.ofRestore(a.getRestore)},
	}
}

func (a *API) planRestoreRoute() route {
	return route{http.MethodPost, "/v1/clusters/{name}/plan-restore", wire.Operate, a.ofRestore(a.planRestore)}
}

// ofRestore is a handler about the restore of a cluster in the token's scope.
func (a *API) ofRestore(handle func(*request, *wire.Resource[spec.Cluster], fields) (reply, error)) handler {
	return func(r *request) (reply, error) {
		body, err := r.optionalFields()
		if err != nil {
			return reply{}, err
		}
		c, err := a.dataCluster(r)
		if err != nil {
			return reply{}, err
		}
		if a.restores == nil {
			return reply{}, errNoData
		}
		if err := a.live.HasLog(r.Context(), c.Spec.Name); errors.Is(err, live.ErrNoLog) {
			return reply{}, wrongPhase(err.Error())
		} else if err != nil {
			return reply{}, err
		}
		out, err := handle(r, c, body)
		return out, restoreError(err)
	}
}

func restoreTarget(c *wire.Resource[spec.Cluster]) restores.Cluster {
	return restores.Cluster{Name: c.Spec.Name, Created: c.Created, MasterKeys: masterKeys(c)}
}

// withoutPatterns prepares a request for the audit log, which is not encrypted. A pattern is often the name of a key.
func withoutPatterns(in wire.RestoreRequest) wire.RestoreRequest {
	in.Match = slices.Repeat([]string{"(redacted)"}, len(in.Match))
	return in
}

// planRestore streams its progress, because a plan may take minutes.
func (a *API) planRestore(r *request, c *wire.Resource[spec.Cluster], body fields) (reply, error) {
	var in wire.RestoreRequest
	if err := body.over(&in, false).Err(); err != nil {
		return reply{}, err
	}
	if err := restores.Check(in); err != nil {
		return reply{}, err
	}
	r.changes(nil, withoutPatterns(in))
	return reply{stream: func(ctx context.Context) error {
		var last wire.StreamNote
		out, err := a.streamLines(ctx, r, a.planRestoreRoute(), c, func(ctx context.Context, out *lines, begin func()) error {
			reported := time.Now()
			plan, err := a.restores.Plan(ctx, restoreTarget(c), r.by(), in, func(phase string, done, total int64) {
				if time.Since(reported) >= progressEvery {
					begin()
					reported = time.Now()
					_ = out.send(ctx, noteLine(wire.StreamNote{Progress: &wire.RestoreProgress{Phase: phase, Done: done, Total: total}})) // a client that is gone ends ctx
				}
			})
			if err == nil {
				begin()
				last.Plan = &plan
			}
			return restoreError(err)
		})
		if out == nil {
			return err
		}
		out.end(ctx, r, last, err)
		return nil
	}}, nil
}

func (a *API) startRestore(r *request, c *wire.Resource[spec.Cluster], body fields) (reply, error) {
	var in wire.StartRestore
	if err := body.over(&in, false).Err(); err != nil {
		return reply{}, err
	}
	audited := in.Basis
	audited.Request = withoutPatterns(audited.Request)
	r.changes(nil, audited)
	started, err := a.restores.Start(r.Context(), restoreTarget(c), r.by(), in.Basis)
	return reply{status: http.StatusAccepted, body: started}, err
}

func (a *API) cancelRestore(r *request, c *wire.Resource[spec.Cluster], body fields) (reply, error) {
	if err := body.over(&struct{}{}, false).Err(); err != nil {
		return reply{}, err
	}
	canceled, err := a.restores.Cancel(r.Context(), restoreTarget(c), r.by())
	return reply{status: http.StatusAccepted, body: canceled}, err
}

func (a *API) getRestore(r *request, c *wire.Resource[spec.Cluster], _ fields) (reply, error) {
	found, err := a.restores.Get(r.Context(), restoreTarget(c), r.by())
	return ok(found), err
}

// restoreError gives the errors of a restore their status. Others stay as they are.
func restoreError(err error) error {
	refuse := func(status int, kind, title string) error {
		return &refusal{status: status, kind: kind, title: title, detail: err.Error()}
	}
	switch {
	case errors.Is(err, restore.ErrRequest), errors.Is(err, snapshot.ErrOutOfReach), errors.Is(err, snapshot.ErrInconsistent):
		return refuse(http.StatusUnprocessableEntity, wire.ProblemInvalid, "Invalid restore")
	case errors.Is(err, restore.ErrNone), errors.Is(err, restore.ErrNoFlush):
		return refuse(http.StatusNotFound, wire.ProblemNotFound, "Not found")
	case errors.Is(err, restore.ErrUnfinished):
		return refuse(http.StatusConflict, wire.ProblemUnfinished, "Another restore is unfinished")
	case errors.Is(err, restore.ErrImporting), errors.Is(err, restore.ErrResharded):
		return wrongPhase(err.Error())
	case errors.Is(err, restorejob.ErrNoSpace):
		return refuse(http.StatusRequestEntityTooLarge, wire.ProblemTooLarge, "Too large")
	case errors.Is(err, restores.ErrNoPrimary), errors.Is(err, restorejob.ErrDied):
		return busy("%v: try again", err)
	}
	return err
}
