package client

import (
	"context"
	"net/http"

	"github.com/redoubtdb/redoubt/control/wire"
)

// EtcdClusters lists the etcd clusters, "main" first. Like all calls on etcd clusters, it needs the admin role.
func (c *Client) EtcdClusters(ctx context.Context) ([]wire.EtcdCluster, error) {
	var all wire.List[wire.EtcdCluster]
	err := c.do(ctx, call{method: http.MethodGet, path: []string{wire.EtcdClusters}}, &all)
	return all.Items, err
}

// EtcdCluster returns one etcd cluster, or a NotFoundError.
func (c *Client) EtcdCluster(ctx context.Context, name string) (*wire.EtcdCluster, error) {
	return c.etcdCall(ctx, http.MethodGet, nil, name)
}

// RegisterEtcd registers an etcd cluster, or changes the endpoints of a registered one.
func (c *Client) RegisterEtcd(ctx context.Context, name string, endpoints []string) (*wire.EtcdCluster, error) {
	return c.etcdCall(ctx, http.MethodPut, wire.RegisterEtcd{Endpoints: endpoints}, name)
}

// DrainEtcd starts or stops draining an etcd cluster. It does not wait for the shards to leave.
func (c *Client) DrainEtcd(ctx context.Context, name string, drain bool) (*wire.EtcdCluster, error) {
	if drain {
		return c.etcdCall(ctx, http.MethodPost, nil, name, "drain")
	}
	return c.etcdCall(ctx, http.MethodPost, nil, name, "undrain")
}

// RemoveEtcd unregisters an etcd cluster. One that has shards is refused with wire.ProblemInUse.
func (c *Client) RemoveEtcd(ctx context.Context, name string) error {
	return c.do(ctx, call{method: http.MethodDelete, path: []string{wire.EtcdClusters, name}}, nil)
}

func (c *Client) etcdCall(ctx context.Context, method string, body any, path ...string) (*wire.EtcdCluster, error) {
	e := new(wire.EtcdCluster)
	err := c.do(ctx, call{method: method, path: append([]string{wire.EtcdClusters}, path...), body: body, idempotent: true}, e)
	return e, err
}
