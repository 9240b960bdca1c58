package api

import (
	"slices"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

// repeatUpdate starts an operation for a spec that is stored, but that the cluster has not reached. Without one, a
// client that repeats a failed update would report success. It starts none while an earlier one is open, because
// clients look for that.
func (a *API) repeatUpdate(r *request, c *wire.Resource[spec.Cluster]) (string, error) {
	status := reportedStatus(c)
	if status.ObservedVersion >= c.Version && status.Status != spec.Modifying && status.Reason == "" {
		return "", nil
	}

	open, err := a.store.Operations.Open(r.Context(), ref(wire.Clusters, c.Spec.Name))
	if err != nil {
		return "", err
	}
	if slices.ContainsFunc(open, appliesSpec) {
		return "", nil
	}

	op, err := a.store.Clusters.Request(r.Context(), r.by(), c.Spec.Name, wire.OpUpdate, nil)
	if err != nil {
		return "", err
	}
	return op.ID, nil
}

func appliesSpec(o wire.Operation) bool {
	return o.Kind == wire.OpCreate || o.Kind == wire.OpRestore || o.Kind == wire.OpUpdate
}
