package client

import (
	"context"
	"net/http"

	"github.com/redoubtdb/redoubt/control/wire"
)

// Conditions returns the health of the machines and clusters. An older control plane answers with an error.
func (c *Client) Conditions(ctx context.Context) (h wire.Health, err error) {
	err = c.do(ctx, call{method: http.MethodGet, path: []string{"health"}}, &h)
	return h, err
}

// Probe checks whether a new client could write to a cluster through each machine. An older control plane answers with
// a NotFoundError.
func (c *Client) Probe(ctx context.Context, cluster string) (p wire.Probes, err error) {
	err = c.do(ctx, call{method: http.MethodGet, path: []string{"live", cluster, "probes"}}, &p)
	return p, err
}
