package api

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
)

// settlePorts refuses endpoint_ports that are not free, and says what a move closes. was is nil for a new cluster.
func (a *API) settlePorts(r *request, was, c *spec.Cluster) error {
	if was != nil && (len(c.EndpointPorts) == 0 || slices.Equal(c.EndpointPorts, was.EndpointPorts)) {
		c.EndpointPorts = was.EndpointPorts
		return nil
	}
	if len(c.EndpointPorts) == 0 || slices.ContainsFunc(c.Validate(), func(p spec.Problem) bool { return p.Path == spec.FieldEndpointPorts }) {
		return nil // the store reports what is invalid
	}
	all, err := fleet.Open(a.etcd, fleet.Options{}).Overview(r.Context())
	if err != nil {
		return err
	}
	if why := reconcile.PortObstacle(all, c.Name, c.EndpointPorts, !r.token.Clusters.Limited()); why != "" {
		return spec.Problems{{Path: spec.FieldEndpointPorts, Message: why + portAdvice(c)}}
	}
	if own, ok := all.Endpoints[c.Name]; ok && own.At(c.EndpointPorts) != own {
		r.warn(fmt.Sprintf("moving the endpoint of cluster %s closes its connections, and its clients need the new ports. To undo that, set --endpoint-ports %s",
			c.Name, spec.FormatPorts(own.Ports())))
	}
	return nil
}

// checkNewEndpoint refuses a new cluster that could not get an endpoint.
func (a *API) checkNewEndpoint(r *request, c *spec.Cluster) error {
	whole := *c
	whole.Default()
	if len(whole.Validate()) > 0 {
		return nil // the store reports what is invalid
	}

	clusters, err := a.store.Clusters.All(r.Context())
	if err != nil {
		return err
	}
	var others []spec.Cluster
	for _, other := range clusters {
		if other.Spec.Name == c.Name {
			return nil // the store repeats its answer to a retry, or reports the conflict
		}
		var status spec.ClusterStatus
		_ = json.Unmarshal(other.Status, &status) // a new cluster has none
		if other.Deleting == nil && status.Status != spec.CreateFailed {
			others = append(others, other.Spec)
		}
	}

	all, err := fleet.Open(a.etcd, fleet.Options{}).Overview(r.Context())
	if err != nil {
		return err
	}
	return reconcile.CheckNewEndpoint(all, others, &whole, !r.token.Clusters.Limited()).Err()
}

// portAdvice continues the reason why a port is not available.
func portAdvice(c *spec.Cluster) string {
	if !c.Mirrored() {
		return ""
	}
	return ". Both regions of a pair need the same ports: set --endpoint-ports in each to ports that are free in both. " +
		"If their --ports do not overlap, first widen `ports` in each machine's configuration, and restart it"
}

// inheritedEndpoint lists the fields of its endpoint that a new standby takes from its source.
func inheritedEndpoint(c *spec.Cluster) []string {
	if slices.Contains(c.Inherit, spec.FieldTLSEnabled) {
		return []string{spec.FieldEndpointPorts, spec.FieldTLSEnabled}
	}
	return []string{spec.FieldEndpointPorts}
}
