package regions

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
)

// endpointOf reads how clients connect to a cluster in this region.
func (s *Service) endpointOf(ctx context.Context, c *spec.Cluster) (*fitness.Endpoint, error) {
	ports, err := fleet.Open(s.Etcd, fleet.Options{}).EndpointPorts(ctx, c.Name)
	if c.Port != 0 && len(c.EndpointPorts) == 0 && len(ports) != 1 && !slices.Contains(ports, c.Port) {
		ports = []int{c.Port} // clients connect to a standalone cluster's nodes, which have that port
	}
	return &fitness.Endpoint{Ports: ports, TLS: c.TLSEnabled}, err
}

// inheritEndpoint gives a new standby its source's TLS setting, and its ports up to the first that is not free. It
// returns a warning if a difference remains. That is no error, because the standby may be needed for a promotion.
func inheritEndpoint(c *spec.Cluster, source *fitness.Endpoint, here fleet.Overview) (warning string) {
	inherit := c.Inherit
	c.Inherit = slices.DeleteFunc(slices.Clone(inherit), func(f string) bool { return f == spec.FieldEndpointPorts || f == spec.FieldTLSEnabled })
	switch {
	case !slices.Contains(inherit, spec.FieldEndpointPorts):
		return ""
	case source == nil:
		return "the standby may not have its source's ports, because an older version has written the mirror. Compare them, and set --endpoint-ports if they differ"
	case slices.Contains(inherit, spec.FieldTLSEnabled):
		c.TLSEnabled = source.TLS
	}
	var differences []string
	if why := inheritPorts(c, source.Ports, here); why != "" {
		differences = append(differences, fmt.Sprintf("the standby does not have its source's ports, because %s. "+
			"Once they are available, run `redoubt cluster update %s --endpoint-ports %s`", why, c.Name, spec.FormatPorts(source.Ports)))
	}
	for _, f := range fitness.CompareEndpoints(source, &fitness.Endpoint{TLS: c.TLSEnabled}) {
		differences = append(differences, f.Message)
	}
	return strings.Join(differences, "; and ")
}

// inheritPorts returns why the standby does not get all of these ports, or "".
func inheritPorts(c *spec.Cluster, ports []int, here fleet.Overview) string {
	switch {
	case len(ports) == 0 || slices.Equal(c.EndpointPorts, ports):
		return ""
	case len(c.EndpointPorts) > 0 || c.Port != 0 && c.Port != ports[0]:
		return "it was given others"
	}
	for i := range ports {
		if why := reconcile.PortObstacle(here, c.Name, ports[:i+1], false); why != "" {
			return why
		}
		c.EndpointPorts = ports[:i+1]
	}
	return ""
}
