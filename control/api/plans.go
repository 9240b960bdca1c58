package api

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/effects"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/userrules"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
)

// dryRun makes the handler of a change answer with a wire.Plan instead. Dry runs have their own routes, because an older
// control plane would ignore a query parameter or a header, and make the change.
func dryRun(h handler) handler {
	return func(r *request) (reply, error) {
		r.dryRun = true
		return h(r)
	}
}

// writer returns the collection that takes a request's change.
func (e *endpoint[S, In, Out]) writer(r *request) store.Resources[S] {
	if r.dryRun {
		return e.store.DryRun()
	}
	return e.store
}

// plan answers a dry run. Its warning moves into the body, so that a client that then makes the change shows it once.
func (r *request) plan(changed bool, all []wire.Effect) reply {
	p := wire.Plan{Changed: changed, Effects: append([]wire.Effect{}, all...), Warning: r.answer.Header().Get(wire.WarningHeader)}
	r.answer.Header().Del(wire.WarningHeader)
	return ok(p)
}

// effectsOfUpdate covers every cluster that uses a resource. was and next point to its specs.
func (a *API) effectsOfUpdate(r *request, was, next any) (all []wire.Effect, _ error) {
	clusters, err := a.store.Clusters.All(r.Context())
	if err != nil {
		return nil, err
	}
	for _, c := range clusters {
		if scope := r.token.Clusters; c.Deleting != nil || !mayUse(&c.Spec, next) || scope.Limited() && !scope.Has(c.Spec.Name) {
			continue
		}
		change, err := a.changeOf(r, &c, next)
		if err != nil {
			return nil, err
		}
		standby, err := a.standbyReport(r.Context(), &c.Spec)
		if err != nil {
			return nil, err
		}
		all = slices.Concat(all, effects.OfChange(change), effects.OfStandby(change, standby))
	}
	if issuer, ok := next.(*spec.Issuer); ok {
		all = append(all, effects.OfIssuer(was.(*spec.Issuer), issuer)...)
	}
	if acl, ok := next.(*spec.ACL); ok && len(all) == 0 {
		return effects.OfMembers(was.(*spec.ACL), acl), nil
	}
	return all, nil
}

// standbyReport returns the report that effects.OfStandby takes.
func (a *API) standbyReport(ctx context.Context, c *spec.Cluster) (*fitness.Report, error) {
	if !c.Mirrored() {
		return nil, nil
	}
	own, _, err := pairstore.Published(ctx, a.etcd, c.Name)
	if err != nil || !own.HasStandby() || own.Role() != pairing.RolePrimary {
		return nil, err
	}
	report, err := pairstore.PublishedReport(ctx, a.etcd, c.Name, own, own.Peer)
	if report == nil || time.Since(report.Time) > fitness.MaxAge {
		report = new(fitness.Report)
	}
	return report, err
}

// mayUse is false if a cluster's spec alone shows that a resource does not concern it.
func mayUse(c *spec.Cluster, resource any) bool {
	switch s := resource.(type) {
	case *spec.Cluster:
		return s.Name == c.Name
	case *spec.ACL:
		return s.Name == c.ACLName
	case *spec.ParameterGroup:
		return s.Name == c.ParameterGroupName
	case *spec.User, *spec.Issuer:
		return true
	}
	return false
}

// changeOf gathers the facts about one cluster.
func (a *API) changeOf(r *request, c *wire.Resource[spec.Cluster], next any) (change effects.Change, _ error) {
	before, after, p, err := a.inEffect(r, &c.Spec, next)
	if err != nil {
		return change, err
	}
	updated, isCluster := next.(*spec.Cluster)
	if !isCluster {
		if updated = &c.Spec; maps.Equal(before, after) {
			return change, nil
		}
	}
	if p != nil && p.frozen() {
		before, after = p.actual, p.actual
	}
	_ = json.Unmarshal(c.Status, &change.Status) // a new cluster has none
	change.Before, change.After = stateOf(c.Spec.InEffect(&change.Status), before), stateOf(*updated, after)
	if updated.NumShards == c.Spec.NumShards { // an inherited number stays
		change.After.Cluster = updated.InEffect(&change.Status)
	}
	// The change may be the repair of a broken cluster. The effects say what is unknown without the nodes.
	if change.Nodes, err = etcdfence.OpenCluster(a.etcd, c.Spec.Name, etcdfence.Options{Logger: a.log}).Nodes(r.Context()); err != nil {
		a.log.Warn("a dry run lacks the reports of a cluster's nodes", "request", r.id, "err", err)
	}
	if change.Fleet, err = fleet.Open(a.etcd, fleet.Options{}).Overview(r.Context()); err != nil {
		a.log.Warn("a dry run cannot check for room", "request", r.id, "err", err)
	}
	return change, nil
}

func stateOf(c spec.Cluster, settings reconcile.Settings) effects.State {
	return effects.State{Cluster: c, Settings: settings.Parameters(), Users: userrules.Decode(settings), Tokens: settings.TokenRules()}
}

// effectsOfDeletion describes the result of the store's dry run.
func (e *endpoint[S, In, Out]) effectsOfDeletion(r *request, gone *wire.Resource[S], o store.DeleteOptions) []wire.Effect {
	c, isCluster := any(&gone.Spec).(*spec.Cluster)
	if !isCluster {
		return effects.OfDeletion(&gone.Spec)
	}
	var status spec.ClusterStatus
	_ = json.Unmarshal(gone.Status, &status) // a new cluster has none
	final := effects.FinalSnapshot{Name: gone.Deleting.FinalSnapshotName, Temporary: o.Temporary}
	if final.Name != "" && final.Name != o.FinalSnapshotName { // an earlier request has chosen it
		if s, err := e.api.store.Snapshots.Get(r.Context(), final.Name); err == nil {
			final.Temporary = s.Spec.Temporary
		}
	}
	return effects.OfClusterDeletion(c, status, final)
}
