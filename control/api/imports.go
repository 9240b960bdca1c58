package api

import (
	"errors"
	"net/http"

	"github.com/redoubtdb/redoubt/control/imports"
	"github.com/redoubtdb/redoubt/control/wire"
)

func (a *API) importRoutes() []route {
	return []route{
		{http.MethodGet, "/v1/clusters/{name}/import", wire.Read, a.ofImport(a.getImport)},
		{http.MethodPost, "/v1/clusters/{name}/start-import", wire.Operate, a.ofImport(a.startImport)},
		{http.MethodPost, "/v1/clusters/{name}/switch-import", wire.Operate, a.ofImport(a.switchImport)},
		{http.MethodPost, "/v1/clusters/{name}/cancel-import", wire.Operate, a.ofImport(a.cancelImport)},
	}
}

// ofImport is a handler about the import of a cluster in the token's scope.
func (a *API) ofImport(handle func(r *request, cluster string, body fields) (*wire.Import, error)) handler {
	return func(r *request) (reply, error) {
		name, err := r.name()
		if err != nil {
			return reply{}, err
		}
		body, err := r.optionalFields()
		if err != nil {
			return reply{}, err
		}
		x, err := a.reachOf(r)
		if err != nil {
			return reply{}, err
		}
		may, status := x.mayChange, http.StatusAccepted
		if r.Method != http.MethodPost {
			may, status = x.mayRead, http.StatusOK
		}
		if err := may(wire.Clusters, name); err != nil {
			return reply{}, err
		}
		now, err := handle(r, name, body)
		if why, ok := errors.AsType[imports.Refusal](err); ok {
			err = wrongPhase(why.Error())
		}
		return reply{status: status, body: now}, err
	}
}

func (a *API) getImport(r *request, cluster string, _ fields) (*wire.Import, error) {
	return a.imports.Get(r.Context(), cluster)
}

func (a *API) startImport(r *request, cluster string, body fields) (*wire.Import, error) {
	if r.token.Clusters.Limited() {
		return nil, outside(r.token.Clusters, "an import can connect to any server that the control plane can reach")
	}
	var in wire.NewImport
	if err := body.over(&in, false).Err(); err != nil {
		return nil, err
	}
	if r.TLS == nil && in.Password+in.ClientKey != "" {
		return nil, errPlain
	}
	// Sources that are refused, as for a password in them, are not recorded.
	r.changes(nil, map[string]any{"sources": in.Sources, "skip_unsupported": in.SkipUnsupported, "skip_unsupported_indexes": in.SkipUnsupportedIndexes})
	made, err := a.imports.Start(r.Context(), r.by(), cluster, in)
	if errors.Is(err, imports.ErrWrap) {
		a.log.Warn("cannot start an import", "request", r.id, "err", err)
		err = &refusal{status: http.StatusServiceUnavailable, kind: wire.ProblemBusy, title: "Key unavailable",
			detail: imports.ErrWrap.Error() + ": try again, or see the control plane's log", retryAfter: 2}
	}
	return made, err
}

func (a *API) switchImport(r *request, cluster string, body fields) (*wire.Import, error) {
	var in wire.SwitchImport
	if err := body.over(&in, false).Err(); err != nil {
		return nil, err
	}
	r.changes(nil, in)
	return a.imports.Switch(r.Context(), r.by(), cluster, in)
}

func (a *API) cancelImport(r *request, cluster string, body fields) (*wire.Import, error) {
	if err := body.over(&struct{}{}, false).Err(); err != nil {
		return nil, err
	}
	return a.imports.Cancel(r.Context(), r.by(), cluster)
}
