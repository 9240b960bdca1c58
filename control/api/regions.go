package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/redoubtdb/redoubt/control/regions"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/jobs/switchover"
)

func (a *API) regionRoutes() []route {
	const cluster = "/v1/clusters/{name}/"
	return []route{
		{http.MethodGet, cluster + "region", wire.Read, a.ofRegion(a.getRegion)},
		{http.MethodGet, cluster + "promotion-preview", wire.Read, a.ofRegion(a.previewPromotion)},
		{http.MethodPost, cluster + "switchover", wire.Operate, a.ofRegion(a.changeRegion(startSwitchover))},
		{http.MethodPost, cluster + "cancel-switchover", wire.Operate, a.ofRegion(a.changeRegion(cancelSwitchover))},
		{http.MethodPost, cluster + "detach", wire.Operate, a.ofRegion(a.changeRegion(detach))},
		{http.MethodPost, cluster + "promote", wire.Operate, a.ofRegion(a.promote)},
	}
}

// regionRequest is a change of a pair, with the reason and the words of its event.
type regionRequest struct {
	step         regions.Step
	reason, what string
}

var (
	startSwitchover   = regionRequest{(*switchover.Region).Switchover, "SwitchoverRequested", "a switchover"}
	cancelSwitchover  = regionRequest{(*switchover.Region).Cancel, "SwitchoverCancelRequested", "cancellation of the switchover"}
	detach            = regionRequest{(*switchover.Region).Detach, "DetachRequested", "the end of the pair"}
	promotion         = regionRequest{(*switchover.Region).Promote, "PromotionRequested", "a promotion that may lose data"}
	evictingPromotion = regionRequest{promoteAndEvict, "PromotionRequested", "a promotion that may lose data and evict keys"}
)

func promoteAndEvict(r *switchover.Region, ctx context.Context, o switchover.Options) (*switchover.Status, error) {
	o.AllowKeyLoss = true
	return r.Promote(ctx, o)
}

// within returns the request with a timeout, if one is given.
func (q regionRequest) within(text string) (regionRequest, error) {
	timeout, err := time.ParseDuration(text)
	switch {
	case text == "":
		return q, nil
	case q.reason != startSwitchover.reason:
		return q, spec.Problems{{Path: "timeout", Message: "applies only to a switchover"}}
	case err != nil || timeout <= 0:
		return q, spec.Problems{{Path: "timeout", Message: "must be a duration greater than 0, such as 30s"}}
	}
	step := q.step
	q.step = func(r *switchover.Region, ctx context.Context, o switchover.Options) (*switchover.Status, error) {
		o.Timeout = timeout
		return step(r, ctx, o)
	}
	return q, nil
}

// allowingClientChanges returns a switchover that accepts other ports, TLS and dialect, if allow is set.
func (q regionRequest) allowingClientChanges(allow bool) (regionRequest, error) {
	switch {
	case !allow:
		return q, nil
	case q.reason != startSwitchover.reason:
		return q, spec.Problems{{Path: "allow_client_changes", Message: "applies only to a switchover"}}
	}
	step := q.step
	q.step = func(r *switchover.Region, ctx context.Context, o switchover.Options) (*switchover.Status, error) {
		o.AllowClientChanges = true
		return step(r, ctx, o)
	}
	return q, nil
}

type regionHandler func(r *request, c *spec.Cluster, body fields) (any, error)

// ofRegion is a handler about a cluster in the token's scope that has a mirror.
func (a *API) ofRegion(handle regionHandler) handler {
	return func(r *request) (reply, error) {
		body, err := r.optionalFields()
		if err != nil {
			return reply{}, err
		}
		name, c, err := a.lookedAt(r)
		switch {
		case err != nil:
			return reply{}, err
		case c == nil || !c.Spec.Mirrored() && !c.Spec.Standby:
			return reply{}, wrongPhase("cluster " + name + " has no mirror_store")
		case c.Deleting != nil:
			return reply{}, wrongPhase("cluster " + name + " is being deleted")
		}
		out := reply{status: http.StatusOK}
		if r.Method == http.MethodPost {
			out.status = http.StatusAccepted
		}
		out.body, err = handle(r, &c.Spec, body)
		return out, regionProblem(err)
	}
}

func regionProblem(err error) error {
	switch {
	case errors.Is(err, switchover.ErrStale):
		return staleGeneration(err.Error())
	case errors.Is(err, switchover.ErrRefused), errors.Is(err, switchover.ErrCancelled):
		return wrongPhase(err.Error())
	}
	return err
}

func staleGeneration(detail string) error {
	return &refusal{status: http.StatusConflict, kind: wire.ProblemGeneration, title: "Generation conflict", detail: detail}
}

func (a *API) getRegion(r *request, c *spec.Cluster, _ fields) (any, error) {
	return a.regions.Status(r.Context(), c)
}

func (a *API) previewPromotion(r *request, c *spec.Cluster, _ fields) (any, error) {
	return a.regions.PreviewPromotion(r.Context(), c)
}

func (a *API) changeRegion(change regionRequest) regionHandler {
	return func(r *request, c *spec.Cluster, body fields) (any, error) {
		var in wire.ChangeRegion
		if err := body.over(&in, false).Err(); err != nil {
			return nil, err
		}
		limited, err := change.within(in.Timeout)
		if err == nil {
			limited, err = limited.allowingClientChanges(in.AllowClientChanges)
		}
		if err != nil {
			return nil, err
		}
		r.changes(nil, in)
		return a.requestRegion(r.Context(), r.by(), c, limited, in.Generation)
	}
}

func (a *API) promote(r *request, c *spec.Cluster, body fields) (any, error) {
	var in wire.Promote
	if err := body.over(&in, false).Err(); err != nil {
		return nil, err
	}
	if !in.AllowDataLoss {
		return nil, spec.Problems{{Path: "allow_data_loss", Message: "must be true: a promotion loses the writes that were not mirrored. A switchover loses none"}}
	}
	r.changes(nil, in)
	if in.AllowKeyLoss {
		return a.requestRegion(r.Context(), r.by(), c, evictingPromotion, in.Generation)
	}
	return a.requestRegion(r.Context(), r.by(), c, promotion, in.Generation)
}

func (a *API) requestRegion(ctx context.Context, by string, c *spec.Cluster, change regionRequest, generation uint64) (*wire.RegionPair, error) {
	if generation == 0 {
		return nil, spec.Problems{{Path: "generation", Message: "is required: the pair's current generation, which is 0 only if the cluster has no standby"}}
	}
	now, err := a.regions.Request(ctx, c, change.step, generation)
	if err != nil {
		return nil, err
	}
	text := fmt.Sprintf("%s requested %s in generation %d", by, change.what, generation)
	if err := a.store.Events.Add(ctx, wire.Event{Resource: ref(wire.Clusters, c.Name), Type: wire.Normal, Reason: change.reason, Message: text}); err != nil {
		a.log.Warn("cannot store an event", "event", text, "err", err) // the request stands
	}
	return now, nil
}
