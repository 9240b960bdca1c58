package api

import (
	"context"
	"net/http"

	"github.com/redoubtdb/redoubt/control/wire"
)

// route is one thing that can be asked for.
type route struct {
	method, path string
	role         wire.Role // that the token must have; "": none is needed
	handle       handler
}

// changes is false for a route that reads, and for the one without a method, which answers unknown paths.
func (r route) changes() bool { return r.method != http.MethodGet && r.method != "" }

// handler answers a request: with a status and a value, or with an error.
type handler func(*request) (reply, error)

// reply is what a handler answers with.
type reply struct {
	status   int
	body     any
	version  int64  // of the resource in body, for ETag; 0: none
	location string // of what was made
	// stream answers and records by itself, beyond a request's slot and time, unless it fails.
	stream func(context.Context) error
}

func ok(body any) reply { return reply{status: http.StatusOK, body: body} }

// routes are all there are.
func (a *API) routes() []route {
	all := []route{
		{http.MethodGet, "/healthz", "", a.health},
		{http.MethodGet, "/writable/{name}", "", checkWritable(a.etcd, a.store)},
		{http.MethodGet, "/v1/openapi.json", wire.Read, a.openAPI},
		{http.MethodPost, "/v1/clusters/{name}/failover", wire.Operate, a.failover},
		{http.MethodPost, "/v1/clusters/{name}/finalize-upgrade", wire.Operate, a.finalizeUpgrade},
		{http.MethodPost, "/v1/clusters/{name}/check-source", wire.Operate, a.checkSource},
		{http.MethodGet, "/v1/hosts", wire.Read, unlimited(a.listHosts)},
		{http.MethodGet, "/v1/hosts/{name}", wire.Read, unlimited(a.getHost)},
		{http.MethodPost, "/v1/hosts/{name}/drain", wire.Operate, unlimited(a.drain(true))},
		{http.MethodPost, "/v1/hosts/{name}/undrain", wire.Operate, unlimited(a.drain(false))},
		{http.MethodGet, "/v1/operations", wire.Read, a.listOperations},
		{http.MethodGet, "/v1/operations/{id}", wire.Read, a.getOperation},
		{http.MethodGet, "/v1/events", wire.Read, a.listEvents},
		{http.MethodGet, "/v1/tokens", wire.Admin, unlimited(a.listTokens)},
		{http.MethodPost, "/v1/tokens", wire.Admin, unlimited(a.createToken)},
		{http.MethodGet, "/v1/tokens/self", wire.Read, a.ownToken},
		{http.MethodDelete, "/v1/tokens/{id}", wire.Admin, unlimited(a.revokeToken)},
	}
	all = append(all, a.etcdRoutes()...)
	all = append(all, a.liveRoutes()...)
	all = append(all, a.dataRoutes()...)
	all = append(all, a.restoreRoutes()...)
	all = append(all, a.importRoutes()...)
	all = append(all, a.regionRoutes()...)
	all = append(all, a.clusters().routes()...)
	all = append(all, a.users().routes()...)
	all = append(all, a.issuerRoutes()...)
	all = append(all, a.acls().routes()...)
	all = append(all, a.parameterGroups().routes()...)
	all = append(all, a.snapshots().routes()...)
	return all
}
