package provider

import (
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/redoubtdb/redoubt/control/spec"
)

// Endpoints that relays serve outlive failovers and all changes in place. They are known in a plan,
// so resources that depend on them do not change. Without relays, cluster_endpoint is a node's own
// address, which a change that moves nodes may replace.

const (
	endpointText = "Endpoint that routes to the current primary, as a list with one element (empty until the first primary is elected). It does " +
		"not change with failovers or in-place updates. It also survives the loss of a host if the control plane has an " +
		"`--endpoint-address`. In cluster mode, it is the address from which cluster clients discover the nodes, as in MemoryDB."
	readerText = "Endpoint for read-only clients, which routes to a replica, or to the primary if there is none, as a list with one element. " +
		"It is empty until the first primary is elected, and while the hosts cannot hold an endpoint; in that case " +
		"`cluster_endpoint` changes with each failover. It is also empty in cluster mode, where clients find the replicas themselves."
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
	if moves && (replaced || !hasRelays(state)) {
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

// planReaders plans the reader endpoint of a cluster that is, or may be, in cluster mode after a change.
// It is planned as empty so that a configuration that still uses it fails before the change is applied.
func planReaders(plan *clusterModel) {
	element := types.ObjectType{AttrTypes: endpointObject}
	switch {
	case plan.ClusterMode.IsUnknown():
		plan.ReaderEndpoint = types.ListUnknown(element)
	case plan.inClusterMode():
		plan.ReaderEndpoint = types.ListValueMust(element, nil)
	}
}

// hasRelays reports whether relays serve the cluster's endpoint.
func hasRelays(state *clusterModel) bool {
	if none(state.ClusterEndpoint) {
		return false
	}
	if !state.inClusterMode() {
		return !none(state.ReaderEndpoint)
	}
	for _, shard := range state.Shards.Elements() {
		for _, node := range listIn(shard, "nodes").Elements() {
			if listIn(node, "endpoint").Equal(state.ClusterEndpoint) {
				return false
			}
		}
	}
	return true
}

// listIn returns a list attribute of an object.
func listIn(object attr.Value, name string) types.List {
	o, _ := object.(types.Object)
	list, _ := o.Attributes()[name].(types.List)
	return list
}
