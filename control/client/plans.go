package client

import (
	"context"
	"net/http"

	"github.com/redoubtdb/redoubt/control/wire"
)

// PlanPatch is a dry run of Patch. A version of 0 means the current one.
func (r *Resources[In, Out]) PlanPatch(ctx context.Context, name string, version int64, fields map[string]any) (*wire.Plan, error) {
	return r.c.plan(ctx, call{path: []string{r.kind, name, "plan-update"}, body: fields, version: version})
}

// PlanDelete is a dry run of Delete.
func (r *Resources[In, Out]) PlanDelete(ctx context.Context, name string) (*wire.Plan, error) {
	return r.c.plan(ctx, call{path: []string{r.kind, name, "plan-delete"}})
}

// PlanDeleteWith is a dry run of DeleteWith.
func (r *Clusters) PlanDeleteWith(ctx context.Context, name string, d wire.DeleteCluster) (*wire.Plan, error) {
	return r.c.plan(ctx, call{path: []string{r.kind, name, "plan-delete"}, body: d})
}

func (c *Client) plan(ctx context.Context, k call) (*wire.Plan, error) {
	k.method, k.idempotent = http.MethodPost, true
	plan := new(wire.Plan)
	err := c.do(ctx, k, plan)
	if err != nil {
		return nil, err
	}
	return plan, nil
}
