package api

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/etcdregistry"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
)

// etcdRoutes manage the etcd clusters. They need the admin role, because a registered etcd receives the logs of any cluster.
func (a *API) etcdRoutes() []route {
	const all, one = "/v1/" + wire.EtcdClusters, "/v1/" + wire.EtcdClusters + "/{name}"
	return []route{
		{http.MethodGet, all, wire.Admin, unlimited(a.listEtcds)},
		{http.MethodGet, one, wire.Admin, unlimited(a.getEtcd)},
		{http.MethodPut, one, wire.Admin, unlimited(a.registerEtcd)},
		{http.MethodDelete, one, wire.Admin, unlimited(a.removeEtcd)},
		{http.MethodPost, one + "/drain", wire.Admin, unlimited(a.drainEtcd(true))},
		{http.MethodPost, one + "/undrain", wire.Admin, unlimited(a.drainEtcd(false))},
	}
}

func (a *API) etcds() etcdregistry.Registry { return etcdregistry.Registry{Main: a.etcd} }

func (a *API) listEtcds(r *request) (reply, error) {
	all, err := a.etcds().EtcdClusters(r.Context())
	return ok(wire.List[wire.EtcdCluster]{Items: all}), err
}

func (a *API) getEtcd(r *request) (reply, error) {
	e, err := a.etcds().EtcdCluster(r.Context(), r.PathValue("name"))
	return ok(e), etcdRefusal(err)
}

func (a *API) registerEtcd(r *request) (reply, error) {
	f, err := r.fields()
	if err != nil {
		return reply{}, err
	}
	var in wire.RegisterEtcd
	if err := f.over(&in, false).Err(); err != nil {
		return reply{}, err
	}
	name, status := r.PathValue("name"), http.StatusOK
	was, err := etcdset.Get(r.Context(), a.etcd, name)
	if errors.Is(err, etcdset.ErrNotFound) {
		status, r.event.Action = http.StatusCreated, "etcd-cluster.create"
	} else if err != nil {
		return reply{}, err
	}
	r.changes(wire.RegisterEtcd{Endpoints: was.Endpoints}, in)
	e, err := a.etcds().RegisterEtcd(r.Context(), name, in.Endpoints)
	if err != nil {
		return reply{}, etcdRefusal(err)
	}
	if !slices.Equal(was.Endpoints, e.Endpoints) {
		a.note(r, ref(wire.EtcdClusters, name), "EtcdRegistered", "registered it at "+strings.Join(e.Endpoints, ", "))
	}
	return reply{status: status, body: e}, nil
}

func (a *API) drainEtcd(on bool) handler {
	return func(r *request) (reply, error) {
		was, err := etcdset.Get(r.Context(), a.etcd, r.PathValue("name"))
		if err != nil {
			return reply{}, etcdRefusal(err)
		}
		r.changes(map[string]bool{"draining": was.Draining}, map[string]bool{"draining": on})
		e, err := a.etcds().DrainEtcd(r.Context(), was.Name, on)
		if err == nil && was.Draining != on {
			reason, message := drainEvent(on)
			a.note(r, ref(wire.EtcdClusters, was.Name), reason, message)
		}
		return ok(e), etcdRefusal(err)
	}
}

func (a *API) removeEtcd(r *request) (reply, error) {
	was, err := etcdset.Get(r.Context(), a.etcd, r.PathValue("name"))
	if err == nil {
		r.changes(wire.RegisterEtcd{Endpoints: was.Endpoints}, nil)
		err = a.etcds().RemoveEtcd(r.Context(), was.Name)
	}
	if err != nil {
		return reply{}, etcdRefusal(err)
	}
	a.note(r, ref(wire.EtcdClusters, was.Name), "EtcdRemoved", "removed it")
	return reply{status: http.StatusNoContent}, nil
}

func etcdRefusal(err error) error {
	switch {
	case errors.Is(err, etcdset.ErrNotFound):
		return &refusal{status: http.StatusNotFound, kind: wire.ProblemNotFound, title: "Not found", detail: err.Error()}
	case errors.Is(err, etcdset.ErrInvalid):
		return &refusal{status: http.StatusUnprocessableEntity, kind: wire.ProblemInvalid, title: "Invalid etcd cluster", detail: err.Error()}
	case errors.Is(err, etcdset.ErrConflict):
		return &refusal{status: http.StatusConflict, kind: wire.ProblemInUse, title: "In use", detail: err.Error()}
	}
	return err
}
