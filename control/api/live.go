package api

import (
	"maps"
	"net/http"
	"slices"
	"strconv"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/control/live"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

// layoutsAtOnce is how many clusters of a list etcd is asked about at a time.
const layoutsAtOnce = 8

// liveRoutes tell how clusters are doing at this moment, the reserved ones too.
func (a *API) liveRoutes() []route {
	return []route{
		{http.MethodGet, "/v1/health", wire.Read, a.getHealth},
		{http.MethodGet, "/v1/live", wire.Read, a.listLive},
		{http.MethodGet, "/v1/live/{name}", wire.Read, a.getLive},
		{http.MethodGet, "/v1/live/{name}/storage", wire.Read, a.getStorage},
		{http.MethodGet, "/v1/live/{name}/keys", wire.Read, a.getKeys},
		{http.MethodGet, "/v1/live/{name}/probes", wire.Read, a.getProbes},
		{http.MethodGet, "/v1/clusters/{name}/settings", wire.Read, a.getSettings},
	}
}

// mayLook is reach.sees for a cluster, which takes no reading.
func (r *request) mayLook(cluster string) bool {
	return !r.token.Clusters.Limited() || r.token.Clusters.Has(cluster)
}

// lookedAt is the cluster that the path names. A reserved one has no resource.
func (a *API) lookedAt(r *request) (name string, res *wire.Resource[spec.Cluster], err error) {
	switch name, err = r.name(); {
	case err != nil:
	case !r.mayLook(name):
		err = outside(r.token.Clusters, ref(wire.Clusters, name)+" is outside it")
	case !slices.Contains(a.reserved, name):
		res, err = a.store.Clusters.Get(r.Context(), name)
	}
	return name, res, err
}

func (a *API) liveCluster(r *request, name string, res *wire.Resource[spec.Cluster], shards []live.Shard) live.Cluster {
	c := live.Cluster{Name: name, Shards: shards}
	if res != nil {
		c.Expect(&res.Spec, res.Status)
	}
	c.Region, _ = a.regions.Summary(r.Context(), name) // the shards report an unavailable etcd
	return c
}

func (a *API) listLive(r *request) (reply, error) {
	after, limit, err := r.page()
	if err != nil {
		return reply{}, err
	}
	stored, err := a.store.Clusters.All(r.Context())
	if err != nil {
		return reply{}, err
	}
	all := map[string]*wire.Resource[spec.Cluster]{}
	for _, name := range a.reserved {
		all[name] = nil
	}
	for i := range stored {
		all[stored[i].Spec.Name] = &stored[i]
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(name string) bool { return name <= after || !r.mayLook(name) })
	var page wire.List[live.Cluster]
	if len(names) > limit {
		names, page.Next = names[:limit], names[limit-1]
	}
	page.Items = make([]live.Cluster, len(names))
	var g errgroup.Group
	g.SetLimit(layoutsAtOnce)
	for i, name := range names {
		g.Go(func() error {
			shards, err := a.live.Layout(r.Context(), name)
			page.Items[i] = a.liveCluster(r, name, all[name], shards)
			if err != nil { // what one cluster has written must not hide the others
				page.Items[i].Shards, page.Items[i].Error = []live.Shard{}, err.Error()
			}
			return r.Context().Err()
		})
	}
	return ok(page), g.Wait()
}

func (a *API) getLive(r *request) (reply, error) {
	name, res, err := a.lookedAt(r)
	if err != nil {
		return reply{}, err
	}
	var since int64
	for parameter, values := range r.URL.Query() {
		if since, err = strconv.ParseInt(values[0], 10, 64); err != nil || parameter != "since" {
			return reply{}, malformed("the only valid parameter is since, a time in Unix milliseconds")
		}
	}
	shards, err := a.live.Figures(r.Context(), name, since)
	return ok(a.liveCluster(r, name, res, shards)), err
}

// getHealth shows a limited token only its own clusters, and no machines.
func (a *API) getHealth(r *request) (reply, error) {
	h, err := a.live.Health(r.Context())
	if r.token.Clusters.Limited() {
		h.Machines = []wire.MachineHealth{}
		h.Clusters = slices.DeleteFunc(slices.Clone(h.Clusters), func(c wire.ClusterHealth) bool { return !r.mayLook(c.Name) })
		h.Conditions = h.Where(func(c wire.Condition) bool { return c.Cluster != "" && r.mayLook(c.Cluster) })
		if h.State = wire.StateOf(h.Conditions); len(h.Clusters) == 0 {
			h.State = wire.SeverityUnknown
		}
	}
	return ok(h), err
}

func (a *API) getStorage(r *request) (reply, error) {
	name, _, err := a.lookedAt(r)
	if err != nil {
		return reply{}, err
	}
	storage, err := a.live.Storage(r.Context(), name)
	return ok(storage), err
}

func (a *API) getProbes(r *request) (reply, error) {
	name, _, err := a.lookedAt(r)
	if err != nil {
		return reply{}, err
	}
	probes, err := a.live.Probes(r.Context(), name)
	return ok(probes), err
}

// getKeys names keys and arguments only to who could make a user that reads them.
func (a *API) getKeys(r *request) (reply, error) {
	name, _, err := a.lookedAt(r)
	if err != nil {
		return reply{}, err
	}
	keys, err := a.live.Keys(r.Context(), name, r.token.Role == wire.Operate || r.token.Role == wire.Admin)
	return ok(keys), err
}
