package provider

import (
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/redoubtdb/redoubt/control/spec"
)

// A cluster that has an endpoint for readers has two that outlive failovers and all
// changes in place: they are as known in a plan as in the state, and what depends on them
// has nothing to do. One without has nodes that are too old for that. Its cluster_endpoint
// is the primary itself, which is another one after a change that moves nodes.

const (
	endpointText = "Endpoint that routes to the current primary, as a list with one element (empty until the first primary is elected). It does " +
		"not change with failovers or in-place updates. It also survives the loss of a host if the control plane has an " +
		"`--endpoint-address`."
	readerText = "Endpoint for read-only clients, which routes to a replica, or to the primary if there is none, as a list with one element. " +
		"It is empty until the first primary is elected, and while the cluster has nodes that are too old to support it; in that case " +
		"`cluster_endpoint` changes with each failover."
)

func endpointAttributes() map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"address": schema.StringAttribute{Computed: true, MarkdownDescription: "Host name or IP address."},
		"port":    schema.Int64Attribute{Computed: true, MarkdownDescription: "Port."},
	}
}

var endpointObject = map[string]attr.Type{"address": types.StringType, "port": types.Int64Type}

type endpointModel struct {
	Address string `tfsdk:"address"`
	Port    int64  `tfsdk:"port"`
}

// endpoints is a list of one, or of none.
func endpoints(e spec.Endpoint) []endpointModel {
	if e.Address == "" {
		return []endpointModel{}
	}
	return []endpointModel{{e.Address, int64(e.Port)}}
}

// planEndpoints completes the plan of a change by the endpoints that it leaves alone.
// moves: the primary may be elsewhere afterwards; replaced: the cluster is another one.
func planEndpoints(state, plan, config *clusterModel, moves, replaced bool) {
	if moves && (replaced || none(state.ClusterEndpoint) || none(state.ReaderEndpoint)) {
		unknown := types.ListUnknown(types.ObjectType{AttrTypes: endpointObject})
		plan.ClusterEndpoint, plan.ReaderEndpoint = unknown, unknown
		if config.Port.IsNull() {
			plan.Port = types.Int64Unknown()
		}
		return
	}
	if !none(state.ClusterEndpoint) {
		plan.ClusterEndpoint = state.ClusterEndpoint
		if !state.ReaderEndpoint.IsNull() { // the state of a provider that did not know of it
			plan.ReaderEndpoint = state.ReaderEndpoint
		}
	}
	if config.Port.IsNull() && !state.Port.IsNull() {
		plan.Port = state.Port
	}
}
