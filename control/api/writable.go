package api

import (
	"context"
	"net/http"
	"sync/atomic"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/region/writable"
)

// errNotWritable gives no reason, because the request has no token.
var errNotWritable = &refusal{status: http.StatusServiceUnavailable, kind: wire.ProblemUnavailable, title: "Not writable",
	detail: "no cluster with this name is known to accept writes in this region"}

// checkWritable returns the handler of /writable/{name}. It caches the list of clusters too, so that unknown names
// cost neither memory nor requests to etcd.
func checkWritable(etcd *clientv3.Client, resources *store.Store) handler {
	var checks atomic.Pointer[map[string]*writable.Cached]
	checks.Store(&map[string]*writable.Cached{})
	listed := &writable.Cached{Check: func(ctx context.Context) error {
		all, err := resources.Clusters.All(ctx)
		was, now := *checks.Load(), map[string]*writable.Cached{}
		for _, c := range all {
			name := c.Spec.Name
			if now[name] = was[name]; now[name] == nil {
				now[name] = &writable.Cached{Check: func(ctx context.Context) error { return writable.Cluster(ctx, etcd, name) }}
			}
		}
		checks.Store(&now)
		return err
	}}
	return func(r *request) (reply, error) {
		if listed.Err(r.Context()) != nil {
			return reply{}, errNotWritable
		}
		if check := (*checks.Load())[r.PathValue("name")]; check == nil || check.Err(r.Context()) != nil {
			return reply{}, errNotWritable
		}
		return ok(healthy{Status: "ok"}), nil
	}
}
