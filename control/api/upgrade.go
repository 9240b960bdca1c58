package api

import (
	"cmp"
	"errors"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

func (a *API) finalizeUpgrade(r *request) (reply, error) {
	name, res, err := a.lookedAt(r)
	if err != nil {
		return reply{}, err
	}
	x, err := a.reachOf(r)
	if err != nil {
		return reply{}, err
	}
	if err := x.mayChange(wire.Clusters, name); err != nil {
		return reply{}, err
	}
	f, err := r.optionalFields()
	if err != nil {
		return reply{}, err
	}
	var in wire.FinalizeUpgrade
	if err := f.over(&in, false).Err(); err != nil {
		return reply{}, err
	}
	after, err := moment.ParseDuration(cmp.Or(in.After, "0"))
	if err != nil {
		return reply{}, spec.Problems{{Path: "after", Message: err.Error()}}
	}
	if res != nil && after == 0 {
		if err := spec.CheckFinalization(res.Spec.EngineVersion, res.Status); err != nil {
			return reply{}, err
		}
	}
	r.changes(nil, in)
	done, err := admin.FinalizeUpgrade(r.Context(), a.etcd, name, etcdfence.OpenCluster(a.etcd, name, etcdfence.Options{Logger: a.log}), after)
	if errors.Is(err, admin.ErrNotUpgraded) {
		err = spec.Problems{{Path: "engine_version", Message: err.Error()}}
	}
	return ok(wire.Finalization(done)), err
}
