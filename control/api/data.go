package api

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/control/browse"
	"github.com/redoubtdb/redoubt/control/live"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/printable"
)

// dataRoutes return the data in clusters, regardless of their ACLs. Every request is audited.
func (a *API) dataRoutes() []route {
	return []route{
		{http.MethodGet, "/v1/clusters/{name}/keys", wire.ReadData, a.ofData(a.searchKeys)},
		{http.MethodGet, "/v1/clusters/{name}/value", wire.ReadData, a.ofData(a.readValue)},
		a.historyRoute(),
		a.changesRoute(),
		a.lostWritesRoute(),
	}
}

// ofData is a handler that reads the data of a cluster in the token's scope.
func (a *API) ofData(handle func(*request, *wire.Resource[spec.Cluster]) (reply, error)) handler {
	return func(r *request) (reply, error) {
		r.givesData = true
		c, err := a.dataCluster(r)
		if err != nil {
			return reply{}, err
		}
		asked := map[string][]string{}
		for name, values := range r.URL.Query() {
			for _, v := range values {
				asked[name] = append(asked[name], printable.Line(v)) // JSON would lose the bytes of a binary key
			}
		}
		r.changes(nil, asked)
		return handle(r, c)
	}
}

// dataCluster is the cluster that the path names. A reserved one has no resource, and uses the default master key.
func (a *API) dataCluster(r *request) (*wire.Resource[spec.Cluster], error) {
	name, c, err := a.lookedAt(r)
	if err == nil && c == nil {
		c = &wire.Resource[spec.Cluster]{Spec: spec.Cluster{Name: name, KMSKeyARN: a.access.DefaultKMSKeyARN}}
	}
	return c, err
}

// query parses a request's query strictly. Only the parameters in repeatable, a space-separated list, can be given twice.
func (r *request) query(repeatable string, allowed ...string) (url.Values, error) {
	q, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, malformed("cannot parse the query: %v", err)
	}
	for name, values := range q {
		switch {
		case !slices.Contains(allowed, name):
			return nil, malformed("unknown parameter %.40q: valid parameters are %s", name, strings.Join(allowed, ", "))
		case len(values) > 1 && !slices.Contains(strings.Fields(repeatable), name):
			return nil, malformed("%s is given twice", name)
		case len(values) > maxFilters:
			return nil, malformed("%s may be given at most %d times", name, maxFilters)
		}
	}
	return q, nil
}

func parseDatabases(values []string) (dbs []int, _ error) {
	for _, v := range values {
		n, err := strconv.ParseUint(v, 10, 31)
		if err != nil {
			return nil, malformed("db must be a database number, not %.40q", v)
		}
		dbs = append(dbs, int(n))
	}
	return dbs, nil
}

var errNoKey = malformed("the parameter key is required")

func (a *API) searchKeys(r *request, c *wire.Resource[spec.Cluster]) (reply, error) {
	q, err := r.query("", "db", "match", "type", "cursor")
	if err != nil {
		return reply{}, err
	}
	if t := q.Get("type"); t != "" && !browse.IsType(t) {
		return reply{}, malformed("type must be string, list, set, zset, hash, stream or ReJSON-RL, not %.40q", t)
	}
	return a.browse(r, c, q, func(b browse.Cluster) (any, error) {
		return b.Search(r.Context(), q.Get("match"), q.Get("type"), q.Get("cursor"))
	})
}

func (a *API) readValue(r *request, c *wire.Resource[spec.Cluster]) (reply, error) {
	q, err := r.query("", "key", "db", "cursor")
	if err != nil {
		return reply{}, err
	}
	if !q.Has("key") {
		return reply{}, errNoKey
	}
	return a.browse(r, c, q, func(b browse.Cluster) (any, error) { return b.Read(r.Context(), q.Get("key"), q.Get("cursor")) })
}

// browse replies with what read finds in the database that the query names.
func (a *API) browse(r *request, c *wire.Resource[spec.Cluster], q url.Values, read func(browse.Cluster) (any, error)) (reply, error) {
	dbs, err := parseDatabases(q["db"])
	if err != nil {
		return reply{}, err
	}
	var page any
	err = a.live.Browse(r.Context(), c.Spec.Name, append(dbs, 0)[0], r.by(), func(b browse.Cluster) (err error) {
		page, err = read(b)
		return err
	})
	return ok(page), browseError(err)
}

func browseError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, browse.ErrCursor), errors.Is(err, browse.ErrNoDatabase):
		return malformed("%v", err)
	case errors.Is(err, browse.ErrStale):
		return &refusal{status: http.StatusGone, kind: wire.ProblemGone, title: "Stale cursor", detail: err.Error()}
	case errors.Is(err, live.ErrNoLog):
		return wrongPhase(err.Error())
	}
	return busy("cannot read from the cluster's primary: %v", err)
}

func wrongPhase(detail string) error {
	return &refusal{status: http.StatusConflict, kind: wire.ProblemPhase, title: "Not allowed in this phase", detail: detail}
}
